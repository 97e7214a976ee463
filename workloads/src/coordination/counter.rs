//! Counters: each increment returns the new value, and none is lost or applied twice.

use ordalia_checker::{Checker, ClaimInfo};
use ordalia_generator::generators::ClientGenerator;
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings};
use ordalia_history::Event;
use ordalia_judge::Stats;
use ordalia_node::Body;
use ordalia_vocabulary::recipes::{RecipeRequest, RecipeResponse};

use crate::shared::claims;
use crate::shared::keys::{Keys, OperationSampler, keyed};
use crate::shared::settings::{request_key, with_general};

/// The percentage of reads.
const READS: u32 = 30;

/// The `counter` workload.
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
struct Client(OperationSampler);

impl ClientGenerator for Client {
    fn next(&mut self, _: Option<&Event>) -> Option<Op> {
        let (number, choice) = self.0.operation();
        Some(keyed(if choice < READS { "read" } else { "increment" }, number))
    }
}

impl Workload for Counter {
    fn load(&self) -> Box<dyn Generator> {
        self.settings.paced(self.keys.begin().clients(self.settings.seed, Client))
    }

    fn final_reads(&self, _: u64) -> Vec<Op> {
        self.keys.final_reads("read")
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        let key = request_key(op);
        Body::new(&match op.f {
            "increment" => RecipeRequest::Add { key, delta: 1 },
            _ => RecipeRequest::Total { key },
        })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        match (op.f, reply.response()) {
            ("increment", Some(RecipeResponse::Added { value }))
            | ("read", Some(RecipeResponse::TotalIs { value })) => Completion::ok(value.into()),
            ("read", _) => Completion::unread(op, reply),
            _ => Completion::without_response(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = Stats::default()
            .expecting(["increment", "read"])
            .observing(&["increment"], |operation| operation.f == "read" && operation.output != 0);
        with_general(claims::default_checkers(self.claims()), stats)
    }

    fn claims(&self) -> Vec<ClaimInfo> {
        claims::counters()
    }
}
