//! Tests how the load treats client programs whose requests all fail.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ordalia_generator::{Completion, Generator, Op, Reply, Workload, generators};
use ordalia_history::OpError;
use ordalia_history::verdict::Checker;
use ordalia_nemesis::Schedule;
use ordalia_node::{Body, NodeId};
use ordalia_runner::placement::LaunchSpec;
use ordalia_runner::target::{
    BoxedFuture, Client, ClientKind, NodeEnvironment, NodeReport, ProtocolMonitor, Target, TargetError,
    TargetInfo,
};
use ordalia_runner::{NoopObserver, run_test};
use tokio::sync::watch;

use crate::restarts::{SlowTarget, settings};

/// The types of the requests that were sent, and `stop` wherever stuck programs were stopped.
#[derive(Clone, Default)]
struct Calls(Arc<Mutex<Vec<String>>>);

impl Client for Calls {
    fn call<'a>(&'a mut self, request: &'a Body, _: Duration) -> BoxedFuture<'a, Reply> {
        self.0.lock().unwrap().push(request.kind().to_owned());
        Box::pin(async { Reply::NotSent(OpError::with_text("refused", "not the leader")) })
    }

    fn stop_if_stuck(&mut self) -> BoxedFuture<'_, ()> {
        self.0.lock().unwrap().push("stop".to_owned());
        Box::pin(async {})
    }
}

struct WithPrograms(SlowTarget, Calls);

impl ProtocolMonitor for WithPrograms {
    fn client_kind(&self, _: NodeId) -> ClientKind {
        ClientKind::Program { stderr: self.0.directory.join("stderr") }
    }
}

impl Target for WithPrograms {
    fn info(&self) -> TargetInfo {
        self.0.info()
    }
    fn launch_spec(&self, environment: &NodeEnvironment) -> LaunchSpec {
        self.0.launch_spec(environment)
    }
    fn status(
        &self,
        address: SocketAddr,
        limit: Duration,
    ) -> BoxedFuture<'_, Result<NodeReport, TargetError>> {
        self.0.status(address, limit)
    }
    fn client(&self, _: NodeId, _: SocketAddr, _: &str) -> Box<dyn Client> {
        Box::new(self.1.clone())
    }
    fn inspector(&self) -> &dyn ProtocolMonitor {
        self
    }
}

const WRITES: usize = 1_000;

/// Writes as fast as it can, and reads in the final phase.
struct Writes;

impl Workload for Writes {
    fn load(&self) -> Box<dyn Generator> {
        Box::new(generators::ops(vec![Op { f: "write", key: None, value: 0.into() }; WRITES]))
    }
    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        Box::new(generators::ops([Op { f: "read", key: None, value: 0.into() }]))
    }
    fn request(&self, op: &Op, _: u64) -> Body {
        Body::new(&serde_json::json!({"type": op.f}))
    }
    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        Completion::without_response(op, reply)
    }
    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        Vec::new()
    }
}

#[tokio::test]
async fn a_refusing_node_gets_few_requests_and_stuck_programs_stop_before_the_final_phase() {
    let results = tempfile::tempdir().unwrap();
    let mut settings = settings(results.path(), Schedule::new(1, None, Vec::new()));
    settings.plan.liveness = Some(Duration::from_millis(100));
    let target = WithPrograms(SlowTarget { directory: results.path().to_owned() }, Calls::default());
    let (_sender, interrupt) = watch::channel(false);
    run_test(&target, &Writes, &settings, &NoopObserver, interrupt).await.unwrap();

    let calls = target.1.0.lock().unwrap();
    let position = |kind| calls.iter().position(|call| call == kind).unwrap();
    assert!(position("stop") < position("read"));
    // Pauses that grow by a twentieth each time allow about 300 requests between a microsecond and the time limit.
    assert!(position("read") < WRITES / 2, "{} requests", position("read"));
}
