//! Fuzzes a node with invalid messages. Whatever its peers send, it must not panic or corrupt its log indices.

use std::time::Duration;

use ordalia_node::{Effects, Env, Input, Key, Node, NodeConfig, NodeId, RecoveredState, RequestHandle, Time};
use ordalia_raft::Timer;
use ordalia_raft_kv::{RaftKv, Request};
use ordalia_vocabulary::kv::KvRequest;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};

type Message = <RaftKv as Node>::Message;

fn number() -> impl Strategy<Value = u64> {
    prop_oneof![0..6u64, Just(u64::MAX), Just(u64::MAX - 1), Just(u64::MAX / 2), any::<u64>()]
}

fn entry() -> impl Strategy<Value = Value> {
    (number(), number(), number(), any::<bool>()).prop_map(|(term, seq, oldest, is_noop)| {
        let session = json!({"n": seq % 4, "l": oldest});
        let voters = &["n2", "n9", "n1"][..(oldest % 4) as usize];
        match is_noop {
            true if seq % 2 == 1 => {
                json!({"t": term, "m": {"index": seq / 2 + 1, "number": oldest, "voters": voters}})
            }
            true => json!({"t": term}),
            false => json!({"t": term, "p": {"i": session, "s": seq, "o": oldest, "c": {"w": ["x", seq]}}}),
        }
    })
}

fn result() -> impl Strategy<Value = Value> {
    prop_oneof![
        number().prop_map(|index| json!({"ok": index})),
        (number(), proptest::option::of(number()), number()).prop_map(|(prev, term, first)| {
            json!({"no": {"prev_index": prev, "conflict_term": term, "conflict_index": first}})
        }),
        Just(json!("stale")),
    ]
}

fn body() -> impl Strategy<Value = Value> {
    let n = number;
    prop_oneof![
        (n(), any::<bool>(), any::<bool>(), n(), n()).prop_map(|(term, pre, transfer, last, last_term)| {
            json!({"type": "request_vote", "term": term, "pre": pre, "transfer": transfer,
                "last_index": last, "last_term": last_term})
        }),
        (n(), any::<bool>(), any::<bool>()).prop_map(|(term, pre, granted)| {
            json!({"type": "vote_response", "term": term, "pre": pre, "granted": granted})
        }),
        (n(), n(), n(), n(), proptest::collection::vec(entry(), 0..4)).prop_map(|(term, pi, pt, c, e)| {
            json!({"type": "append_entries", "term": term, "pi": pi, "pt": pt, "c": c, "e": e})
        }),
        (n(), result()).prop_map(|(term, r)| json!({"type": "append_response", "term": term, "r": r})),
        (n(), n(), n(), n()).prop_map(|(term, round, index, commit)| {
            json!({"type": "heartbeat", "term": term, "round": round, "match_index": index, "commit": commit})
        }),
        (n(), n())
            .prop_map(|(term, round)| json!({"type": "heartbeat_response", "term": term, "round": round})),
        (n(), n(), n(), n(), any::<bool>()).prop_map(|(term, index, index_term, offset, done)| {
            let state = json!({"index": index, "term": index_term, "machine": {"é": 1}, "sessions": []});
            json!({"type": "install_snapshot", "term": term, "index": index, "index_term": index_term,
                "offset": offset % 2 * offset, "data": state.to_string(), "done": done})
        }),
        (n(), n(), n()).prop_map(|(term, index, offset)| {
            json!({"type": "install_response", "term": term, "index": index, "offset": offset})
        }),
        n().prop_map(|term| json!({"type": "timeout_now", "term": term})),
        (n(), n(), n()).prop_map(|(incarnation, seq, oldest)| {
            json!({"type": "forward", "incarnation": incarnation, "seq": seq, "oldest": oldest,
                "op": {"c": {"d": "x"}}})
        }),
        (n(), n()).prop_map(|(incarnation, seq)| {
            json!({"type": "forward", "incarnation": incarnation, "seq": seq, "oldest": 0, "op": {"t": "n9"}})
        }),
        (n(), n(), 0..5usize).prop_map(|(seq, number, count)| {
            let change = json!({"type": "reconfigure", "number": number, "members": &["n2", "n1", "n3", "n9"][..count]});
            json!({"type": "forward", "incarnation": 1, "seq": seq, "oldest": 0, "op": {"m": change}})
        }),
        (n(), n()).prop_map(|(incarnation, seq)| {
            json!({"type": "answers", "incarnation": incarnation, "a": [[seq, "t"]]})
        }),
    ]
}

