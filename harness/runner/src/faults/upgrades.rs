//! Clean restarts, upgrades and downgrades.

use std::time::{Duration, Instant};

use ordalia_nemesis::{EvidenceItem, Outcome, ShutdownMoment, Version};
use ordalia_node::NodeId;
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};

use super::processes::{Processes, superseded, without_proof};
use crate::RunError;
use crate::placement::{LaunchSpec, MachineRequest, MachineResponse};
use crate::target::{NodeEnvironment, TargetError};
use crate::world::{POLL_INTERVAL, World};

/// How long a node may take to shut down. Many systems can only change versions after a clean shutdown. The value is
/// the Kubernetes default; some servers take 15 s to drain their connections.
const GRACE: Duration = Duration::from_secs(30);

/// How long a node must go without requests to be considered idle.
const IDLE_TIME: Duration = Duration::from_millis(300);

/// How long to keep querying an unresponsive node for its version.
const VERSION_TIMEOUT: Duration = Duration::from_secs(3);

/// Checks that the new version exists and differs from the old one.
pub(super) async fn check(world: &World<'_>) -> Result<(), RunError> {
    let mut has_two_versions = false;
    for &node in &world.nodes {
        let old = launch(world, node, Version::Old);
        let new = launch(world, node, Version::New);
        if old == new {
            continue;
        }
        let ask = async |request| {
            world
                .placement
                .send_request(node, request)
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
        // Compare contents, because a renamed copy is not a different version.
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
    world.target.launch_spec(&NodeEnvironment { version, ..world.environment(node) })
}

/// Serializes restarts, even if a slow restart causes two faults to overlap.
#[derive(Debug, Default)]
pub(super) struct Restarts(Mutex<()>);

impl Restarts {
    /// Restarts the nodes one at a time.
    pub(super) async fn run(
        &self,
        processes: &Processes<'_>,
        fault: u64,
        nodes: &[NodeId],
        (to, when): (Option<Version>, Option<ShutdownMoment>),
    ) -> Outcome {
        // Limit the wait for another node's restart, so that restarts do not pile up on a slow system.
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
    if matches!(stopped.evidence.items(), [EvidenceItem::Stop(stop)] if stop.forced) {
        stopped.effective = None;
        stopped.error = Some(format!(
            "{node} did not exit within {GRACE:?} of its stop signal, and was killed instead; if SIGTERM does not \
             shut it down, set `stop_signal`"
        ));
    }
    Outcome::gather(vec![stopped, processes.restart(fault, &[node]).await])
}

/// Restarts a node, then restarts it again cleanly before it receives any request. This tests whether a process that
/// has only recovered its data, and written nothing new, still preserves that data when it shuts down.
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
    let before = query_version(processes.world, node).await;
    let stopped = without_proof(processes.stop(fault, node, GRACE).await);
    world.set_environment(NodeEnvironment { version, ..world.environment(node) });
    let started = processes.restart(fault, &[node]).await;
    let shown = match !world.holds.is_down(node) && world.is_ready(node).await.is_ok() {
        true => prove(world, node, version, before).await,
        false => Outcome::default(),
    };
    Outcome::gather(vec![stopped, started, shown])
}

/// Verifies that a restarted node is running `version`. `before` is the version that it reported before the restart.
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
    let program = launch(world, node, version).program.display().to_string();
    match before.zip(query_version(world, node).await) {
        None => Outcome::observed(true, EvidenceItem::ProgramChange { node, version, program }),
        Some((Ok(before), Ok(after))) if before == after => {
            Outcome::failed(&format!("{node} still reports version {after}"))
        }
        Some((Ok(before), Ok(after))) => {
            Outcome::observed(true, EvidenceItem::VersionChange { node, version, from: before, to: after })
        }
        Some((Err(why), _) | (_, Err(why))) => {
            Outcome { error: Some(format!("cannot determine {node}'s version: {why}")), ..Outcome::default() }
        }
    }
}

/// Queries a node's version, if the target supports that. Retries briefly, because the query may fail just after the
/// node becomes ready.
async fn query_version(world: &World<'_>, node: NodeId) -> Option<Result<String, TargetError>> {
    let probes = world.target.probes()?;
    let begun = Instant::now();
    loop {
        match probes.version(node).await {
            Some(Err(_)) if begun.elapsed() < VERSION_TIMEOUT => sleep(POLL_INTERVAL * 5).await,
            response => return response,
        }
    }
}
