//! Watches on a store with revisions: clients put and delete a few keys and occasionally open a short-lived
//! watch on them.
//!
//! Most watches resume where the client's previous watch ended, often on a different node. Together they
//! cover the whole history, and each must catch up before streaming live changes. The rest watch a single key
//! from a recent revision, or start at the current revision. See the `watch` checker for the guarantees.
//!
//! Compactions and progress requests have separate workloads, so that a bug in one feature does not mask
//! another.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ordalia_checker::Checker;
use ordalia_checker::properties::Watch;
use ordalia_generator::generators::{self, ClientGenerator};
use ordalia_generator::{Completion, Generator, Op, Reply, Thread, Workload, WorkloadSettings};
use ordalia_history::{Event, EventType, Value};
use ordalia_judge::Stats;
use ordalia_node::{Body, Key};
use ordalia_vocabulary::revisions::{KeyChangeKind, RevisionRequest, RevisionResponse, WatchRequest};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use crate::shared::keys::rng;
use crate::shared::settings::{has_elements, request_key, with_general};

/// The types of request that a target must support, without and with compactions.
pub(crate) const REQUIRES: &[&str] = &["change", "watch_changes"];
pub(crate) const COMPACTION_REQUIRES: &[&str] = RevisionRequest::TYPES;

/// The prefix of the watched keys.
const PREFIX: &str = "in/";

/// The last key has another prefix, so a watch that ignores its filter is found.
const KEYS: [&str; 4] = ["in/a", "in/b", "in/c", "out/a"];

/// How long a watch listens. A store may serve the watches that are behind only ten times a second.
const LISTEN_MS: u64 = 250;

/// Each client is told of each change, so the history grows with the rate times the number of clients.
const DEFAULT_RATE: f64 = 200.0;

/// What the clients do in addition to their writes and watches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ExtraActivity {
    Nothing,
    /// After most deletes a client compacts up to the delete, and watches from there. That is the oldest change that the
    /// store must keep, although its key is gone.
    Compaction,
    /// Each watch asks for its progress at once, while it is still behind.
    Progress,
}

/// The generators and checkers of the workloads `watch-revisions`, `watch-compaction` and `watch-progress`.
pub(crate) struct Revisions {
    settings: WorkloadSettings,
    extra: ExtraActivity,
    /// A revision of this run from which on no compaction can have discarded a change; 0 before the first write.
    kept: Arc<AtomicU64>,
}

impl Revisions {
    pub(crate) fn new(extra: ExtraActivity, settings: &WorkloadSettings) -> Self {
        Self { settings: *settings, extra, kept: Arc::default() }
    }

    fn client(&self) -> impl Fn(Thread) -> Client + use<> {
        let seed = self.settings.seed;
        let compacts = self.extra == ExtraActivity::Compaction;
        let kept = Arc::clone(&self.kept);
        move |thread| Client {
            rng: rng(seed, thread),
            thread,
            done: 0,
            compacts,
            kept: Arc::clone(&kept),
            written: None,
            resume: None,
            is_resuming: false,
        }
    }
}

/// Generates the operations of one thread.
struct Client {
    rng: ChaCha8Rng,
    thread: Thread,
    done: u64,
    compacts: bool,
    kept: Arc<AtomicU64>,
    /// The revision of its last write.
    written: Option<u64>,
    /// The first revision that its resumed watches have not reported.
    resume: Option<u64>,
    /// Whether its last operation was such a watch.
    is_resuming: bool,
}

fn watch_prefix(from: Option<u64>) -> Op {
    Op { f: "watch", key: None, value: json!({"prefix": PREFIX, "from": from}) }
}

/// The revision of the last event in the responses of a watch.
fn last_reported(responses: &Value) -> Option<u64> {
    responses
        .as_array()?
        .iter()
        .rev()
        .find_map(|response| response["events"].as_array()?.last()?["revision"].as_u64())
}

impl Client {
    fn observe(&mut self, last: &Event) {
        if std::mem::take(&mut self.is_resuming) {
            self.resume =
                last_reported(&last.value).map(|revision| revision.saturating_add(1)).or(self.resume);
        } else if let Some(revision) = last.value["revision"].as_u64() {
            self.written = Some(revision);
            // Only the first write of the run finds 0. A store that was not empty may have discarded what came before.
            let _ = self.kept.compare_exchange(0, revision, Ordering::Relaxed, Ordering::Relaxed);
        }
    }

    /// The next step of a compaction, if one follows this operation.
    fn compaction(&mut self, last: &Event) -> Option<Op> {
        if !self.compacts || last.kind != EventType::Ok {
            return None;
        }
        let revision = self.written?;
        match &*last.f {
            "delete" if self.rng.random_ratio(2, 3) => {
                self.kept.fetch_max(revision, Ordering::Relaxed);
                Some(Op { f: "compact", key: None, value: revision.into() })
            }
            "compact" => Some(watch_prefix(Some(revision))),
            _ => None,
        }
    }

    fn resumed_watch(&mut self) -> Op {
        self.is_resuming = true;
        self.resume = self.resume.max(Some(self.kept.load(Ordering::Relaxed))).filter(|from| *from > 0);
        watch_prefix(self.resume)
    }
}

