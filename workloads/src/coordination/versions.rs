//! Versioned registers: tree nodes that are read, set unconditionally, and set at an expected version.
//!
//! A compare-and-set uses the last version that its thread saw, so it usually succeeds unless another thread
//! wrote in between. Every other compare-and-set is sent in a `multi`, which must compare versions in the
//! same way. Half of these write before they compare, so a rejection occurs partway through and must be
//! rolled back completely.

use std::collections::BTreeMap;

use ordalia_checker::{Checker, models};
use ordalia_generator::generators::ClientGenerator;
use ordalia_generator::{
    Completion, Generator, LoadShape, Op, Reply, ValueSizeSupport, Workload, WorkloadSettings,
};
use ordalia_history::{Event, EventType, Value};
use ordalia_judge::Stats;
use ordalia_node::{Body, ErrorCode};
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse, WriteOp};
use serde_json::json;

use crate::shared::keys::{Keys, OperationSampler, key};
use crate::shared::settings::{key_text, reads_value, with_general};

/// The percentages of reads and writes; the others are cas.
const READS: u32 = 40;
const WRITES: u32 = 30;
/// The percentage of operations that are a cas with a wrong version, if the shape asks for mismatches.
const MISMATCHES: u32 = 4;
/// Added to a version to get one that its node does not reach.
const FAR_AHEAD: u64 = 1_000_000;

/// The `versions` workload.
pub struct Versions {
    settings: WorkloadSettings,
    keys: Keys,
}

impl Versions {
    /// Creates the workload with these settings.
    pub fn new(settings: &WorkloadSettings) -> Self {
        Self { settings: *settings, keys: Keys::shaped(8, 300, settings) }
    }
}

/// Generates the operations of one thread.
struct Client {
    draws: OperationSampler,
    shape: LoadShape,
    /// The last version seen of each object.
    seen: BTreeMap<String, u64>,
    /// The object whose version the client saw last.
    latest: Option<Value>,
}

impl Client {
    fn observe(&mut self, last: &Event) {
        if last.kind != EventType::Ok {
            return;
        }
        let version = match &*last.f {
            "read" => last.value.get(1),
            _ => Some(&last.value),
        };
        let seen = version.and_then(Value::as_u64);
        if let Some((name, version)) = last.key.as_ref().and_then(Value::as_str).zip(seen) {
            self.seen.insert(name.to_owned(), version);
            self.latest.clone_from(&last.key);
        }
    }
}

impl ClientGenerator for Client {
    fn next(&mut self, last: Option<&Event>) -> Option<Op> {
        if let Some(last) = last {
            self.observe(last);
            self.draws.forget_retired(&mut self.seen);
        }
        let (number, choice) = self.draws.operation();
        // Every value is written only once, so a read identifies the write that it saw.
        let value = self.shape.padded(self.draws.fresh());
        // With many objects or many clients, older versions are mostly unknown or outdated.
        let key = self.latest.take_if(|_| choice >= READS + WRITES).unwrap_or_else(|| key(number));
        let known = key.as_str().and_then(|name| self.seen.get(name)).copied();
        let (f, value) = match known {
            _ if choice < READS => ("read", Value::Null),
            Some(version) if self.shape.mismatched_cas && choice >= 100 - MISMATCHES => {
                ("cas", json!([version.saturating_add(FAR_AHEAD), value]))
            }
            Some(version) if choice >= READS + WRITES => ("cas", json!([version, value])),
            _ => ("write", value),
        };
        Some(Op { f, key: Some(key), value })
    }
}

impl Workload for Versions {
    fn value_size_support(&self) -> ValueSizeSupport {
        ValueSizeSupport::Supported
    }

    fn load(&self) -> Box<dyn Generator> {
        let shape = self.settings.shape;
        let client = move |draws| Client { draws, shape, seen: BTreeMap::new(), latest: None };
        self.settings.paced(self.keys.begin().clients(self.settings.seed, client))
    }

    fn final_reads(&self, _: u64) -> Vec<Op> {
        self.keys.final_reads("read")
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        let path = format!("/r/{}", key_text(op));
        let argument = |at: usize| op.value.get(at).cloned().unwrap_or_default();
        Body::new(&match op.f {
            "write" => CoordinationRequest::SimpleSet { path, value: op.value.clone() },
            "cas" if argument(0).as_u64().is_some_and(|version| version % 2 == 1) => {
                let value = argument(1);
                let version = argument(0).as_u64();
                let ops = match version.filter(|version| version % 4 == 3) {
                    Some(before) => vec![
                        WriteOp::Set { path: path.clone(), value, version: None },
                        WriteOp::Check { path, version: Some(before.saturating_add(1)) },
                    ],
                    None => vec![WriteOp::Set { path, value, version }],
                };
                CoordinationRequest::Multi { ops, session: None, seq: None }
            }
            "cas" => CoordinationRequest::Set {
                path,
                value: argument(1),
                version: argument(0).as_u64(),
                session: None,
                seq: None,
            },
            _ => CoordinationRequest::Get { path, watch: None, session: None },
        })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        use CoordinationResponse::{Got, MultiDone, SetDone};
        match (op.f, reply.response()) {
            ("read", Some(Got { value, stat })) => Completion::ok(vec![value, stat.version.into()].into()),
            // A node that was never set does not exist: its value is null.
            ("read", _) if reply.refusal() == Some(ErrorCode::KeyDoesNotExist) => Completion::ok(Value::Null),
            ("read", _) => Completion::unread(op, reply),
            ("write" | "cas", Some(SetDone { stat })) => Completion::ok(stat.version.into()),
            ("cas", Some(MultiDone { results })) => match results.as_slice() {
                [SetDone { stat }, ..] => Completion::ok(stat.version.into()),
                _ => Completion::without_response(op, reply),
            },
            _ => Completion::without_response(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats =
            Stats::default().expecting(["read", "write", "cas"]).observing(&["write", "cas"], reads_value);
        with_general(vec![models::VersionedRegister::default().checker()], stats)
    }
}
