//! How to test your own node: `cargo run --features cli -- run`, `sim --seeds 0..100`, `mutants`, `compare 'ids' 'ids --bug …'`.

use ordalia::Catalog;
use ordalia::checker::Checker;
use ordalia::checker::properties::UniqueIds;
use ordalia::generator::{
    Completion, Generator, Op, Reply, Workload, WorkloadInfo, WorkloadSettings, generators,
};
use ordalia::judge::Stats;
use ordalia::node::{Body, Value};
use own_node::ids::{Ids, Request, Response};

const INFO: WorkloadInfo = WorkloadInfo {
    name: "unique-ids",
    about: "no identifier is generated twice",
    requires: &["generate"],
    make: |settings| Box::new(Generate(*settings)),
    checkers: &[],
};

const GENERATE: Op = Op { f: "generate", key: None, value: Value::Null };

struct Generate(WorkloadSettings);

impl Workload for Generate {
    fn load(&self) -> Box<dyn Generator> {
        self.0.paced(generators::repeat(GENERATE))
    }
    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        Box::new(generators::once(GENERATE))
    }
    fn request(&self, _: &Op, _: u64) -> Body {
        Body::new(&Request::Generate)
    }
    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        match reply.response() {
            Some(Response::GenerateOk { id }) => Completion::ok(id.into()),
            None => Completion::without_response(op, reply),
        }
    }
    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(UniqueIds), Box::new(Stats::default().expecting(INFO.requires.iter().copied()))]
    }
}

fn main() -> std::process::ExitCode {
    ordalia_cli::main(Catalog::default().target::<Ids>().workload(INFO))
}
