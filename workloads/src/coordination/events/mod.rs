//! Watches on nodes that are deleted and recreated: every change must be reported exactly once and in order.
//!
//! Each client opens a session, watches and modifies the active nodes, and polls for events. It occasionally
//! closes its session and opens a new one.
//!
//! Sessions also set one-shot watches. On a node that the session already watches persistently, they must not
//! disturb the persistent watch; on any other node, they must fire.

mod checker;
mod one_shot;

use std::collections::BTreeSet;

use ordalia_checker::{Checker, CheckerInfo};
use ordalia_generator::generators::{self, ClientGenerator};
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings};
use ordalia_history::{Event, EventType, Value};
use ordalia_judge::Stats;
use ordalia_node::{Body, ErrorCode};
use ordalia_vocabulary::coordination::{CoordinationRequest, CoordinationResponse, CreateMode, WatchMode};
use serde_json::json;

use crate::shared::keys::{Keys, OperationSampler};
use crate::shared::settings::{SESSION_TIMEOUT_MS, has_elements, key_text, with_general};

/// The checker of watches on nodes that are created again.
pub(crate) static CHECKERS: &[CheckerInfo] = &[CheckerInfo {
    name: "events",
    about: "a watch reports every change to a node exactly once and in order, even if the node is recreated",
    make: |_| Box::new(checker::Events),
}];

/// The operation that sets a one-shot watch. `watch` sets a persistent one.
const WATCH_ONCE: &str = "watch_once";

/// For how many operations a client keeps its session.
const SESSION_OPERATIONS: u64 = 80;

/// How many operations each client invokes at the end, on average.
const FINAL_OPERATIONS: u64 = 40;

/// How long a request waits for an event. It is shorter than any client timeout.
const WAIT_MS: u64 = 50;

/// The `events` workload.
pub struct Events {
    settings: WorkloadSettings,
    keys: Keys,
}

impl Events {
    /// Creates the workload with these settings.
    pub fn new(settings: &WorkloadSettings) -> Self {
        Self { settings: *settings, keys: Keys::new(3, 300, settings) }
    }

    fn clients(&self, keys: Keys) -> impl Generator + use<> {
        keys.clients(self.settings.seed, |draws| Client { draws, session: None })
    }
}

/// Generates the operations of one thread.
struct Client {
    draws: OperationSampler,
    session: Option<Session>,
}

/// The session of a client.
struct Session {
    number: u64,
    /// The number of the last event received.
    seen: u64,
    /// The nodes on which the session has set a persistent watch.
    watched: BTreeSet<String>,
    /// The nodes on which the session has set a one-shot watch.
    watched_once: BTreeSet<String>,
    /// For how many more operations the session is used.
    left: u64,
}

impl Session {
    fn new(number: u64) -> Self {
        let (watched, watched_once) = Default::default();
        Self { number, seen: 0, watched, watched_once, left: SESSION_OPERATIONS }
    }

    /// Remembers the result of a successful operation.
    fn observe(&mut self, last: &Event) {
        let path = last.key.as_ref().and_then(Value::as_str).map(str::to_owned);
        match &*last.f {
            "watch" => self.watched.extend(path),
            WATCH_ONCE => self.watched_once.extend(path),
            "poll" => {
                let newest = last.value.as_array().and_then(|events| events.last()?.get("number")?.as_u64());
                self.seen = newest.unwrap_or(self.seen);
            }
            _ => {}
        }
    }
}

impl Client {
    fn observe(&mut self, last: &Event) {
        let is_ok = last.kind == EventType::Ok;
        let has_ended =
            last.error.as_ref().is_some_and(|error| error.kind == ErrorCode::SessionExpired.name());
        if last.f == "open" && is_ok {
            self.session = last.value.as_u64().map(Session::new);
        } else if last.f == "close" || has_ended {
            self.session = None;
        } else if is_ok && let Some(session) = &mut self.session {
            session.observe(last);
        }
    }
}

