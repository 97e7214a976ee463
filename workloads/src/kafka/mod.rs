//! `kafka`, as defined by Maelstrom: clients append messages to logs, poll them, and commit how far they have read.
//!
//! | operation | argument | result |
//! |---|---|---|
//! | `send` | the message | its offset |
//! | `poll` | the first offset of each key | `[offset, message]` pairs of each key |
//! | `commit_offsets` | the last polled offset of each key | the same |
//! | `list_committed_offsets` | keys | offsets; the client goes on from there, like a new consumer |

mod committed;
mod logs;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use committed::CommittedOffsets;
use logs::Logs;
use ordalia_checker::{Checker, CheckerInfo, ClaimInfo};
use ordalia_generator::generators::{self, ClientGenerator};
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings};
use ordalia_history::{Event, EventType, Value};
use ordalia_node::Body;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde::Deserialize;
use serde_json::json;

use crate::shared::claims;
use crate::shared::keys::rng;
use crate::shared::settings::{lenient_stats, with_general};

/// The name of the workload on the command line.
pub(crate) const NAME: &str = "kafka";
/// The types of request that a target must support.
pub(crate) const REQUIRES: &[&str] = &["send", "poll", COMMIT, LIST];
const COMMIT: &str = "commit_offsets";
const LIST: &str = "list_committed_offsets";

/// The checker that only this workload has.
pub(crate) static CHECKERS: &[CheckerInfo] = &[CheckerInfo {
    name: committed::NAME,
    about: "the listed offset of a log is never beyond what was committed, so a new consumer skips no message",
    make: |_| Box::new(CommittedOffsets),
}];

type Offsets = BTreeMap<String, i64>;
type Messages = BTreeMap<String, Vec<(i64, Value)>>;

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Answer {
    SendOk { offset: i64 },
    // Go writes an empty list as null.
    PollOk { msgs: BTreeMap<String, Option<Vec<(i64, Value)>>> },
    CommitOffsetsOk,
    ListCommittedOffsetsOk { offsets: Offsets },
}

/// The generators and checkers of the workload `kafka`.
pub struct Kafka(pub WorkloadSettings);

/// The highest offset of each key in the result of a poll.
fn highest(result: &Value) -> Offsets {
    let messages = Messages::deserialize(result).unwrap_or_default();
    messages
        .into_iter()
        .filter_map(|(key, pairs)| Some((key, pairs.iter().map(|pair| pair.0).max()?)))
        .collect()
}

/// The key of a send as it is written in polls and commits, whose keys are texts.
fn log_name(key: &Value) -> String {
    key.as_str().map_or_else(|| key.to_string(), str::to_owned)
}

fn unkeyed(f: &'static str, value: Value) -> Op {
    Op { f, key: None, value }
}

/// The operations of one thread.
struct Client {
    rng: ChaCha8Rng,
    logs: Arc<Mutex<Logs>>,
    positions: Offsets,
}

impl ClientGenerator for Client {
    fn next(&mut self, last: Option<&Event>) -> Option<Op> {
        let mut logs = self.logs.lock().unwrap_or_else(PoisonError::into_inner);
        let (number, in_use) = logs.next_operation();
        let result =
            |f: &str| last.filter(|last| last.kind == EventType::Ok && last.f == f).map(|last| &last.value);
        if let Some(polled) = result("poll").map(highest).filter(|polled| !polled.is_empty()) {
            self.positions.extend(polled.iter().map(|(key, offset)| (key.clone(), offset.saturating_add(1))));
            return Some(unkeyed(COMMIT, json!(polled)));
        }
        if let Some(committed) = result(LIST) {
            self.positions = Offsets::deserialize(committed).unwrap_or_default();
        }
        let keys = in_use.clone().map(|key| key.to_string());
        let position = |key: String| (key.clone(), self.positions.get(&key).map_or(0, |at| 0.max(*at)));
        let poll = || unkeyed("poll", keys.clone().map(position).collect());
        Some(match self.rng.random_range(0..10) {
            0 => unkeyed(LIST, keys.clone().collect()),
            1..5 => poll(),
            _ => match self.rng.random_range(in_use) {
                key if logs.admit_send(key) => {
                    Op { f: "send", key: Some(key.to_string().into()), value: number.into() }
                }
                _ => poll(),
            },
        })
    }
}

