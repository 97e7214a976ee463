//! Counters: each increment returns the new value, and none is lost or applied twice.

use ordalia_checker::{Availability, Checker, Recovery, Stats, models, properties};
use ordalia_generator::generators::{self, ClientGenerator};
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings};
use ordalia_history::{Event, Value};
use ordalia_node::Body;
use ordalia_vocabulary::recipes::{RecipeAnswer, RecipeRequest};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use crate::shared::keys::{Keys, key, rng};
use crate::shared::settings::{paced, request_key};

/// The percentage of reads.
const READS: u32 = 30;

/// The generators and checkers of the workload `counter`.
#[derive(Clone, Debug)]
pub struct Counter {
    settings: WorkloadSettings,
    keys: Keys,
}

impl Counter {
    /// Creates the workload with these settings.
    pub fn new(settings: &WorkloadSettings) -> Self {
        Self { settings: *settings, keys: Keys::shaped(4, 300, settings) }
    }
}

/// Generates the operations of one thread.
struct Client {
    rng: ChaCha8Rng,
    keys: Keys,
    /// The number of operations so far.
    done: u64,
}

impl ClientGenerator for Client {
    fn next(&mut self, _: Option<&Event>) -> Option<Op> {
        let number = self.keys.draw(self.done, &mut self.rng);
        let f = if self.rng.random_range(0..100) < READS { "read" } else { "increment" };
        self.done += 1;
        Some(Op { f, key: Some(key(number)), value: Value::Null })
    }
}

impl Workload for Counter {
    fn load(&self) -> Box<dyn Generator> {
        let (settings, keys) = (self.settings, self.keys.begin());
        let client = move |thread| Client { rng: rng(settings.seed, thread), keys: keys.clone(), done: 0 };
        paced(&settings, generators::per_client(client))
    }

    /// Reads every counter.
    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        let read = |number| Op { f: "read", key: Some(key(number)), value: Value::Null };
        Box::new(generators::ops(self.keys.used().map(read)))
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        let key = request_key(op);
        Body::of(&match op.f {
            "increment" => RecipeRequest::Add { key, delta: 1 },
            _ => RecipeRequest::Total { key },
        })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        match (op.f, reply.answer()) {
            ("increment", Some(RecipeAnswer::Added { value }))
            | ("read", Some(RecipeAnswer::TotalIs { value })) => Completion::ok(value.into()),
            ("read", _) => Completion::unread(op, reply),
            _ => Completion::unanswered(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![
            models::Counter::new(0).checker(),
            Box::new(properties::Counter { initial: 0 }),
            Box::new(
                Stats::default()
                    .expecting(["increment", "read"])
                    .observing(&["increment"], |one| one.f == "read" && one.output != 0),
            ),
            Box::new(Availability::default()),
            Box::new(Recovery::default()),
        ]
    }
}
