//! `detection`: clients repeatedly query their node's failure detector for the nodes that it trusts.
//!
//! The checkers compare the responses with the injected faults, which serve as ground truth. They rely on
//! client observations, so their time resolution is the interval between consecutive responses from a node.

mod accuracy;
mod completeness;
mod quality;
mod queries;

use ordalia_checker::{Checker, CheckerInfo};
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings, generators};
use ordalia_history::Value;
use ordalia_judge::Stats;
use ordalia_node::{Body, Key};
use ordalia_vocabulary::detection::{FailureDetectorRequest, FailureDetectorResponse, NODES};
use serde_json::json;

use crate::shared::settings::with_general;

/// The types of request that a target must support.
pub(crate) const REQUIRES: &[&str] = FailureDetectorRequest::TYPES;
/// The only operation.
const QUERY: &str = "trusted";
/// The default rate, in operations per second. It is low because each response lists all nodes.
const DEFAULT_RATE: f64 = 200.0;
/// The number of final queries of each thread, one a second. Larger clusters get more time to correct their mistakes.
const FINAL_QUERIES: (u64, u64) = (7, 20);

/// The checkers of this workload.
pub(crate) static CHECKERS: &[CheckerInfo] = &[
    CheckerInfo {
        name: "completeness",
        about: "every failure detector suspects a crashed node within its advertised detection time",
        make: |_| Box::new(completeness::Completeness),
    },
    CheckerInfo {
        name: "accuracy",
        about: "no failure detector suspects a live node unless a recent fault justifies the suspicion",
        make: |_| Box::new(accuracy::Accuracy),
    },
];

/// The `detection` workload.
pub struct Detection(pub WorkloadSettings);

fn queries() -> impl Generator {
    generators::repeat(Op { f: QUERY, key: None, value: Value::Null })
}

impl Workload for Detection {
    fn load_settings(&self) -> &'static [&'static str] {
        &[]
    }

    fn default_rate(&self) -> Option<f64> {
        Some(DEFAULT_RATE)
    }

    fn load(&self) -> Box<dyn Generator> {
        self.0.paced(queries())
    }

    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        let count = (u64::from(self.0.nodes) / 2 + 5).clamp(FINAL_QUERIES.0, FINAL_QUERIES.1);
        Box::new(generators::each_thread(move |_| {
            generators::limit(count, generators::delay(1_000_000_000, queries()))
        }))
    }

    fn request(&self, _: &Op, _: u64) -> Body {
        Body::new(&FailureDetectorRequest::Members { key: Key::new(NODES) })
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        match reply.response() {
            Some(FailureDetectorResponse { nodes, within_ms, is_perfect }) => {
                Completion::ok(json!({ "nodes": nodes, "within_ms": within_ms, "is_perfect": is_perfect }))
            }
            None => Completion::unread(op, reply),
        }
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = Stats::default().expecting([QUERY]);
        with_general(vec![Box::new(accuracy::Accuracy), Box::new(completeness::Completeness)], stats)
    }
}
