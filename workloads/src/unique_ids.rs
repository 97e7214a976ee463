//! `unique-ids`, as defined by Maelstrom: no identifier is generated twice.

use ordalia_checker::{Checker, properties};
use ordalia_generator::{Completion, Generator, Op, Reply, Workload, WorkloadSettings, generators};
use ordalia_history::Value;
use ordalia_node::Body;
use serde_json::json;

use crate::shared::settings::{lenient_stats, with_general};

const GENERATE: Op = Op { f: "generate", key: None, value: Value::Null };

/// The `unique-ids` workload.
pub struct UniqueIds(pub WorkloadSettings);

impl Workload for UniqueIds {
    fn load_settings(&self) -> &'static [&'static str] {
        &[]
    }

    fn load(&self) -> Box<dyn Generator> {
        self.0.paced(generators::repeat(GENERATE))
    }

    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        Box::new(generators::each_thread(|_| generators::once(GENERATE)))
    }

    fn request(&self, op: &Op, _: u64) -> Body {
        Body::new(&json!({"type": op.f}))
    }

    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        let response = reply.response::<Value>().filter(|response| response["type"] == "generate_ok");
        response
            .and_then(|response| response.get("id").cloned())
            .map_or_else(|| Completion::without_response(op, reply), Completion::ok)
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let stats = lenient_stats().expecting(["generate"]);
        with_general(vec![Box::new(properties::UniqueIds)], stats)
    }
}
