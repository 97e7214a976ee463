//! Tests killing a node while it is starting. The nodes are shell scripts that start slowly.

use std::collections::BTreeMap;
use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use ordalia_generator::{Completion, Generator, Op, Reply, Workload, generators};
use ordalia_history::OpError;
use ordalia_history::verdict::Checker;
use ordalia_nemesis::{FaultKind, Kill, Schedule, Targets, TimedFault};
use ordalia_node::{Body, NodeId, Status};
use ordalia_runner::placement::LaunchSpec;
use ordalia_runner::target::{
    BoxedFuture, Client, NodeEnvironment, NodeReport, Target, TargetError, TargetInfo,
};
use ordalia_runner::{NoopObserver, TestSettings, run_test};
use ordalia_store::plan::{Concurrency, Rate, TestPlan};
use ordalia_store::record::{FaultRecord, TargetSettings, read_json_lines};
use tokio::sync::watch;

/// A target whose nodes become ready half a second after they start.
pub struct SlowTarget {
    pub directory: PathBuf,
}

impl SlowTarget {
    fn file(&self, address: SocketAddr) -> PathBuf {
        self.directory.join(address.port().to_string())
    }
}

impl Target for SlowTarget {
    fn info(&self) -> TargetInfo {
        let settings = TargetSettings { name: "slow".to_owned(), ..TargetSettings::default() };
        TargetInfo { settings, faults: vec![FaultKind::Kill], ..TargetInfo::default() }
    }

    fn launch_spec(&self, environment: &NodeEnvironment) -> LaunchSpec {
        let file = self.file(environment.listen).display().to_string();
        let script = format!("sleep 0.5; echo $$ > '{file}'; exec sleep 60");
        LaunchSpec {
            program: PathBuf::from("/bin/sh"),
            args: vec!["-c".to_owned(), script],
            env: BTreeMap::new(),
            working_directory: None,
            data_directory: environment.data.clone(),
            files: BTreeMap::new(),
            log_file: environment.log.clone(),
            ..LaunchSpec::default()
        }
    }

    fn status(&self, address: SocketAddr, _: Duration) -> BoxedFuture<'_, Result<NodeReport, TargetError>> {
        let text = fs::read_to_string(self.file(address)).unwrap_or_default();
        let pid = text
            .trim()
            .parse::<u32>()
            .map_err(|_| TargetError::Unavailable("it has not come up yet".to_owned()));
        let report = pid.map(|pid| NodeReport { pid: Some(pid), fsyncs: None, status: Status::default() });
        Box::pin(async move { report })
    }

    fn client(&self, _: NodeId, _: SocketAddr, _: &str) -> Box<dyn Client> {
        Box::new(RefusingClient)
    }
}

struct RefusingClient;

impl Client for RefusingClient {
    fn call<'a>(&'a mut self, _: &'a Body, _: Duration) -> BoxedFuture<'a, Reply> {
        Box::pin(async { Reply::NotSent(OpError::with_text("refused", "nobody answers")) })
    }
}

/// A workload with almost no operations, which only waits for the faults.
pub struct IdleWorkload;

impl Workload for IdleWorkload {
    fn load(&self) -> Box<dyn Generator> {
        let read = Op { f: "read", key: None, value: 0.into() };
        Box::new(generators::delay(2_000_000_000, generators::ops([read.clone(), read])))
    }
    fn final_phase(&self, _: u64) -> Box<dyn Generator> {
        Box::new(generators::ops([]))
    }
    fn request(&self, _: &Op, _: u64) -> Body {
        Body::new(&serde_json::json!({"type": "read"}))
    }
    fn complete(&self, op: &Op, _: &Body, reply: Reply) -> Completion {
        Completion::without_response(op, reply)
    }
    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        Vec::new()
    }
}

pub fn settings(results: &Path, schedule: Schedule) -> TestSettings {
    let plan = TestPlan {
        concurrency: Some(Concurrency::Total(1)),
        rate: Some(Rate(None)),
        time_limit: Some(Duration::from_millis(1500)),
        direct: true,
        seeds: 1.into(),
        ..TestPlan::default()
    };
    TestSettings {
        plan,
        schedule,
        results: results.to_owned(),
        command: "test".to_owned(),
        allows_hazards: false,
        has_sampled_kinds: false,
        lacks_failover: false,
        unsent_requests: Vec::new(),
        is_calibration: false,
        min_liveness: None,
        cluster: None,
    }
}

#[tokio::test]
async fn killing_a_node_during_its_restart_succeeds() {
    let results = tempfile::tempdir().unwrap();
    let kill = |at_ms, for_ms| {
        let targets = Targets::Nodes(vec![NodeId::new(1)]);
        TimedFault::new(at_ms, for_ms, Kill { targets })
    };
    let settings = settings(results.path(), Schedule::new(1, None, vec![kill(50, 50), kill(250, 400)]));
    let target = SlowTarget { directory: results.path().to_owned() };
    let (_sender, interrupt) = watch::channel(false);
    let directory =
        run_test(&target, &IdleWorkload, &settings, &NoopObserver, interrupt).await.unwrap().directory;
    let records: Vec<FaultRecord> = read_json_lines(&directory.faults(), "what a fault did").unwrap();
    assert_eq!(records.len(), 8, "{records:?}");
    assert!(records.iter().all(|record| record.error.is_none()), "{records:?}");
}
