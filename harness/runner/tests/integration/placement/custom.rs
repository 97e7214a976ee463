//! Tests that `Placement` can be implemented outside the crate, and that the launch specs it receives include the
//! runner's modifications.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{fs, io};

use ordalia_nemesis::{Kill, Schedule, Targets, TimedFault};
use ordalia_node::NodeId;
use ordalia_node::byzantine::ORDER_VARIABLE;
use ordalia_runner::placement::{
    Exit, LaunchSpec, LocalPlacement, PauseEvidence, Pipes, Placement, PlacementError, StartEvidence,
    StopEvidence,
};
use ordalia_runner::target::{
    BoxedFuture, Client, NodeEnvironment, NodeReport, Ports, Target, TargetError, TargetInfo,
};
use ordalia_runner::{NoopObserver, run_test};
use tokio::sync::watch;

use crate::placement::support::script;
use crate::restarts::{IdleWorkload, SlowTarget, settings};

const NODE: NodeId = NodeId::new(1);

type Calls = Arc<Mutex<Vec<String>>>;

/// Imitates a remote machine and records its calls. Each launch spec is round-tripped through JSON and wrapped in a
/// script that writes to the log.
struct RemotePlacement(LocalPlacement, Calls);

impl RemotePlacement {
    fn called(&self, call: &str) -> &LocalPlacement {
        self.1.lock().unwrap().push(call.to_owned());
        &self.0
    }
}

impl Placement for RemotePlacement {
    fn reserve_address(&mut self, node: NodeId, ports: Ports, nodes: usize) -> io::Result<SocketAddr> {
        self.called("address");
        self.0.reserve_address(node, ports, nodes)
    }

    fn start<'a>(
        &'a self,
        node: NodeId,
        spec: &'a LaunchSpec,
    ) -> BoxedFuture<'a, Result<(StartEvidence, Option<Pipes>), PlacementError>> {
        let mut sent: LaunchSpec = serde_json::from_str(&serde_json::to_string(spec).unwrap()).unwrap();
        assert_eq!(sent, *spec);
        let supervisor = format!("echo \"supervises $0 with ${ORDER_VARIABLE}\"; exec \"$0\" \"$@\"");
        sent.wrap("/bin/sh", ["-c".to_owned(), supervisor]);
        Box::pin(async move { self.called("start").start(node, &sent).await })
    }

    fn exec(
        &self,
        node: NodeId,
        command: LaunchSpec,
    ) -> BoxedFuture<'_, Result<(Exit, String), PlacementError>> {
        self.called("exec").exec(node, command)
    }

    fn kill(&self, node: NodeId) -> BoxedFuture<'_, Result<StopEvidence, PlacementError>> {
        self.called("kill").kill(node)
    }

    fn pause(&self, node: NodeId) -> BoxedFuture<'_, Result<PauseEvidence, PlacementError>> {
        self.called("pause").pause(node)
    }

    fn resume(&self, node: NodeId) -> BoxedFuture<'_, Result<PauseEvidence, PlacementError>> {
        self.called("resume").resume(node)
    }

    fn stop(&self, node: NodeId, grace: Duration) -> BoxedFuture<'_, Result<StopEvidence, PlacementError>> {
        self.called("stop").stop(node, grace)
    }

    fn stop_all(&self, grace: Duration) -> BoxedFuture<'_, Result<Vec<StopEvidence>, PlacementError>> {
        self.called("stop").stop_all(grace)
    }

    fn pid(&self, node: NodeId) -> Option<i32> {
        self.0.pid(node)
    }

    fn try_exit(&self, node: NodeId) -> Option<Exit> {
        self.0.try_exit(node)
    }

    fn has_running_listener(&self, node: NodeId, address: SocketAddr) -> BoxedFuture<'_, bool> {
        self.0.has_running_listener(node, address)
    }

    /// Pretends that fetched files are stored with a `.fetched` extension.
    fn fetch<'a>(&'a self, _: NodeId, file: &'a Path) -> BoxedFuture<'a, io::Result<PathBuf>> {
        Box::pin(async { Ok(file.with_extension("fetched")) })
    }
}

struct RemoteTarget(SlowTarget, Calls);

impl Target for RemoteTarget {
    fn info(&self) -> TargetInfo {
        self.0.info()
    }

    fn launch_spec(&self, environment: &NodeEnvironment) -> LaunchSpec {
        self.0.launch_spec(environment)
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

    fn placement(&self) -> Result<Box<dyn Placement>, PlacementError> {
        Ok(Box::new(RemotePlacement(LocalPlacement::new()?, Arc::clone(&self.1))))
    }
}

#[tokio::test]
async fn run_uses_the_custom_placement_with_modified_launch_specs() {
    let results = tempfile::tempdir().unwrap();
    let kill = TimedFault::new(50, 50, Kill { targets: Targets::Nodes(vec![NODE]) });
    let settings = settings(results.path(), Schedule::new(1, None, vec![kill]));
    let target = RemoteTarget(SlowTarget { directory: results.path().to_owned() }, Calls::default());
    let (_sender, interrupt) = watch::channel(false);
    let run = run_test(&target, &IdleWorkload, &settings, &NoopObserver, interrupt).await.unwrap().directory;

    assert_eq!(*target.1.lock().unwrap(), ["address", "start", "kill", "start", "resume", "stop"]);
    let log = fs::read_to_string(run.node(NODE).path().join("log")).unwrap();
    let supervised = format!("supervises /bin/sh with {}", run.node(NODE).path().display());
    assert_eq!(log.matches(&supervised).count(), 2, "each start has both amendments: {log}");
}

#[tokio::test]
async fn exec_returns_stdout_and_logs_stderr() {
    let root = tempfile::tempdir().unwrap();
    let placement: &dyn Placement = &RemotePlacement(LocalPlacement::new().unwrap(), Calls::default());
    let command = script(root.path(), NODE, "cat; echo out; echo error >&2; exit 3");
    let (exit, output) = placement.exec(NODE, command.clone()).await.unwrap();
    assert_eq!((exit.code, output.as_str()), (Some(3), "out\n"));
    assert_eq!(placement.pid(NODE), None, "a command is not the node");

    fs::rename(&command.log_file, command.log_file.with_extension("fetched")).unwrap();
    assert_eq!(placement.log_tail(NODE, &command.log_file).await, ["error"]);
}
