//! Starts, restarts and crashes.

use super::{Entry, N1, N2, inputs, journal, restarted, three};
use crate::conformance::Action::{Panic, Persist, Reply, ReplyTo, Send, SetTimer, WriteBehind};
use crate::conformance::{BOOT, SYNC, Setup, TestDriver};

pub(super) fn scenarios<S: TestDriver>() -> Vec<Entry> {
    vec![
        (
            "a-restart",
            "a restart discards timers, handles and waiting inputs, and keeps the durable state",
            a_restart::<S>,
        ),
        ("not-running", "a node that does not run accepts no inputs and has no effects", not_running::<S>),
        (
            "paused",
            "a paused node does nothing, and handles all waiting inputs when it is resumed",
            paused::<S>,
        ),
        (
            "a-panic",
            "a panic ends the node and discards the batch, but does not affect other nodes",
            a_panic::<S>,
        ),
        ("a-panic-at-the-start", "a node that panics when it starts does not run", panic_at_start::<S>),
        (
            "messages-are-not-filtered",
            "duplicated, late and reordered messages are delivered as they arrive",
            messages_are_not_filtered::<S>,
        ),
        ("nodes-are-independent", "inputs of one node do not reach another one", nodes_are_independent::<S>),
    ]
}

fn a_restart<S: TestDriver>() {
    let mut driver = three::<S>();
    let timer = SetTimer('a', 5_000, vec![Send(N2, 1)]);
    // After a restart a host may reuse the first handles, so use a later one.
    driver.request(N1, vec![Persist(1), timer]);
    driver.request(N1, vec![WriteBehind(2)]);
    let old = driver.request(N1, vec![]).expect("n1 runs");
    driver.finish_writes(N1);
    driver.pause(N1);
    driver.request(N1, vec![Persist(3), Reply]);
    driver.deliver(N2, N1, 7, vec![Send(N2, 2)]);
    driver.journal(N1);
    assert_eq!(restarted(&mut driver), "disk [1]");
    driver.advance(10 * BOOT);
    assert_eq!(inputs(&mut driver), [""; 0]);
    driver.request(N1, vec![ReplyTo(old.0), Send(N2, 3)]);
    assert_eq!(journal(&mut driver), ["send 3 to n2"]);
}

fn not_running<S: TestDriver>() {
    let mut driver = S::new(&Setup::default());
    assert!(!driver.is_up(N1) && driver.status(N1).is_none());
    assert!(driver.request(N1, vec![Reply]).is_none());
    driver.deliver(N2, N1, 7, vec![Send(N2, 1)]);
    assert!(driver.start(N1));
    assert_eq!(driver.seen(N1).expect("n1 runs"), ["start with disk []"]);
    driver.kill(N1);
    assert!(driver.status(N1).is_none() && driver.request(N1, vec![Reply]).is_none());
    driver.advance(BOOT);
    assert!(!driver.is_up(N1), "it was not started");
    assert_eq!(driver.journal(N1), [""; 0]);
}

fn paused<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![SetTimer('a', 1_000, vec![Send(N2, 2)])]);
    driver.pause(N1);
    driver.request(N1, vec![Send(N2, 1), Persist(1), Reply]);
    driver.advance(5 * BOOT);
    assert!(driver.status(N1).is_none() && driver.is_up(N1) && !driver.is_writing(N1));
    assert_eq!(driver.journal(N1), [""; 0]);
    driver.resume(N1);
    driver.advance(SYNC);
    assert_eq!(journal(&mut driver), ["send 1 to n2", "disk [1]", "answer 1", "send 2 to n2"]);
}

fn a_panic<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![Persist(1), WriteBehind(2), SetTimer('a', 1_000, vec![Send(N2, 1)]), Reply]);
    assert_eq!(journal(&mut driver), ["disk [1]", "answer 0"]);
    driver.pause(N1);
    driver.request(N1, vec![Send(N2, 2), Reply, Persist(3)]);
    driver.request(N1, vec![Send(N2, 3), Panic]);
    driver.request(N1, vec![Send(N2, 4), Reply]);
    driver.resume(N1);
    assert!(!driver.is_up(N1));
    driver.advance(5 * BOOT);
    assert_eq!(driver.journal(N1), [""; 0]);
    driver.request(N2, vec![Reply]);
    assert_eq!(driver.journal(N2), ["answer 4"], "other nodes are not affected");
    assert_eq!(restarted(&mut driver), "disk [1]");
    driver.request(N1, vec![Reply]);
    assert_eq!(journal(&mut driver), ["answer 5"]);
}

fn panic_at_start<S: TestDriver>() {
    let mut driver = S::new(&Setup { on_start: vec![Send(N2, 1), Persist(1), Panic], ..Setup::default() });
    for _ in 0..2 {
        assert!(!driver.start(N1) && !driver.is_up(N1));
    }
    driver.advance(BOOT);
    assert_eq!(driver.journal(N1), [""; 0]);
}

fn messages_are_not_filtered<S: TestDriver>() {
    let mut driver = three::<S>();
    for number in [1, 2, 2, 1] {
        driver.deliver(N2, N1, number, vec![Send(N2, number)]);
        driver.advance(BOOT);
    }
    assert_eq!(inputs(&mut driver), ["1 from n2", "2 from n2", "2 from n2", "1 from n2"]);
    assert_eq!(journal(&mut driver), ["send 1 to n2", "send 2 to n2", "send 2 to n2", "send 1 to n2"]);
    driver.kill(N1);
    assert!(driver.start(N1));
    driver.deliver(N2, N1, 3, vec![Send(N2, 9)]);
    assert_eq!(inputs(&mut driver), ["3 from n2"], "messages from before the restart are delivered too");
}

fn nodes_are_independent<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![Persist(1), Reply]);
    driver.request(N2, vec![Persist(2), Reply]);
    assert_eq!(journal(&mut driver), ["disk [1]", "answer 0"]);
    driver.finish_writes(N2);
    assert_eq!(driver.journal(N2), ["disk [2]", "answer 1"]);
    driver.kill(N1);
    assert_eq!(driver.seen(N2).expect("n2 runs"), ["start with disk []", "request 1"]);
}
