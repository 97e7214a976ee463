//! Queues. By default, elements must be dequeued in the order in which they were enqueued, each once, and none may be left
//! at the end. Weaker claims allow any order, and repeated deliveries.

#[cfg(test)]
mod tests;
mod undelivered;

use std::sync::{Mutex, MutexGuard, PoisonError};

use ordalia_checker::{Checker, ClaimInfo};
use ordalia_generator::generators::{self, ClientGenerator};
use ordalia_generator::{Completion, Generator, Op, Reply, Thread, Workload, WorkloadSettings};
use ordalia_history::{Event, EventType, OpError, Value};
use ordalia_judge::Stats;
use ordalia_node::{Body, ErrorCode, Refusal};
use ordalia_vocabulary::recipes::{RecipeAnswer, RecipeRequest};
use undelivered::Undelivered;

use crate::shared::claims;
use crate::shared::keys::{Draws, Keys, key, keyed};
use crate::shared::settings::{request_key, with_general};

/// The percentage of enqueues. It is below 50, so that queues stay short and are sometimes empty.
const ENQUEUES: u32 = 48;

/// The error of a dequeue from an empty queue. The checkers use it as an observation.
const EMPTY: &str = "empty";

/// The error of a node that does not know the request.
const NOT_SUPPORTED: &str = "not-supported";

/// The generators and checkers of the workload `queue`.
pub struct Queue {
    settings: WorkloadSettings,
    keys: Keys,
    undelivered: Mutex<Undelivered>,
}

impl Queue {
    /// Creates the workload with these settings.
    pub fn new(settings: &WorkloadSettings) -> Self {
        // About half of the operations are enqueues.
        let operations = settings.shape.max_writes_per_key.map_or(100, |writes| 2 * writes);
        Self {
            settings: *settings,
            keys: Keys::shaped(4, operations, settings),
            undelivered: Mutex::default(),
        }
    }

    fn undelivered(&self) -> MutexGuard<'_, Undelivered> {
        self.undelivered.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Drains the queues with these keys, each by one thread.
    fn drain(&self, keys: Vec<Value>) -> Box<dyn Generator> {
        let threads = self.settings.threads.max(1);
        let drain = move |thread: Thread| {
            let own_keys: Vec<Value> = keys.iter().skip(thread).step_by(threads).cloned().collect();
            Drain { left: own_keys.into_iter(), current: None }
        };
        Box::new(generators::per_client(drain))
    }
}

/// Generates the operations of one thread.
struct Client(Draws);

impl ClientGenerator for Client {
    fn next(&mut self, _: Option<&Event>) -> Option<Op> {
        let (number, choice) = self.0.operation();
        if choice >= ENQUEUES {
            return Some(keyed("dequeue", number));
        }
        let value = self.0.fresh();
        Some(Op { f: "enqueue", key: Some(key(number)), value })
    }
}

/// Drains the queues of one thread: each is dequeued until it is empty.
struct Drain {
    left: std::vec::IntoIter<Value>,
    current: Option<Value>,
}

impl ClientGenerator for Drain {
    fn next(&mut self, last: Option<&Event>) -> Option<Op> {
        // A node that has no queues refuses at once and for ever, so asking again would only fill the history.
        let ends_queue = |error: &OpError| error.kind == EMPTY || error.kind == NOT_SUPPORTED;
        let is_done = last
            .is_some_and(|last| last.kind == EventType::Fail && last.error.as_ref().is_some_and(ends_queue));
        if self.current.is_none() || is_done {
            self.current = self.left.next();
        }
        let key = self.current.clone()?;
        Some(Op { f: "dequeue", key: Some(key), value: Value::Null })
    }
}

impl Workload for Queue {
    fn load(&self) -> Box<dyn Generator> {
        *self.undelivered() = Undelivered::default();
        self.settings.paced(self.keys.begin().clients(self.settings.seed, Client))
    }

    /// Drains all queues.
    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        self.drain(self.keys.used().map(key).collect())
    }

    /// Drains the queues again that still owe a value.
    fn follow_up(&self) -> Option<Box<dyn Generator>> {
        let keys: Vec<Value> = self.undelivered().overdue_queues().into_iter().map(Value::from).collect();
        if keys.is_empty() { None } else { Some(self.drain(keys)) }
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        let key = request_key(op);
        Body::new(&match op.f {
            "enqueue" => RecipeRequest::Enqueue { key, value: op.value.clone() },
            _ => RecipeRequest::Dequeue { key },
        })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        let completion = match (op.f, reply.answer(), reply) {
            ("enqueue", Some(RecipeAnswer::Enqueued), _) => Completion::ok(op.value.clone()),
            ("dequeue", Some(RecipeAnswer::Dequeued { value }), _) => Completion::ok(value),
            ("dequeue", _, Reply::Refused(Refusal { code: ErrorCode::KeyDoesNotExist, text })) => {
                Completion::fail(Value::Null, OpError::with_text(EMPTY, text))
            }
            (.., reply) => Completion::unanswered(op, reply),
        };
        self.undelivered().note(op, &completion);
        completion
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = Stats::default()
            .expecting(["enqueue", "dequeue"])
            .observing(&["enqueue"], |operation| operation.f == "dequeue");
        with_general(claims::default_checkers(self.claims()), stats)
    }

    fn claims(&self) -> Vec<ClaimInfo> {
        claims::queues()
    }
}
