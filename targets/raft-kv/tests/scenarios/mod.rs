//! Golden scenarios, one per file.
//!
//! Scenarios can use these commands in addition to the standard ones in `ordalia_sim::testing`:
//!
//! | command | effect |
//! |---|---|
//! | `tick n1` | waits until n1's election timeout and fires the timer |
//! | `heartbeat n1`, `retry n1` | waits 50 or 300 ms and fires n1's timer |
//! | `write n1 x 1`, `cas n1 x 1 2`, `read n1 x`, `delete n1 x`, `transfer n1 n2` | a client sends the request to n1 |
//! | `members n1 7 n1 n2` | asks n1 to make n1 and n2 the members, as change 7 |
//! | `writes n1 x 1 9` | writes the values 1 to 9 |

mod show;

use std::time::Duration;

use ordalia_node::{ErrorReply, Key, Node, NodeId, ReconfigureRequest, Value};
use ordalia_raft::Timer;
use ordalia_raft_kv::{RaftKv, RaftKvResponse, Request};
use ordalia_sim::testing::{ScriptDialect, ScriptedCluster, golden, play};
use ordalia_vocabulary::kv::KvRequest;

struct Kv;

impl ScriptDialect for Kv {
    type Node = RaftKv;

    fn command(driver: &mut ScriptedCluster<Self>, words: &[&str]) -> bool {
        let value = |word: &str| -> Value { serde_json::from_str(word).unwrap() };
        let key = |word: &str| Key::new(word);
        let (id, request) = match *words {
            ["tick", id] => return tick(driver, node(id)),
            ["heartbeat", id] => return fire_after(driver, node(id), Timer::Heartbeat, 50),
            ["retry", id] => return fire_after(driver, node(id), Timer::Gateway, 300),
            ["writes", id, name, from, to] => {
                for number in from.parse::<u64>().unwrap()..=to.parse().unwrap() {
                    let write = KvRequest::Write { key: key(name), value: number.into() };
                    driver.ask(node(id), Request::Kv(write));
                }
                return true;
            }
            ["members", id, number, ref members @ ..] => {
                let number = number.parse().unwrap();
                let members = members.iter().copied().map(node).collect();
                driver.ask(node(id), Request::Reconfigure(ReconfigureRequest { number, members }));
                return true;
            }
            ["write", id, name, to] => (id, KvRequest::Write { key: key(name), value: value(to) }),
            ["cas", id, name, from, to] => {
                let from = value(from);
                let to = value(to);
                (id, KvRequest::Cas { key: key(name), from, to, create_if_not_exists: false })
            }
            ["read", id, name] => (id, KvRequest::Read { key: key(name) }),
            ["delete", id, name] => (id, KvRequest::Delete { key: key(name) }),
            ["transfer", id, to] => (id, KvRequest::Transfer { to: Some(node(to)) }),
            _ => return false,
        };
        driver.ask(node(id), Request::Kv(request));
        true
    }

    fn message(message: &<RaftKv as Node>::Message) -> Option<String> {
        Some(show::message(message))
    }

    fn reply(result: &Result<RaftKvResponse, ErrorReply>) -> String {
        show::result(result)
    }

    fn status(node: &RaftKv) -> String {
        show::status(node.raft())
    }
}

fn node(word: &str) -> NodeId {
    word.parse().unwrap()
}

/// Advances the clock until the election timer is due, and fires it. If the node merely re-arms the timer because
/// its deadline was extended, this is repeated once.
fn tick(driver: &mut ScriptedCluster<Kv>, id: NodeId) -> bool {
    for _ in 0..2 {
        driver.cluster.fire_when_due(id, Timer::Election);
        if !driver.cluster.observed().is_empty() {
            break;
        }
    }
    true
}

fn fire_after(driver: &mut ScriptedCluster<Kv>, id: NodeId, timer: Timer, ms: u64) -> bool {
    driver.cluster.wait(Duration::from_millis(ms));
    driver.cluster.fire(id, timer);
    true
}

ordalia_sim::golden_scenarios! { "tests/scenarios", play::<Kv>;
    competing_changes
    election
    exactly_once_retry
    figure_8
    learner
    lease
    log_repair
    pre_vote
    read_index_deposed
    removed_leader
    removed_server
    restart
    retry_while_waiting
    snapshot_install
    split_vote
    superseded_change
    transfer
    write_parallel
}

#[test]
fn lease_kept_bug_serves_reads_during_transfer() {
    let script = golden::script("tests/scenarios", "lease");
    let served = "> read n1 x\nn1 replies to request 7: ReadOk";
    assert!(!play::<Kv>(&script).contains(served));
    let planted = play::<Kv>(&script.replace("reads=lease", "reads=lease bug=lease-kept"));
    assert!(planted.contains(served), "{planted}");
}

#[test]
fn figure_8_overwrites_a_committed_entry_with_the_planted_bug() {
    let script = golden::script("tests/scenarios", "figure_8");
    let overwritten = "committed-entry-overwritten";
    assert!(!play::<Kv>(&script).contains(overwritten));
    let planted = play::<Kv>(&script.replace("> cluster 5", "> cluster 5 bug=commit-old-term"));
    assert!(planted.contains(overwritten), "{planted}");
}

#[test]
fn competing_changes_overwrite_a_committed_entry_with_the_planted_bug() {
    let script = golden::script("tests/scenarios", "competing_changes");
    let overwritten = "committed-entry-overwritten";
    assert!(!play::<Kv>(&script).contains(overwritten));
    let planted = play::<Kv>(&script.replace("> cluster 4", "> cluster 4 bug=change-before-commit"));
    assert!(planted.contains(overwritten), "{planted}");
}
