//! A system whose nodes send no messages when idle and never respond to clients.

use std::net::SocketAddr;
use std::time::Duration;

use ordalia_generator::Workload;
use ordalia_history::verdict::Budget;
use ordalia_judge::judge_directory;
use ordalia_nemesis::Schedule;
use ordalia_node::{
    Body, Effects, Env, Input, Node, NodeConfig, NodeId, NodeInfo, RecoveredState, StartError, Status,
    Topology,
};
use ordalia_runner::placement::LaunchSpec;
use ordalia_runner::target::{
    BoxedFuture, Client, NodeEnvironment, NodeReport, Target, TargetError, TargetInfo, Wiring,
};
use ordalia_runner::{BuiltInTarget, TestSettings};
use ordalia_store::record::{RunInfo, TargetSettings, read_json};

use super::{Writes, run, settings};

/// A node that stays up but ignores all requests.
#[derive(Debug)]
pub struct MuteNode;

impl Node for MuteNode {
    type Message = u8;
    type Record = u64;
    type Timer = u8;
    type Request = Body;
    type Reply = Body;

    const INFO: NodeInfo =
        NodeInfo { name: "mute", about: "answers nobody", supports: &["write"], options: &[], bugs: &[] };

    fn start(
        _: &NodeConfig,
        _: RecoveredState<u64>,
        _: &mut Env,
        _: &mut Effects<Self>,
    ) -> Result<Self, StartError> {
        Ok(Self)
    }

    fn step(&mut self, _: Input<Self>, _: &mut Env, _: &mut Effects<Self>) {}

    fn status(&self) -> Status {
        Status::default()
    }
}

/// A target whose nodes do not know their peers, so they never send messages to them.
struct PeerlessTarget(BuiltInTarget);

impl Target for PeerlessTarget {
    fn info(&self) -> TargetInfo {
        TargetInfo { wiring: Wiring::default(), ..self.0.info() }
    }

    fn launch_spec(&self, environment: &NodeEnvironment) -> LaunchSpec {
        self.0.launch_spec(&NodeEnvironment { peers: [].into(), ..environment.clone() })
    }

    fn status(
        &self,
        address: SocketAddr,
        timeout: Duration,
    ) -> BoxedFuture<'_, Result<NodeReport, TargetError>> {
        self.0.status(address, timeout)
    }

    fn client(&self, node: NodeId, address: SocketAddr, name: &str) -> Box<dyn Client> {
        self.0.client(node, address, name)
    }
}

/// Checks that idle links are not reported as broken after the heal, and that the liveness checker detects the missing
/// responses even with a short client timeout.
pub fn unresponsive_cluster_is_detected() {
    let results = tempfile::tempdir().unwrap();
    let target = PeerlessTarget(BuiltInTarget {
        own_transport: None,
        new_executable: None,
        hosts: Vec::new(),
        test_function: None,
        backing: None,
        executable: std::env::current_exe().unwrap(),
        info: MuteNode::INFO,
        topology: Topology::new::<MuteNode>(),
        settings: TargetSettings { name: "mute".to_owned(), ..TargetSettings::default() },
    });
    let mut settings = TestSettings { schedule: Schedule::empty(3), ..settings(results.path()) };
    settings.plan.client_timeout = Some(Duration::from_millis(200));
    settings.plan.liveness = Some(Duration::from_secs(2));
    let workload = Writes { last: 4 };
    let directory = run(&target, &workload, &settings);
    let info: RunInfo = read_json(&directory.run_json(), "settings").unwrap();
    let heal = info.heal.unwrap();
    assert!(heal.problems.is_empty() && heal.network_problems.is_empty(), "{heal:?}");
    let verdict = judge_directory(&directory, &workload.checkers().into(), &Budget::default()).unwrap();
    assert_eq!(verdict.checkers["liveness"].kinds(), ["no-response"], "{verdict:?}");
}
