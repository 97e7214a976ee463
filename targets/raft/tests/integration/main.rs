//! Tests the features that a node embedding Raft can use: commands issued by the node itself ("own" commands),
//! leader-only queries, reporting of served reads, and custom timers and messages.

#![expect(clippy::unwrap_used, reason = "a test may fail by panicking")]

mod node;
mod trio;

use node::{Greeting, Message, Timer};
use ordalia_node::{Key, Value};
use serde_json::json;
use trio::Trio;

#[test]
fn own_commands_are_replicated_without_a_reply() {
    let mut trio = Trio::new("read-index");
    trio.fire(0, Timer::Own);
    trio.count(0, "x");
    trio.fire(0, Timer::Own);
    trio.heartbeat(0);
    assert_eq!(trio.counts("own"), [2, 2, 2]);
    assert_eq!(trio.counts("x"), [1, 1, 1]);
    assert_eq!(trio.responses, [json!(1)], "only the client's");
}

#[test]
fn follower_drops_own_commands() {
    let mut trio = Trio::new("read-index");
    trio.fire(1, Timer::Own);
    assert_eq!(trio.node(1).raft.log().last_index(), 1, "only the no-op");
    trio.campaign(1);
    assert_eq!(trio.counts("own"), [0, 0, 0]);
}

#[test]
fn own_commands_are_dropped_during_a_leadership_transfer() {
    let mut trio = Trio::new("read-index");
    trio.isolate(1);
    trio.transfer(0, 1);
    trio.fire(0, Timer::Own);
    assert_eq!(trio.counts("own"), [0, 0, 0]);
    trio.wait(300);
    trio.heartbeat(0);
    trio.heal();
    trio.wait(300);
    trio.heartbeat(0);
    trio.fire(0, Timer::Own);
    assert_eq!(trio.counts("own"), [1, 0, 0], "the transfer failed");
}

#[test]
fn deposed_leader_does_not_retry_own_commands() {
    let mut trio = Trio::new("read-index");
    trio.isolate(0);
    trio.fire(0, Timer::Own);
    trio.count(0, "x");
    trio.campaign(1);
    trio.heal();
    trio.heartbeat(1);
    trio.heartbeat(1);
    assert_eq!(trio.counts("own"), [0, 0, 0]);
    assert_eq!(trio.counts("x"), [1, 1, 1], "a client's command is retried");
}

#[test]
fn leader_only_query_is_not_served_locally() {
    let mut trio = Trio::new("local");
    trio.isolate(2);
    trio.count(0, "x");
    trio.count(0, "leader");
    trio.responses.clear();
    trio.read(2, "x");
    assert_eq!(trio.responses, [json!(0)], "answered from the node's applied state");
    trio.read(2, "leader");
    assert_eq!(trio.responses.len(), 1, "waits for the leader");
    trio.heal();
    trio.wait(300);
    trio.fire(2, Timer::Raft(ordalia_raft::Timer::Gateway));
    assert_eq!(trio.responses, [json!(0), json!(1)]);
}

#[test]
fn partitioned_leader_does_not_serve_leader_only_query() {
    let mut trio = Trio::new("local");
    trio.isolate(0);
    trio.read(0, "leader");
    assert_eq!(trio.responses, Vec::<Value>::new());
}

#[test]
fn leader_reports_only_confirmed_reads() {
    for reads in ["read-index", "local"] {
        let mut trio = Trio::new(reads);
        trio.read(1, "leader");
        let served: Vec<_> = (0..3).map(|node| trio.node(node).served.as_slice()).collect();
        assert_eq!(served, [&[Key::new("leader")][..], &[], &[]], "{reads}");
        trio.isolate(0);
        trio.read(0, "leader");
        assert_eq!(trio.node(0).served.len(), 1, "{reads}: leadership was not confirmed again");
    }
}

#[test]
fn lease_reads_are_reported_but_local_reads_are_not() {
    let mut lease = Trio::new("lease");
    lease.heartbeat(0);
    lease.isolate(0);
    lease.read(0, "x");
    assert_eq!((lease.responses.len(), lease.node(0).served.len()), (1, 1));
    let mut local = Trio::new("local");
    local.read(0, "x");
    assert_eq!((local.responses.len(), local.node(0).served.len()), (1, 0));
}

#[test]
fn status_includes_raft_state() {
    use ordalia_node::Node;
    let mut trio = Trio::new("lease");
    trio.count(0, "x");
    let status = trio.node(0).status();
    let leader = status.leader.map(|node| node.to_string());
    assert_eq!((status.role.as_str(), status.term, leader.as_deref()), ("leader", Some(1), Some("n1")));
    let expected = json!({
        "commit_index": 2, "applied_index": 2, "last_index": 2, "snapshot_index": 0, "voted_for": "n1", "reads": "lease",
    });
    assert_eq!(serde_json::to_value(status.fields).unwrap(), expected);
}

#[test]
fn custom_and_raft_messages_are_distinguished_by_type() {
    let text = r#"{"type":"hello","name":"n2"}"#;
    let message: Message = serde_json::from_str(text).unwrap();
    assert!(matches!(&message, Message::Own(Greeting::Hello { name }) if name == "n2"));
    assert_eq!(serde_json::to_string(&message).unwrap(), text);
    let text = r#"{"type":"heartbeat_response","term":3,"round":4}"#;
    let message: Message = serde_json::from_str(text).unwrap();
    assert!(matches!(message, Message::Raft(ordalia_raft::message::Message::HeartbeatResponse(_))));
}
