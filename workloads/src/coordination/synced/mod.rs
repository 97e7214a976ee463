//! Reads after a `sync`: a node that serves reads locally must have applied every write acknowledged before
//! the sync.
//!
//! Clients either write, or sync with their node and then read from it. They occasionally request a
//! leadership transfer, because a new leader must learn of all earlier writes before it responds to a sync.
//! With `--reads local`, every node must serve clients directly (set `--ensemble` to at least the number of
//! nodes), because an agent may send the sync and the read to different members.

mod checker;

use ordalia_checker::{Checker, CheckerInfo};
use ordalia_generator::generators::{self, ClientGenerator};
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings};
use ordalia_history::{Event, EventType, Value};
use ordalia_judge::Stats;
use ordalia_node::{Body, ErrorCode};
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse};
use ordalia_vocabulary::kv::{KvRequest, KvResponse};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use crate::shared::keys::{key, keyed, rng};
use crate::shared::settings::{key_text, reads_value, with_general};

/// The checker of reads after a sync.
pub(crate) static CHECKERS: &[CheckerInfo] = &[CheckerInfo {
    name: "synced",
    about: "a read that follows a sync on the same node sees every write acknowledged before the sync",
    make: |_| Box::new(checker::Synced),
}];

/// The number of keys.
const KEYS: u64 = 4;

/// The percentages of writes and transfers; the others are a sync with a read.
const WRITES: u32 = 40;
const TRANSFERS: u32 = 1;

/// How often each key is read at the end.
const FINAL_READS: u64 = 2;

/// The `synced` workload.
pub struct Synced(pub WorkloadSettings);

/// Generates the operations of one thread.
struct Client {
    rng: ChaCha8Rng,
    thread: usize,
    /// The number of operations so far.
    done: u64,
}

fn sync() -> Op {
    Op { f: "sync", key: None, value: Value::Null }
}

/// Whether the last operation was a successful sync. A read follows it.
fn is_synced(last: &Event) -> bool {
    last.f == "sync" && last.kind == EventType::Ok
}

impl ClientGenerator for Client {
    fn next(&mut self, last: Option<&Event>) -> Option<Op> {
        self.done += 1;
        let number = self.rng.random_range(0..KEYS);
        let choice = self.rng.random_range(0..100);
        Some(match last {
            Some(last) if is_synced(last) => keyed("read", number),
            _ if choice < WRITES => {
                let value = json!(format!("{}.{}", self.thread, self.done));
                Op { f: "write", key: Some(key(number)), value }
            }
            _ if choice >= 100 - TRANSFERS => Op { f: "transfer", key: None, value: Value::Null },
            _ => sync(),
        })
    }
}

impl Workload for Synced {
    fn load_settings(&self) -> &'static [&'static str] {
        &[]
    }

    fn load(&self) -> Box<dyn Generator> {
        let settings = self.0;
        let client = move |thread| Client { rng: rng(settings.seed, thread), thread, done: 0 };
        settings.paced(generators::per_client(client))
    }

    /// Reads every key once more, each after a sync.
    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        let ops = (0..KEYS * FINAL_READS).flat_map(|number| [sync(), keyed("read", number % KEYS)]);
        Box::new(generators::on_threads(|thread| thread == 0, generators::ops(ops)))
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        let path = || format!("/s/{}", key_text(op));
        if op.f == "transfer" {
            return Body::new(&KvRequest::Transfer { to: None });
        }
        Body::new(&match op.f {
            "write" => CoordinationRequest::SimpleSet { path: path(), value: op.value.clone() },
            "sync" => CoordinationRequest::Sync {},
            _ => CoordinationRequest::Get { path: path(), watch: None, session: None },
        })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        use CoordinationResponse::{Got, SetDone, Synced};
        if op.f == "transfer" && reply.response() == Some(KvResponse::TransferOk) {
            return Completion::ok(Value::Null);
        }
        match (op.f, reply.response()) {
            ("write", Some(SetDone { stat })) => Completion::ok(stat.version.into()),
            ("sync", Some(Synced { zxid })) => Completion::ok(zxid.into()),
            ("read", Some(Got { value, stat })) => Completion::ok(vec![value, stat.version.into()].into()),
            // A key that was never written does not exist: its value is null.
            ("read", _) if reply.refusal() == Some(ErrorCode::KeyDoesNotExist) => Completion::ok(Value::Null),
            ("sync" | "read", _) => Completion::unread(op, reply),
            _ => Completion::without_response(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = Stats::default()
            .expecting(["write", "sync", "read"])
            .observing(&["write"], reads_value)
            .exempting(["transfer"]);
        with_general(vec![Box::new(checker::Synced)], stats)
    }
}