impl Workload for Kafka {
    fn converges(&self) -> bool {
        true
    }

    fn load(&self) -> Box<dyn Generator> {
        let seed = self.0.seed;
        let logs = Arc::new(Mutex::new(Logs::new(&self.0.shape)));
        let client = move |thread| Client {
            rng: rng(seed, thread),
            logs: Arc::clone(&logs),
            positions: Offsets::new(),
        };
        self.0.paced(generators::per_client(client))
    }

    /// Each thread lists the committed offsets of its share of the logs, and polls them from their beginning until
    /// nothing new comes.
    fn final_phase(&self, invoked: u64) -> Box<dyn Generator> {
        let keys = Logs::new(&self.0.shape).in_use_at(invoked).end;
        let threads = self.0.threads as u64;
        Box::new(generators::per_client(move |thread| {
            let mut key = thread as u64;
            let mut position = 0;
            move |last: Option<&Event>| {
                if last.is_none() && key < keys {
                    let share = (key..keys).step_by(threads as usize);
                    return Some(unkeyed(LIST, share.map(|key| key.to_string()).collect()));
                }
                if let Some(last) = last.filter(|last| last.kind == EventType::Ok && last.f == "poll") {
                    let reached =
                        highest(&last.value).remove(&key.to_string()).filter(|reached| *reached >= position);
                    (key, position) =
                        reached.map_or((key + threads, 0), |reached| (key, reached.saturating_add(1)));
                }
                (key < keys).then(|| unkeyed("poll", json!({key.to_string(): position})))
            }
        }))
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        Body::new(&match op.f {
            "send" => json!({"type": op.f, "key": op.key, "msg": op.value}),
            LIST => json!({"type": op.f, "keys": op.value}),
            _ => json!({"type": op.f, "offsets": op.value}),
        })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        match (op.f, reply.answer()) {
            ("send", Some(Answer::SendOk { offset })) => Completion::ok(offset.into()),
            ("poll", Some(Answer::PollOk { msgs })) => Completion::ok(
                msgs.into_iter().map(|(key, pairs)| (key, json!(pairs.unwrap_or_default()))).collect(),
            ),
            (COMMIT, Some(Answer::CommitOffsetsOk)) => Completion::ok(op.value.clone()),
            (LIST, Some(Answer::ListCommittedOffsetsOk { offsets })) => Completion::ok(json!(offsets)),
            ("poll" | LIST, _) => Completion::unread(op, reply),
            _ => Completion::unanswered(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = lenient_stats()
            .expecting(["send", "poll", COMMIT, LIST])
            .observing(&["send"], |operation| operation.f == "poll" && !highest(&operation.output).is_empty())
            .exempting([COMMIT, LIST]);
        let mut checkers = claims::default_checkers(self.claims());
        checkers.push(Box::new(CommittedOffsets));
        with_general(checkers, stats)
    }

    fn claims(&self) -> Vec<ClaimInfo> {
        claims::logs()
    }
}

#[cfg(test)]
mod tests {
    use ordalia_generator::LoadShape;

    use super::*;

    #[test]
    fn no_log_gets_more_messages_than_the_limit() {
        let logs = Logs::new(&LoadShape { max_writes_per_key: Some(3), ..LoadShape::default() });
        let mut client = Client { rng: rng(1, 0), logs: Arc::new(logs.into()), positions: Offsets::new() };
        let mut sends = BTreeMap::<String, u64>::new();
        for key in (0..1_000).filter_map(|_| client.next(None)?.key) {
            *sends.entry(key.to_string()).or_default() += 1;
        }
        assert_eq!(sends.values().max(), Some(&3));
        assert!(sends.values().sum::<u64>() > 300, "{sends:?}");
    }
}
