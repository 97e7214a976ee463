//! `lookup`: clients insert new keys into a distributed hash table and look up existing ones.
//!
//! Each response contains the key's owner and the number of hops taken to reach it. Once the table has had
//! time to repair itself, every key is looked up again.

mod minimal_movement;
mod no_lost_key;

use ordalia_checker::{Checker, CheckerInfo};
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings, generators};
use ordalia_judge::Stats;
use ordalia_node::Body;
use ordalia_vocabulary::lookup::{LookupRequest, LookupResponse, REPAIR_MS};
use rand::RngExt;
use serde_json::json;

use crate::shared::keys::{key, keyed, rng};
use crate::shared::settings::{request_key, with_general};

/// The types of request that a target must support.
pub(crate) const REQUIRES: &[&str] = LookupRequest::TYPES;
/// Operations per second, unless a rate is given. It is low because keys are never removed.
const DEFAULT_RATE: f64 = 100.0;
/// One in this many operations is an insert.
const INSERT_EVERY: u64 = 5;
/// The number of keys that each node looks up at the end.
const KEYS_PER_NODE: u64 = 4;
const REPAIR_NS: u64 = REPAIR_MS * 1_000_000;

/// The checkers of this workload.
pub(crate) static CHECKERS: &[CheckerInfo] = &[
    CheckerInfo {
        name: "no-lost-key",
        about: "a lookup returns the value of any inserted key, except while the table is being repaired",
        make: |_| Box::new(no_lost_key::NoLostKey),
    },
    CheckerInfo {
        name: "minimal-movement",
        about: "a key moves only when its old owner leaves or its new owner joins",
        make: |_| Box::new(minimal_movement::MinimalMovement),
    },
];

/// The `lookup` workload.
pub struct Lookup(pub WorkloadSettings);

impl Workload for Lookup {
    fn load_settings(&self) -> &'static [&'static str] {
        &[]
    }

    fn default_rate(&self) -> Option<f64> {
        Some(DEFAULT_RATE)
    }

    fn load(&self) -> Box<dyn Generator> {
        let mut rng = rng(self.0.seed, 0);
        let op = move |number: u64| match (number / INSERT_EVERY, number % INSERT_EVERY) {
            (new, 0) => Op { f: "insert", key: Some(key(new)), value: new.into() },
            (newest, _) => keyed("lookup", rng.random_range(0..=newest)),
        };
        self.0.paced(generators::ops((0..).map(op)))
    }

    fn final_phase(&self, invoked: u64) -> Box<dyn Generator> {
        let lookups =
            generators::ops((0..invoked.div_ceil(INSERT_EVERY)).map(|number| keyed("lookup", number)));
        Box::new(generators::then(generators::sleep(REPAIR_NS + 1), lookups))
    }

    /// Every lookup is served by the owner of its key, so a few keys are enough to show that a node reaches the owners.
    fn final_reads(&self, invoked: u64) -> Vec<Op> {
        (0..invoked.div_ceil(INSERT_EVERY).min(KEYS_PER_NODE)).map(|number| keyed("lookup", number)).collect()
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        let key = request_key(op);
        Body::new(&match op.f {
            "insert" => LookupRequest::Insert { key, value: op.value.clone() },
            _ => LookupRequest::Lookup { key },
        })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        match reply.response() {
            Some(LookupResponse { owner, hops, value }) => {
                Completion::ok(json!({ "value": value, "owner": owner, "hops": hops }))
            }
            None if op.f == "lookup" => Completion::unread(op, reply),
            None => Completion::without_response(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = Stats { min_responses: 3, ..Stats::default() }
            .expecting(REQUIRES.iter().copied())
            .observing(&["insert"], |operation| {
                operation.f == "lookup" && !operation.output["value"].is_null()
            });
        with_general(
            vec![Box::new(no_lost_key::NoLostKey), Box::new(minimal_movement::MinimalMovement)],
            stats,
        )
    }
}
