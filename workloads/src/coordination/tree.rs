//! Random requests of every type, concentrated on a few tree paths so that they interleave in every order.
//! They cover nodes with and without children, every kind of watch on the same path, session closure, retried
//! writes, and requests that must be rejected.
//!
//! The checker verifies only that each version of a node has a single value, which was written to that node.
//! The workload is intended for targets whose invariants or assertions check each command.

use std::collections::{BTreeMap, HashMap};

use ordalia_checker::wording::{describe, expected, found, show, wrong};
use ordalia_checker::{Budget, Checker, HistoryView, Judgement, Verdict, message};
use ordalia_generator::generators::{self, ClientGenerator};
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings};
use ordalia_history::{Event, EventType, Operation, Outcome, Value};
use ordalia_judge::Stats;
use ordalia_node::Body;
use ordalia_vocabulary::coordination::{
    CoordinationRequest as Ask, CreateMode, SessionNumber, WatchMode, WriteOp,
};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use crate::shared::keys::rng;
use crate::shared::settings::with_general;

/// One path is the beginning of another's name, and one is the name of a sequential node.
const PATHS: &[&str] = &["/a", "/ab", "/b", "/a/x", "/a/y", "/a/x/z", "/b/x", "/b/x0000000001"];
/// Paths with which most requests are refused.
const ODD_PATHS: &[&str] = &["/", "/a/", "a", "/none/x"];

/// The `tree` workload.
pub struct Tree(pub WorkloadSettings);

/// Generates one thread's operations. An operation's value is its request on invocation and its response on
/// completion.
struct Client {
    rng: ChaCha8Rng,
    /// The last session that the client opened, which may have ended.
    session: Option<SessionNumber>,
    /// The numbers of the last write and of the last event of this session.
    seq: u64,
    seen: u64,
    /// The last node that the client created. Without it no sequential node would be removed.
    created: Option<String>,
}

impl Client {
    fn observe(&mut self, response: &Value) {
        if let Some(session) = response["session"].as_u64() {
            self.session = Some(session);
            self.seq = 0;
            self.seen = 0;
        }
        if let Some(number) =
            response["events"].as_array().and_then(|events| events.last()?["number"].as_u64())
        {
            self.seen = number;
        }
        if let Some(path) = response["path"].as_str() {
            self.created = Some(path.to_owned());
        }
    }

    fn one_of<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.rng.random_range(0..choices.len())]
    }

    fn path(&mut self) -> String {
        let paths = if self.rng.random_ratio(1, 12) { ODD_PATHS } else { PATHS };
        self.one_of(paths).to_owned()
    }

    fn write_op(&mut self) -> WriteOp {
        use CreateMode::{Ephemeral, EphemeralSequential, Persistent, Sequential};
        let path = self.path();
        let value = self.rng.random::<u32>().into();
        let version = self.one_of(&[None, None, None, Some(0), Some(1)]);
        match self.rng.random_range(0..20) {
            0 => WriteOp::Create { path, value, mode: self.one_of(&[Sequential, EphemeralSequential]) },
            1..7 => WriteOp::Create { path, value, mode: self.one_of(&[Persistent, Ephemeral]) },
            7..11 => WriteOp::Set { path, value, version },
            11..18 => WriteOp::Remove { path: self.created.take().unwrap_or(path), version },
            _ => WriteOp::Check { path, version },
        }
    }

    fn write(&mut self) -> Ask {
        let session = self.one_of(&[self.session, self.session, None]);
        // Mostly a new number; sometimes the last one, an older one, or none.
        let next = Some(self.seq + 1);
        let last = Some(self.seq);
        let seq = session.and(self.one_of(&[next, next, next, last, self.seq.checked_sub(1), None]));
        self.seq = self.seq.max(seq.unwrap_or(0));
        let more = self.one_of(&[0, 0, 0, 0, 1, 1, 3]);
        match (self.write_op(), more) {
            (WriteOp::Create { path, value, mode }, 0) => Ask::Create { path, value, mode, session, seq },
            (WriteOp::Set { path, value, version }, 0) => Ask::Set { path, value, version, session, seq },
            (WriteOp::Remove { path, version }, 0) => Ask::Remove { path, version, session, seq },
            (first, _) => {
                let ops = [first].into_iter().chain((0..more).map(|_| self.write_op())).collect();
                Ask::Multi { ops, session, seq }
            }
        }
    }

    fn read(&mut self) -> Op {
        let path = self.path();
        let session = self.session;
        let once = Some(WatchMode::Once);
        let watch = session.and(self.one_of(&[None, None, once, once, once, Some(WatchMode::Persistent)]));
        let request = match self.rng.random_range(0..3) {
            0 => Ask::Get { path, watch, session },
            1 => Ask::Exists { path, watch, session },
            _ => Ask::Children { path, watch, session },
        };
        operation("read", &request)
    }
}

fn operation(f: &'static str, request: &Ask) -> Op {
    Op { f, key: None, value: json!(request) }
}

