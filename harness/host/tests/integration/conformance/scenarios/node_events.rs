//! Events of nodes for the history, and HTTP calls.

use ordalia_node::HttpCallError;

use super::{Entry, N1, N2, inputs, journal, three};
use crate::conformance::Action::{HttpCall, NodeEvent, Persist, Reply, Send};
use crate::conformance::{SYNC, ScriptedNode, TestDriver};

pub(super) fn scenarios<S: TestDriver>() -> Vec<Entry> {
    vec![
        (
            "node-events-keep-their-place",
            "a node event is recorded in order with the other effects, and after a persist only when it is durable",
            node_events_keep_their_place::<S>,
        ),
        (
            "a-crash-discards-waiting-events",
            "a node event after a record that never became durable is not recorded",
            a_crash_discards_waiting_events::<S>,
        ),
        (
            "http-calls-wait-for-the-disk",
            "an HTTP call is sent when all records persisted before it are durable",
            http_calls_wait::<S>,
        ),
        (
            "http-replies-are-inputs",
            "the outcome of an HTTP call is an input like others: it waits while the node is paused or writes",
            http_replies_are_inputs::<S>,
        ),
        (
            "http-replies-end-with-an-incarnation",
            "after a restart a node gets no outcomes of earlier HTTP calls",
            http_replies_end_with_an_incarnation::<S>,
        ),
    ]
}

fn node_events_keep_their_place<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(
        N1,
        vec![NodeEvent(0, true), Send(N2, 1), Persist(10), Send(N2, 2), NodeEvent(0, false), Reply],
    );
    let happened = journal(&mut driver);
    let expected = [
        "event 0 invoke action",
        "send 1 to n2",
        "disk [10]",
        "send 2 to n2",
        "event 0 ok action",
        "answer 0",
    ];
    assert_eq!(happened, expected);
}

fn a_crash_discards_waiting_events<S: TestDriver>() {
    let mut driver = three::<S>();
    // With this number nothing of the write reaches the disk.
    driver.fail_next_write(N1, 1);
    driver.request(N1, vec![NodeEvent(0, true), Persist(10), NodeEvent(0, false)]);
    driver.advance(SYNC * 2);
    assert!(!driver.is_up(N1));
    let events: Vec<String> =
        driver.journal(N1).into_iter().filter(|line| line.starts_with("event")).collect();
    assert_eq!(events, ["event 0 invoke action"]);
}

fn http_calls_wait<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![HttpCall(1), Persist(10), HttpCall(2)]);
    let line = |call: u64| format!("call {call} to {}", ScriptedNode::URL);
    assert_eq!(journal(&mut driver), [line(1), "disk [10]".to_owned(), line(2)]);
}

fn http_replies_are_inputs<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.pause(N1);
    driver.http_reply(N1, 1, Ok(201));
    driver.deliver(N2, N1, 5, vec![Persist(10)]);
    let error = HttpCallError { definite: true, text: "refused".to_owned() };
    driver.http_reply(N1, 2, Err(error.clone()));
    driver.resume(N1);
    driver.http_reply(N1, 3, Ok(409));
    let third = "call 3: Ok(409)".to_owned();
    driver.finish_writes(N1);
    let refused = format!("call 2: {:?}", Err::<u16, _>(error));
    assert_eq!(inputs(&mut driver), ["call 1: Ok(201)".to_owned(), "5 from n2".to_owned(), refused, third]);
}

fn http_replies_end_with_an_incarnation<S: TestDriver>() {
    let mut driver = three::<S>();
    driver.request(N1, vec![HttpCall(1)]);
    driver.kill(N1);
    driver.http_reply(N1, 1, Ok(201));
    assert!(driver.start(N1));
    assert_eq!(inputs(&mut driver), [""; 0]);
}