impl ClientGenerator for Client {
    fn next(&mut self, last: Option<&Event>) -> Option<Op> {
        if let Some(last) = last {
            self.observe(last);
        }
        let (number, choice) = self.draws.operation();
        let path = format!("/e-k{number}");
        let Some(session) = &mut self.session else {
            return Some(Op { f: "open", key: None, value: Value::Null });
        };
        session.left = session.left.saturating_sub(1);
        let value = self.draws.fresh();
        let is_persistent = session.watched.contains(&path);
        let is_new = !is_persistent && !session.watched_once.contains(&path);
        let (f, value) = match choice {
            _ if session.left == 0 => ("close", json!([session.number])),
            _ if is_new => (if choice < 70 { "watch" } else { WATCH_ONCE }, json!([session.number])),
            0..35 => ("poll", json!([session.number, session.seen])),
            35..40 if !is_persistent => ("watch", json!([session.number])),
            35..45 => (WATCH_ONCE, json!([session.number])),
            45..63 => ("create", value),
            63..77 => ("write", value),
            77..90 => ("remove", Value::Null),
            90..97 => ("next", Value::Null),
            _ => ("unwatch", json!([session.number])),
        };
        let is_keyed = !matches!(f, "poll" | "close");
        Some(Op { f, key: is_keyed.then(|| path.into()), value })
    }
}

impl Workload for Events {
    fn load_settings(&self) -> &'static [&'static str] {
        &[]
    }

    fn load(&self) -> Box<dyn Generator> {
        self.settings.paced(self.clients(self.keys.begin()))
    }

    /// Runs the operations of the load with new sessions, so that some events are certainly checked.
    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        let operations = FINAL_OPERATIONS * self.settings.threads as u64;
        Box::new(generators::limit(operations, self.clients(self.keys.clone())))
    }

    /// Processes with odd numbers get their events with heartbeats, and the others wait for them.
    fn request(&self, op: &Op, process: u64) -> Body {
        use CoordinationRequest as Ask;
        let path = key_text(op);
        let number = |at: usize| op.value.get(at).and_then(Value::as_u64).unwrap_or_default();
        Body::new(&match op.f {
            "open" => Ask::OpenSession { timeout_ms: SESSION_TIMEOUT_MS },
            "close" => Ask::CloseSession { session: number(0) },
            "watch" => Ask::Exists { path, watch: Some(WatchMode::Persistent), session: Some(number(0)) },
            WATCH_ONCE => Ask::Exists { path, watch: Some(WatchMode::Once), session: Some(number(0)) },
            "unwatch" => Ask::Unwatch { session: number(0), path },
            "poll" if process % 2 == 1 => Ask::Heartbeat { session: number(0), seen: number(1) },
            "poll" => Ask::Events { session: number(0), after: number(1), wait_ms: WAIT_MS },
            "create" => {
                let value = op.value.clone();
                let mode = CreateMode::Persistent;
                Ask::Create { path, value, mode, session: None, seq: None }
            }
            "write" => Ask::Set { path, value: op.value.clone(), version: None, session: None, seq: None },
            "remove" => Ask::Remove { path, version: None, session: None, seq: None },
            _ => Ask::SimpleWatch { path, wait_ms: Some(WAIT_MS) },
        })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        use CoordinationResponse::{
            Alive, Created, Existence, Removed, SessionClosed, SessionOpened, SetDone, Unwatched,
        };
        match (op.f, reply.response()) {
            ("open", Some(SessionOpened { session })) => Completion::ok(session.into()),
            ("watch" | WATCH_ONCE, Some(Existence { stat })) => {
                Completion::ok(json!(stat.map(|stat| stat.version)))
            }
            ("poll" | "next", Some(Alive { events })) => Completion::ok(json!(events)),
            ("poll" | "next", _) => Completion::unread(op, reply),
            ("create", Some(Created { stat, .. })) => Completion::ok(json!([stat.version, stat.created])),
            ("write", Some(SetDone { stat })) => Completion::ok(json!([stat.version, stat.modified])),
            ("remove", Some(Removed)) | ("unwatch", Some(Unwatched)) | ("close", Some(SessionClosed)) => {
                Completion::ok(op.value.clone())
            }
            _ => Completion::without_response(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = Stats::default()
            .expecting(["poll", "create", "write", "remove"])
            .observing(&["create", "write", "remove"], |operation| {
                operation.f == "poll" && has_elements(&operation.output)
            });
        with_general(
            vec![Box::new(checker::Events)],
            stats.exempting(["open", "close", "watch", WATCH_ONCE, "unwatch", "next"]),
        )
    }
}
