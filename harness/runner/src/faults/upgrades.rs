//! Clean restarts, upgrades and downgrades.

use std::time::{Duration, Instant};

use ordalia_nemesis::{Outcome, ShutdownMoment, Version};
use ordalia_node::NodeId;
use serde_json::json;
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};

use super::processes::{Processes, superseded, without_proof};
use super::supervised::shown;
use crate::RunError;
use crate::placement::{LaunchSpec, MachineRequest, MachineResponse};
use crate::target::{NodeEnvironment, TargetError};
use crate::world::{POLL_INTERVAL, World};

/// How long a node may take to shut down. Many systems can change their version only after a clean shutdown. This is
/// the default of Kubernetes; some servers drain their connections for 15 s.
const GRACE: Duration = Duration::from_secs(30);

/// How long a node gets no requests before it counts as idle.
const IDLE_TIME: Duration = Duration::from_millis(300);

/// How long to keep querying an unresponsive node for its version.
const PATIENCE: Duration = Duration::from_secs(3);

/// Checks that the new version exists, and is another one.
pub(super) async fn check(world: &World<'_>) -> Result<(), RunError> {
    let mut has_two_versions = false;
    for &node in &world.nodes {
        let old = launch(world, node, Version::Old);
        let new = launch(world, node, Version::New);
        if old == new {
            continue;
        }
        let ask = async |order| {
            world
                .placement
                .order(node, order)
                .await
                .map_err(RunError::system("cannot read one of the program versions"))
        };
        if ask(MachineRequest::Find(new.program.clone())).await? == MachineResponse::Done {
            return Err(RunError::Target(TargetError::Config(format!(
                "the new version {} does not exist; for a program that is not in PATH, specify a path \
                 such as ./server",
                new.program.display()
            ))));
        }
        // A copy under another name is no other version.
        has_two_versions = has_two_versions
            || old.args != new.args
            || old.env != new.env
            || ask(MachineRequest::Digest(old.program)).await?
                != ask(MachineRequest::Digest(new.program)).await?;
    }
    let why = "the upgrade fault requires two versions, but the old and new versions are the same program";
    if has_two_versions { Ok(()) } else { Err(RunError::Target(TargetError::Config(why.to_owned()))) }
}

fn launch(world: &World<'_>, node: NodeId, version: Version) -> LaunchSpec {
    world.target.launch_spec(&NodeEnvironment { version, ..world.place(node) })
}

/// Restarts one node at a time, also if a slow restart makes two faults overlap.
#[derive(Debug, Default)]
pub(super) struct Restarts(Mutex<()>);

impl Restarts {
    /// Stops and starts the nodes, one after the other.
    pub(super) async fn run(
        &self,
        processes: &Processes<'_>,
        fault: u64,
        nodes: &[NodeId],
        (to, when): (Option<Version>, Option<ShutdownMoment>),
    ) -> Outcome {
        // The wait is limited, so that the restarts of a slow system do not pile up.
        let limit = if to.is_some() { processes.world.info.timing.start } else { Duration::ZERO };
        let mut outcomes = Vec::new();
        for &node in nodes {
            let turn = timeout(limit, self.0.lock()).await;
            outcomes.push(match to {
                _ if turn.is_err() => superseded(node, "another node is being restarted"),
                _ if processes.world.holds.is_down(node) => superseded(node, "down because of another fault"),
                Some(version) if launch(processes.world, node, version) == processes.world.launch(node) => {
                    superseded(node, "has no other version to switch to")
                }
                Some(version) => change_version(processes, fault, node, version).await,
                None => match when {
                    Some(when) => restart_twice(processes, fault, node, when).await,
                    None => restart_cleanly(processes, fault, node).await,
                },
            });
        }
        Outcome::gather(outcomes)
    }
}

async fn restart_cleanly(processes: &Processes<'_>, fault: u64, node: NodeId) -> Outcome {
    let mut stopped = processes.stop(fault, node, GRACE).await;
    if stopped.evidence["forced"] == true {
        stopped.effective = None;
        stopped.error =
            Some(format!("{node} did not exit within {GRACE:?} of SIGTERM, and was killed instead"));
    }
    Outcome::gather(vec![stopped, processes.restart(fault, &[node]).await])
}

/// Restarts a node, and then shuts it down cleanly before it has received a request. Such a process has all its data from
/// recovery, and may fail to store it again.
async fn restart_twice(processes: &Processes<'_>, fault: u64, node: NodeId, when: ShutdownMoment) -> Outcome {
    let _paused = processes.world.pause_load();
    let first = match when {
        ShutdownMoment::Idle => {
            sleep(IDLE_TIME).await;
            restart_cleanly(processes, fault, node).await
        }
        ShutdownMoment::AfterRecovery => {
            let killed = without_proof(processes.kill(fault, &[node]).await);
            Outcome::gather(vec![killed, processes.restart(fault, &[node]).await])
        }
    };
    if first.error.is_some() || processes.world.holds.is_down(node) {
        return first;
    }
    Outcome::gather(vec![first, restart_cleanly(processes, fault, node).await])
}

async fn change_version(processes: &Processes<'_>, fault: u64, node: NodeId, version: Version) -> Outcome {
    let world = processes.world;
    let before = ask_version(processes.world, node).await;
    let stopped = without_proof(processes.stop(fault, node, GRACE).await);
    world.set_place(NodeEnvironment { version, ..world.place(node) });
    let started = processes.restart(fault, &[node]).await;
    let shown = match !world.holds.is_down(node) && world.is_ready(node).await.is_ok() {
        true => prove(world, node, version, before).await,
        false => Outcome::default(),
    };
    Outcome::gather(vec![stopped, started, shown])
}

/// The evidence of a node that is ready with another version. `before` is what it said of its version until then.
async fn prove(
    world: &World<'_>,
    node: NodeId,
    version: Version,
    before: Option<Result<String, TargetError>>,
) -> Outcome {
    if world.dies_soon(node).await {
        let log = world.log_tail(node).await.join("\n    ");
        world.doubt_new_version(node, &format!("{node} exited; the last lines of its log:\n    {log}"));
        return Outcome::default();
    }
    if version == Version::New && world.placement.pid(node).is_some() {
        world.trust_new_version();
    }
    let program = launch(world, node, version).program;
    match before.zip(ask_version(world, node).await) {
        None => shown(node, true, &json!({"version": version, "program": program})),
        Some((Ok(before), Ok(after))) if before == after => {
            Outcome::failed(&format!("{node} still reports version {after}"))
        }
        Some((Ok(before), Ok(after))) => {
            shown(node, true, &json!({"version": version, "from": before, "to": after}))
        }
        Some((Err(why), _) | (_, Err(why))) => {
            Outcome { error: Some(format!("cannot determine {node}'s version: {why}")), ..Outcome::default() }
        }
    }
}

/// What a node says of its version, if the target can ask. A node that is ready may still need a moment for that.
async fn ask_version(world: &World<'_>, node: NodeId) -> Option<Result<String, TargetError>> {
    let probes = world.target.probes()?;
    let begun = Instant::now();
    loop {
        match probes.version(node).await {
            Some(Err(_)) if begun.elapsed() < PATIENCE => sleep(POLL_INTERVAL * 5).await,
            answer => return answer,
        }
    }
}