impl ClientGenerator for Client {
    fn next(&mut self, last: Option<&Event>) -> Option<Op> {
        if let Some(last) = last.filter(|last| last.kind == EventType::Ok) {
            self.observe(&last.value);
        }
        Some(match (self.rng.random_range(0..100), self.session) {
            (0..4, _) | (4..20, None) => {
                operation("session", &Ask::OpenSession { timeout_ms: self.one_of(&[500, 2_000, 5_000]) })
            }
            (4, Some(session)) => operation("session", &Ask::CloseSession { session }),
            (5..16, Some(session)) => operation("session", &Ask::Heartbeat { session, seen: self.seen }),
            (16..20, Some(session)) => operation("session", &Ask::Unwatch { session, path: self.path() }),
            (20..25, _) => operation(
                "write",
                &Ask::SimpleSet { path: self.path(), value: self.rng.random::<u32>().into() },
            ),
            (25..55, _) => self.read(),
            _ => operation("write", &self.write()),
        })
    }
}

impl Workload for Tree {
    fn load_settings(&self) -> &'static [&'static str] {
        &[]
    }

    fn load(&self) -> Box<dyn Generator> {
        let seed = self.0.seed;
        let client =
            move |thread| Client { rng: rng(seed, thread), session: None, seq: 0, seen: 0, created: None };
        self.0.paced(generators::per_client(client))
    }

    fn final_reads(&self, _: u64) -> Vec<Op> {
        let read = |path: &&str| {
            operation("read", &Ask::Get { path: (*path).to_owned(), watch: None, session: None })
        };
        PATHS.iter().map(read).collect()
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        Body::new(&op.value)
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        reply.response().map_or_else(|| Completion::without_response(op, reply), Completion::ok)
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = Stats::default()
            .expecting(["read", "write"])
            .observing(&["write"], |operation| {
                operation.input["type"] == "get" && !operation.output["value"].is_null()
            })
            .exempting(["session"]);
        with_general(vec![Box::new(OneValue)], stats)
    }
}

/// The path to which each value was written. The name of a sequential node begins with that path.
fn written(operations: &[Operation]) -> HashMap<&Value, Vec<&str>> {
    let requests =
        operations.iter().filter(|operation| operation.f == "write").map(|operation| &operation.input);
    let writes = requests
        .flat_map(|request| request["ops"].as_array().map_or(std::slice::from_ref(request), Vec::as_slice));
    let mut paths: HashMap<_, Vec<_>> = HashMap::new();
    for write in writes {
        paths.entry(&write["value"]).or_default().extend(write["path"].as_str());
    }
    paths
}

/// Checks that reads of the same version of a node return the same value, and one that was written to this node.
struct OneValue;

impl Checker for OneValue {
    fn name(&self) -> &str {
        "one-value"
    }

    fn judge(&self, history: &HistoryView<'_>, _: &Budget) -> Judgement {
        let mut judgement = Judgement::new(Verdict::Valid);
        let mut first: BTreeMap<_, &Operation> = BTreeMap::new();
        let written = written(&history.operations);
        for read in history.operations.iter() {
            if read.outcome != Outcome::Ok || read.input["type"] != "get" {
                continue;
            }
            let path = &read.input["path"];
            let stat = &read.output["stat"];
            let value = &read.output["value"];
            let is_here = |to: &&str| path.as_str().is_some_and(|path| path.starts_with(to));
            if !value.is_null() && !written.get(value).is_some_and(|paths| paths.iter().any(is_here)) {
                let why = message!(
                    "{} returned {}, which was never written to {}",
                    wrong(read),
                    found(value),
                    show(path)
                );
                judgement.broken("made-up", why);
                break;
            }
            let version = &stat["version"];
            let other =
                *first.entry((path.as_str(), stat["created"].as_u64(), version.as_u64())).or_insert(read);
            if other.output["value"] != *value {
                let reason = message!(
                    "{} returned {} as version {version} of {path}, but {} returned {}",
                    wrong(read),
                    found(value),
                    describe(other),
                    expected(&other.output["value"])
                );
                judgement.broken("two-values", reason);
                break;
            }
        }
        judgement.detail("versions_read", first.len());
        judgement
    }
}

#[cfg(test)]
mod tests {
    use ordalia_checker::History;
    use ordalia_history::Process;

    use super::*;

    #[test]
    fn a_read_must_return_a_value_that_was_written_to_its_path() {
        let judged = |path: &str| {
            let write = json!({"type": "multi", "ops": [{"type": "create", "path": "/b/x", "value": 7}]});
            let steps = [
                ("write", EventType::Invoke, write),
                ("write", EventType::Ok, Value::Null),
                ("read", EventType::Invoke, json!({"type": "get", "path": path})),
                ("read", EventType::Ok, json!({"value": 7})),
            ];
            let event = |(index, (f, kind, value)): (u64, (&str, _, _))| Event {
                index,
                time: index,
                process: Process::Client(0),
                kind,
                f: f.into(),
                key: None,
                value,
                error: None,
                node: None,
                intended: None,
            };
            OneValue
                .check(&History::new((0..).zip(steps).map(event).collect()).unwrap(), &Budget::default())
                .valid
        };
        assert_eq!(
            ["/b/x", "/b/x0000000001", "/a"].map(judged),
            [Verdict::Valid, Verdict::Valid, Verdict::Invalid]
        );
    }
}
