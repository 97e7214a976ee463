//! When effects are carried out, and in which order.

use ordalia_node::NodeId;

use super::{Entry, N1, N2, journal, restarted, three};
use crate::conformance::Action::{Persist, Refuse, Reply, ReplyTo, Send, SetTimer, WriteBehind};
use crate::conformance::{BOOT, Setup, TestDriver};

pub(super) fn scenarios<S: TestDriver>() -> Vec<Entry> {
    vec![
        (
            "persist-holds-back",
            "effects before a persist are carried out at once, and effects after it when it is durable",
            persist_holds_back::<S>,
        ),
        (
            "order-of-a-batch",
            "the effects of a batch keep the order of its inputs, and wait from the first persist on",
            order_of_a_batch::<S>,
        ),
        (
            "group-commit",
            "the records of all waiting inputs are made durable by one write",
            group_commit::<S>,
        ),
        (
            "group-commit-during-a-write",
            "inputs that arrive during a write are handled as one batch after it",
            during_a_write::<S>,
        ),
        (
            "write-behind-does-not-block",
            "effects do not wait for a record that is written behind, and it does not become durable by itself",
            write_behind_does_not_block::<S>,
        ),
        (
            "persist-includes-earlier-records",
            "a persist makes earlier records that were written behind durable, but not later ones",
            persist_includes_earlier_records::<S>,
        ),
        (
            "unknown-receivers",
            "messages to the node itself and to nodes that do not exist are dropped",
            unknown_receivers::<S>,
        ),
        ("one-reply", "only the first reply to a request is sent", one_reply::<S>),
        (
            "a-start-is-a-batch",
            "the effects of a start are a batch of their own, before timers that it set to zero",
            a_start_is_a_batch::<S>,
        ),
    ]
}

fn persist_holds_back<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![Send(N2, 1), Persist(10), Send(N2, 2), Persist(11), Send(N2, 3), Reply]);
    let happened = journal(&mut driver);
    assert_eq!(happened, ["send 1 to n2", "disk [10, 11]", "send 2 to n2", "send 3 to n2", "answer 0"]);
}

fn order_of_a_batch<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.pause(N1);
    driver.request(N1, vec![Send(N2, 1), Reply]);
    driver.deliver(N2, N1, 9, vec![Send(N2, 2), Persist(10), Send(N2, 3)]);
    driver.request(N1, vec![Send(N2, 4), Refuse]);
    driver.resume(N1);
    let expected =
        ["send 1 to n2", "answer 0", "send 2 to n2", "disk [10]", "send 3 to n2", "send 4 to n2", "refuse 1"];
    assert_eq!(journal(&mut driver), expected);
    driver.request(N1, vec![Reply]);
    assert_eq!(journal(&mut driver), ["answer 2"], "the next batch does not wait");
}

fn group_commit<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.pause(N1);
    for record in 1..=3 {
        driver.request(N1, vec![Persist(record), Reply]);
    }
    driver.resume(N1);
    assert_eq!(journal(&mut driver), ["disk [1, 2, 3]", "answer 0", "answer 1", "answer 2"]);
}

fn during_a_write<S: TestDriver>() {
    let mut driver = three::<S>();
    for record in 1..=3 {
        driver.request(N1, vec![Send(N2, record), Persist(record), Reply]);
        assert!(driver.is_writing(N1));
    }
    let expected = [
        "send 1 to n2",
        "disk [1]",
        "answer 0",
        "send 2 to n2",
        "disk [1, 2, 3]",
        "answer 1",
        "send 3 to n2",
        "answer 2",
    ];
    assert_eq!(journal(&mut driver), expected);
}

fn write_behind_does_not_block<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![WriteBehind(1), Reply]);
    assert!(!driver.is_writing(N1));
    assert_eq!(journal(&mut driver), ["answer 0"]);
    assert_eq!(restarted(&mut driver), "disk []");
}

fn persist_includes_earlier_records<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![WriteBehind(1), Reply]);
    driver.request(N1, vec![WriteBehind(2), Persist(3), WriteBehind(4), Reply]);
    assert_eq!(journal(&mut driver), ["answer 0", "disk [1, 2, 3]", "answer 1"]);
    driver.request(N1, vec![Persist(5), Reply]);
    assert_eq!(journal(&mut driver), ["disk [1, 2, 3, 4, 5]", "answer 2"]);
    driver.request(N1, vec![WriteBehind(6)]);
    assert_eq!(restarted(&mut driver), "disk [1, 2, 3, 4, 5]");
}

fn unknown_receivers<S: TestDriver>() {
    let mut driver = three::<S>();
    driver
        .request(N1, vec![Send(N1, 1), Send(NodeId::new(4), 2), Send(NodeId::new(u16::MAX), 3), Send(N2, 4)]);
    assert_eq!(journal(&mut driver), ["send 4 to n2"]);
    assert_eq!(super::inputs(&mut driver), ["request 0"], "the node gets no message");
}

fn one_reply<S: TestDriver>() {
    let mut driver = three::<S>();
    let first = driver.request(N1, vec![Refuse, Reply]).expect("n1 runs");
    let later = driver.request(N1, vec![]).expect("n1 runs");
    driver.request(N1, vec![ReplyTo(first.0), ReplyTo(later.0), ReplyTo(u64::MAX)]);
    driver.request(N1, vec![Reply, Persist(1), Refuse, ReplyTo(later.0)]);
    assert_eq!(journal(&mut driver), ["refuse 0", "answer 1", "answer 3", "disk [1]"]);
}

fn a_start_is_a_batch<S: TestDriver>() {
    let at_once = SetTimer('a', 0, vec![Persist(6), Send(N2, 3)]);
    let on_start = vec![Send(N2, 1), at_once, Persist(5), Send(N2, 2)];
    let mut driver = S::running(&Setup { on_start, ..Setup::default() });
    driver.advance(BOOT);
    let expected = ["send 1 to n2", "disk [5]", "send 2 to n2", "disk [5, 6]", "send 3 to n2"];
    assert_eq!(journal(&mut driver), expected);
}