impl ClientGenerator for Client {
    fn next(&mut self, last: Option<&Event>) -> Option<Op> {
        if let Some(last) = last {
            self.observe(last);
        }
        if let Some(op) = last.and_then(|last| self.compaction(last)) {
            return Some(op);
        }
        self.done += 1;
        let at = self.rng.random_range(0..KEYS.len());
        let key = KEYS[at];
        let other = KEYS[(at + 1) % KEYS.len()];
        // Every value is written only once to a key, so an event identifies its write.
        let fresh = json!(format!("{}.{}", self.thread, self.done));
        Some(match self.rng.random_range(0..100) {
            0..6 => self.resumed_watch(),
            6..9 => Op { f: "watch", key: Some(key.into()), value: json!({"from": self.written}) },
            9..10 => watch_prefix(None),
            10..30 => Op { f: "delete", key: Some(key.into()), value: Value::Null },
            30..45 => Op { f: "txn", key: None, value: json!([["put", key, fresh], ["put", other, fresh]]) },
            _ => Op { f: "write", key: Some(key.into()), value: fresh },
        })
    }
}

impl Workload for Revisions {
    fn load_settings(&self) -> &'static [&'static str] {
        &[]
    }

    fn default_rate(&self) -> Option<f64> {
        Some(DEFAULT_RATE)
    }

    fn retries_final_operations(&self) -> bool {
        true
    }

    fn load(&self) -> Box<dyn Generator> {
        self.settings.paced(generators::per_client(self.client()))
    }

    /// Watches at each node from the oldest revision that it must have.
    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        let from = Some(self.kept.load(Ordering::Relaxed)).filter(|from| *from > 0);
        let nodes = usize::from(self.settings.nodes);
        let watch = move |_| generators::ops(std::iter::once(watch_prefix(from)));
        Box::new(generators::on_threads(move |thread| thread < nodes, generators::each_thread(watch)))
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        let change = |action, value| RevisionRequest::Change { txn: vec![(action, request_key(op), value)] };
        Body::new(&match op.f {
            "write" => change(KeyChangeKind::Put, op.value.clone()),
            "delete" => change(KeyChangeKind::Delete, Value::Null),
            "txn" => {
                RevisionRequest::Change { txn: serde_json::from_value(op.value.clone()).unwrap_or_default() }
            }
            "compact" => RevisionRequest::Compact { revision: op.value.as_u64().unwrap_or_default() },
            _ => RevisionRequest::WatchChanges(WatchRequest {
                key: if op.key.is_some() { request_key(op) } else { Key::new(PREFIX) },
                is_prefix: op.key.is_none(),
                from: op.value["from"].as_u64(),
                for_ms: LISTEN_MS,
                asks_progress: self.extra == ExtraActivity::Progress,
            }),
        })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        match (op.f, reply.response()) {
            ("watch", Some(RevisionResponse::WatchChangesOk { responses })) => {
                Completion::ok(json!(responses))
            }
            ("watch", _) => Completion::unread(op, reply),
            ("compact", Some(RevisionResponse::CompactOk)) => Completion::ok(op.value.clone()),
            ("write" | "delete" | "txn", Some(RevisionResponse::ChangeOk { revision })) => {
                Completion::ok(json!({"revision": revision}))
            }
            _ => Completion::without_response(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let compact = (self.extra == ExtraActivity::Compaction).then_some("compact");
        let stats = Stats::default()
            .expecting(["write", "delete", "txn", "watch"].into_iter().chain(compact))
            .observing(&["write", "txn"], |operation| {
                operation.f == "watch" && has_elements(&operation.output)
            });
        with_general(vec![Box::new(Watch)], stats)
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::Process;

    use super::*;

    fn client(extra: ExtraActivity) -> Client {
        Revisions::new(extra, &WorkloadSettings::default()).client()(0)
    }

    fn ok(f: &'static str, value: Value) -> Event {
        let process = Process::Client(0);
        let kind = EventType::Ok;
        let f = f.into();
        Event {
            index: 0,
            time: 0,
            process,
            kind,
            f,
            key: None,
            value,
            error: None,
            node: None,
            intended: None,
        }
    }

    #[test]
    fn a_watch_resumes_after_the_last_event_of_the_one_before() {
        let mut client = client(ExtraActivity::Nothing);
        client.observe(&ok("write", json!({"revision": 4})));
        assert_eq!(client.resumed_watch(), watch_prefix(Some(4)));
        client
            .observe(&ok("watch", json!([{"events": [{"revision": 4}, {"revision": 6}]}, {"progress": 9}])));
        assert_eq!(client.resumed_watch(), watch_prefix(Some(7)));
        client.observe(&ok("watch", json!([])));
        assert_eq!(client.resumed_watch(), watch_prefix(Some(7)));
    }

    #[test]
    fn a_compaction_at_a_delete_is_followed_by_a_watch_from_there() {
        let compaction = |client: &mut Client| {
            client.observe(&ok("write", json!({"revision": 2})));
            let delete = ok("delete", json!({"revision": 8}));
            (0..100).filter_map(|_| client.next(Some(&delete))).find(|op| op.f == "compact")
        };
        assert_eq!(compaction(&mut client(ExtraActivity::Nothing)), None);
        let mut client = client(ExtraActivity::Compaction);
        assert_eq!(compaction(&mut client).map(|op| op.value), Some(8.into()));
        assert_eq!(client.next(Some(&ok("compact", 8.into()))), Some(watch_prefix(Some(8))));
        assert_eq!(client.resumed_watch(), watch_prefix(Some(8)), "earlier revisions are gone");
    }
}
