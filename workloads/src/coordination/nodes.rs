//! Tree nodes that are created, deleted and recreated. Each node must be linearizable.
//!
//! Some nodes are ephemeral. By the time the owner closes its session, another client may have deleted and
//! recreated the node, in which case the new node must survive. Some nodes are replaced in a `multi`. Half of
//! these requests are rejected after their writes and must be rolled back completely.

use std::collections::VecDeque;

use ordalia_checker::{Checker, models};
use ordalia_generator::generators::ClientGenerator;
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings};
use ordalia_history::{Event, EventType, OpError, Operation, Outcome, Value};
use ordalia_judge::Stats;
use ordalia_node::{Body, ErrorCode};
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse, CreateMode, WriteOp};
use serde_json::json;

use crate::shared::keys::{Keys, OperationSampler, key};
use crate::shared::settings::{SESSION_TIMEOUT_MS, key_text, reads_value, with_general};
use crate::shared::translated::{TranslatingChecker, Translation};

/// The `nodes` workload.
pub struct Nodes {
    settings: WorkloadSettings,
    keys: Keys,
}

impl Nodes {
    /// Creates the workload with these settings.
    pub fn new(settings: &WorkloadSettings) -> Self {
        Self { settings: *settings, keys: Keys::new(4, 150, settings) }
    }
}

/// Generates the operations of one thread.
struct Client {
    draws: OperationSampler,
    /// An open session without a node.
    session: Option<u64>,
    /// The operations that close the other sessions. Each has created one node.
    closes: VecDeque<Op>,
}

impl Client {
    fn observe(&mut self, last: &Event) {
        match (&*last.f, last.kind) {
            ("open", EventType::Ok) => self.session = last.value.as_u64(),
            ("create", EventType::Ok | EventType::Info) if last.value.get(1).is_some_and(Value::is_u64) => {
                self.session = None;
                self.closes.push_back(Op { f: "close", key: last.key.clone(), value: last.value.clone() });
            }
            _ => {}
        }
    }
}

impl ClientGenerator for Client {
    fn next(&mut self, last: Option<&Event>) -> Option<Op> {
        if let Some(last) = last {
            self.observe(last);
        }
        let (number, choice) = self.draws.operation();
        let key = key(number);
        // Every value is written only once, so a read identifies the write that it saw.
        let fresh = self.draws.fresh();
        let (f, value) = match choice {
            0..10 if self.session.is_none() => return Some(Op { f: "open", key: None, value: Value::Null }),
            10..20 if !self.closes.is_empty() => return self.closes.pop_front(),
            0..50 => ("read", Value::Null),
            50..75 => ("create", json!([fresh, self.session])),
            75..88 => ("remove", Value::Null),
            // A new node has version 0, so every second `multi` is refused.
            _ => ("replace", json!([fresh, self.draws.done % 2])),
        };
        Some(Op { f, key: Some(key), value })
    }
}

impl Workload for Nodes {
    fn load_settings(&self) -> &'static [&'static str] {
        &[]
    }

    fn load(&self) -> Box<dyn Generator> {
        let client = |draws| Client { draws, session: None, closes: VecDeque::new() };
        self.settings.paced(self.keys.begin().clients(self.settings.seed, client))
    }

    fn final_reads(&self, _: u64) -> Vec<Op> {
        self.keys.final_reads("read")
    }

    /// Processes with odd numbers use the simple forms.
    fn request(&self, op: &Op, process: u64) -> Body {
        use CoordinationRequest as Ask;
        let path = format!("/n-{}", key_text(op));
        let value = op.value.get(0).cloned().unwrap_or_default();
        let number = op.value.get(1).and_then(Value::as_u64);
        let is_simple = process % 2 == 1;
        Body::new(&match op.f {
            "open" => Ask::OpenSession { timeout_ms: SESSION_TIMEOUT_MS },
            "close" => Ask::CloseSession { session: number.unwrap_or_default() },
            "create" => {
                let mode = if number.is_some() { CreateMode::Ephemeral } else { CreateMode::Persistent };
                Ask::Create { path, value, mode, session: number, seq: None }
            }
            "replace" => {
                let ops = vec![
                    WriteOp::Remove { path: path.clone(), version: None },
                    WriteOp::Create { path: path.clone(), value, mode: CreateMode::Persistent },
                    WriteOp::Check { path, version: number },
                ];
                Ask::Multi { ops, session: None, seq: None }
            }
            "remove" if is_simple => Ask::SimpleDelete { path },
            "remove" => Ask::Remove { path, version: None, session: None, seq: None },
            _ if is_simple => Ask::SimpleGet { path },
            _ => Ask::Get { path, watch: None, session: None },
        })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        use CoordinationResponse::{Created, Got, MultiDone, Removed, SessionClosed, SessionOpened};
        match (op.f, reply.response()) {
            ("open", Some(SessionOpened { session })) => Completion::ok(session.into()),
            ("read", Some(Got { value, .. })) => Completion::ok(value),
            ("read", _) if reply.refusal() == Some(ErrorCode::KeyDoesNotExist) => Completion::ok(Value::Null),
            ("read", _) => Completion::unread(op, reply),
            ("create", Some(Created { .. }))
            | ("remove", Some(Removed))
            | ("replace", Some(MultiDone { .. }))
            | ("close", Some(SessionClosed)) => Completion::ok(op.value.clone()),
            _ => Completion::without_response(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let translate = Translation::Each(in_words_of_kv);
        let checker = models::Kv::default().checker();
        let stats = Stats::default()
            .expecting(["read", "create", "remove"])
            .observing(&["create", "remove", "replace"], |operation| {
                operation.f == "remove" || reads_value(operation)
            });
        with_general(
            vec![Box::new(TranslatingChecker { name: "linearizable", translate, checker })],
            stats.exempting(["open", "close", "replace"]),
        )
    }
}

/// An operation on a node in the words of a key-value store.
fn in_words_of_kv(operation: &Operation) -> Vec<Operation> {
    let value = operation.input.get(0).cloned().unwrap_or_default();
    let with = |f: &str, input| Operation { f: f.into(), input, ..operation.clone() };
    match operation.f.as_str() {
        "read" => vec![operation.clone()],
        "remove" => vec![with("delete", Value::Null)],
        "replace" => vec![with("put", value)],
        "create" => {
            let exists = operation.has_error(ErrorCode::KeyAlreadyExists.name());
            let error = if exists { precondition_failed() } else { operation.error.clone() };
            vec![Operation { error, ..with("cas", json!([null, value])) }]
        }
        "close" => {
            // It removes the node if this is still there, so afterwards the node is not there.
            let cas = with("cas", json!([value, null]));
            let removal =
                Operation { outcome: Outcome::Info, completed_ns: None, complete_index: None, ..cas.clone() };
            let absence = Operation { outcome: Outcome::Fail, error: precondition_failed(), ..cas };
            match operation.outcome {
                Outcome::Ok => vec![removal, absence],
                Outcome::Info => vec![removal],
                Outcome::Fail => Vec::new(),
            }
        }
        _ => Vec::new(),
    }
}

/// The error that shows the checker that the key had another value.
fn precondition_failed() -> Option<OpError> {
    Some(OpError::new(ErrorCode::PreconditionFailed.name()))
}