/// Generates a timer, a client request, an election, or a message from one of n1 to n4. The node under test is n1,
/// and n4 is not in the cluster.
fn event() -> impl Strategy<Value = (u16, Value)> {
    prop_oneof![
        12 => (1..5u16, body()),
        1 => Just((0, json!("election"))),
        1 => Just((0, json!("heartbeat"))),
        1 => Just((0, json!("gateway"))),
        1 => Just((0, json!("request"))),
        1 => Just((0, json!("elected"))),
    ]
}

struct Victim {
    node: RaftKv,
    env: Env,
    out: Effects<RaftKv>,
    now: Time,
}

impl Victim {
    fn new() -> Self {
        let mut env = Env::new(1);
        let mut out = Effects::new();
        let config = NodeConfig {
            id: NodeId::new(1),
            nodes: NodeId::all(3),
            options: [("snapshot-every".to_owned(), "3".to_owned())].into(),
            bugs: [].into(),
        };
        let node = RaftKv::start(&config, RecoveredState::default(), &mut env, &mut out).unwrap();
        Self { node, env, out, now: Time::ZERO }
    }

    fn step(&mut self, input: Input<RaftKv>) {
        self.now = self.now + Duration::from_millis(70);
        self.env.set_now(self.now);
        self.node.step(input, &mut self.env, &mut self.out);
        self.out.drain();
    }

    fn message(&mut self, from: u16, body: &Value) {
        let message: Message = serde_json::from_str(&body.to_string()).unwrap();
        self.step(Input::Message { from: NodeId::new(from), message });
    }

    /// Elects the node with n2's vote, so that leaders are fuzzed too.
    fn elect(&mut self) {
        self.now = self.now + Duration::from_secs(1);
        self.step(Input::Timer(Timer::Election));
        let term = self.node.raft().term().saturating_add(1);
        for pre in [true, false] {
            self.message(2, &json!({"type": "vote_response", "term": term, "pre": pre, "granted": true}));
        }
    }

    fn handle(&mut self, from: u16, event: &Value) {
        match event.as_str() {
            Some("election") => self.step(Input::Timer(Timer::Election)),
            Some("heartbeat") => self.step(Input::Timer(Timer::Heartbeat)),
            Some("gateway") => self.step(Input::Timer(Timer::Gateway)),
            Some("elected") => self.elect(),
            Some(_) => {
                let request = KvRequest::Write { key: Key::new("x"), value: json!(1) };
                self.step(Input::Request {
                    handle: RequestHandle(self.now.as_nanos()),
                    request: Request::Kv(request),
                });
            }
            None => self.message(from, event),
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 400, failure_persistence: None, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn invalid_messages_never_cause_a_panic(events in proptest::collection::vec(event(), 1..40)) {
        let mut victim = Victim::new();
        for (from, event) in &events {
            victim.handle(*from, event);
            let raft = victim.node.raft();
            prop_assert!(raft.applied_index() <= raft.commit_index());
            prop_assert!(raft.commit_index() <= raft.log().last_index());
            prop_assert!(raft.log().base_index() <= raft.snapshot_index());
        }
    }
}

#[test]
fn message_with_maximum_term_does_not_block_elections() {
    let last = u64::MAX;
    for body in [
        json!({"type": "request_vote", "term": last, "pre": false, "transfer": true, "last_index": last, "last_term": last}),
        json!({"type": "vote_response", "term": last, "pre": false, "granted": false}),
        json!({"type": "append_entries", "term": last, "pi": 0, "pt": 0, "c": 0, "e": []}),
        json!({"type": "append_response", "term": last, "r": "stale"}),
        json!({"type": "heartbeat", "term": last, "round": 1, "match_index": 0, "commit": 0}),
        json!({"type": "heartbeat_response", "term": last, "round": 1}),
        json!({"type": "install_snapshot", "term": last, "index": 1, "index_term": 1, "offset": 0, "data": "", "done": false}),
        json!({"type": "install_response", "term": last, "index": 1, "offset": 0}),
        json!({"type": "timeout_now", "term": last}),
    ] {
        let mut victim = Victim::new();
        victim.elect();
        victim.message(3, &body);
        victim.elect();
        assert!(victim.node.raft().is_leader(), "{body}");
    }
}

#[test]
fn node_catches_up_after_missing_many_elections() {
    let mut victim = Victim::new();
    let term = 1_000_000_000;
    victim.message(2, &json!({"type": "heartbeat", "term": term, "round": 1, "match_index": 0, "commit": 0}));
    assert_eq!(victim.node.raft().term(), term);
}

#[test]
fn elect_helper_makes_the_node_leader() {
    let mut victim = Victim::new();
    victim.elect();
    assert!(victim.node.raft().is_leader());
}
