//! Faults injected by a node's supervisor: power loss, disk faults, thread stalls and clock skew.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use ordalia_history::FaultEffect;
use ordalia_nemesis::{Fault, Outcome, Schedule, UnsyncedDataLoss};
use ordalia_node::NodeId;
use ordalia_supervisor::{DataLossMode, InterceptOptions, PowerLossReport, SyscallFault};
use tokio::time::sleep;

use super::evidence;
use super::processes::{Processes, superseded};
use crate::TestSettings;
use crate::placement::{MachineRequest, MachineResponse};
use crate::target::{DataFaultPolicy, Target};
use crate::world::{POLL_INTERVAL, World};

/// How long to wait between blocking a node's first sync and cutting its power. Real disks can stall like this too. A
/// node that responds before its sync returns then almost always loses an acknowledged write, rather than only by
/// chance.
const STALL_BEFORE_CUT: Duration = Duration::from_millis(50);

/// How long to wait for the first sync to block before a power loss.
const SYNC_TIMEOUT: Duration = Duration::from_millis(200);

/// How long to wait for a node to extend a file before cutting its power. Databases extend their files in large,
/// infrequent steps, so a randomly timed power loss would rarely follow one.
const GROWTH_TIMEOUT: Duration = Duration::from_secs(3);

/// A sync delay long enough that the sync is still blocked when the node is killed.
const INDEFINITE: Duration = Duration::from_hours(1);

impl TestSettings {
    /// Returns what the nodes' supervisors must intercept for the faults of this test.
    pub fn needed_interception(&self, target: &dyn Target) -> InterceptOptions {
        intercept_options(&self.schedule, &target.info().data, target.probes().is_some())
    }
}

/// Returns the system calls to intercept for a schedule's faults. Built-in nodes inject clock skew and crashes themselves.
pub(super) fn intercept_options(
    schedule: &Schedule,
    data: &DataFaultPolicy,
    is_external: bool,
) -> InterceptOptions {
    let faults = || schedule.faults.iter().map(|timed| &timed.fault);
    let has = |effect| faults().any(|fault| fault.effects().contains(&effect));
    InterceptOptions {
        files: has(FaultEffect::LosesUnsyncedData) || has(FaultEffect::DisturbsDisk),
        directories: faults().any(|fault| match fault {
            Fault::PowerLoss(loss) => loses_names(loss.directories, data),
            Fault::Crash(crash) => crash.loses.is_some() && loses_names(None, data),
            _ => false,
        }),
        steps: is_external && has(FaultEffect::InterruptsStep),
        clock: is_external && has(FaultEffect::MovesClock),
        stalls: has(FaultEffect::StallsThreads),
    }
}

/// Returns whether a power loss also discards unsynced directory entries. The fault's `directories` setting, if
/// present, overrides the target's policy.
pub(super) fn loses_names(directories: Option<bool>, data: &DataFaultPolicy) -> bool {
    directories.unwrap_or(!data.keeps_names)
}

/// Returns whether any scheduled power loss keeps unsynced directory entries only because of the target's policy.
pub(crate) fn keeps_names(schedule: &Schedule, data: &DataFaultPolicy) -> bool {
    let uses_default = |fault: &Fault| matches!(fault, Fault::PowerLoss(loss) if loss.directories.is_none());
    data.keeps_names && schedule.faults.iter().any(|timed| uses_default(&timed.fault))
}

/// Sends a request to a node's machine. An error is converted into a failed fault outcome.
pub(super) async fn send_request(
    world: &World<'_>,
    node: NodeId,
    request: MachineRequest,
) -> Result<MachineResponse, Outcome> {
    world
        .placement
        .send_request(node, request)
        .await
        .map_err(|error| Outcome::failed(&format!("{node}: {error}")))
}

/// Sends a request to each node's machine concurrently, and discards the responses.
pub(super) async fn send_to_all(
    world: &World<'_>,
    nodes: &[NodeId],
    request_for: impl Fn(NodeId) -> MachineRequest,
) -> Result<(), Outcome> {
    let responses = join_all(nodes.iter().map(|node| send_request(world, *node, request_for(*node)))).await;
    responses.into_iter().try_for_each(|response| response.map(drop))
}

/// Returns the nodes that have confirmed a fault by creating `file`.
pub(super) async fn confirmed(
    world: &World<'_>,
    nodes: &[NodeId],
    file: impl Fn(NodeId) -> PathBuf,
) -> Vec<NodeId> {
    let responses =
        join_all(nodes.iter().map(|node| send_request(world, *node, MachineRequest::Exists(file(*node)))))
            .await;
    let has = nodes
        .iter()
        .zip(responses)
        .filter(|(_, response)| matches!(response, Ok(MachineResponse::Holds(true))));
    has.map(|(node, _)| *node).collect()
}

/// Starts injecting a system call fault into the nodes.
pub(super) async fn begin(
    world: &World<'_>,
    fault: u64,
    nodes: &[NodeId],
    disturbance: SyscallFault,
) -> Outcome {
    send_to_all(world, nodes, |_| MachineRequest::Disturb(fault, disturbance)).await.err().unwrap_or_default()
}

/// Starts stalling the nodes' threads, for at most `longest` at a time.
pub(super) async fn begin_stalls(
    world: &World<'_>,
    fault: u64,
    nodes: &[NodeId],
    longest: Duration,
) -> Outcome {
    let stalls = |node| SyscallFault::Stalls { longest, seed: world.seed_of(fault, node) };
    send_to_all(world, nodes, |node| MachineRequest::Disturb(fault, stalls(node)))
        .await
        .err()
        .unwrap_or_default()
}

/// Returns the nodes on which the fault has affected at least one system call so far.
pub(super) async fn hit(world: &World<'_>, fault: u64, nodes: &[NodeId]) -> Vec<NodeId> {
    let responses =
        join_all(nodes.iter().map(|node| send_request(world, *node, MachineRequest::Observe(fault)))).await;
    let is_hit = |response: &Result<MachineResponse, Outcome>| matches!(response, Ok(MachineResponse::Effect(effect)) if effect.calls > 0);
    nodes.iter().zip(responses).filter(|(_, response)| is_hit(response)).map(|(node, _)| *node).collect()
}

/// Ends a system call fault. It took effect on a node if at least one call was exposed to it.
pub(super) async fn end(world: &World<'_>, fault: u64, nodes: &[NodeId]) -> Vec<Outcome> {
    let end = async |node: NodeId| match send_request(world, node, MachineRequest::End(fault)).await {
        Ok(MachineResponse::Effect(effect)) => {
            Outcome::observed(effect.is_effective(), evidence::syscalls(node, &effect, None))
        }
        other => other.err().unwrap_or_default(),
    };
    join_all(nodes.iter().map(|node| end(*node))).await
}

/// Briefly stalls the nodes' syncs, then cuts their power. [`Processes::restart`] ends the fault.
pub(super) async fn cut_power(
    processes: &Processes<'_>,
    fault: u64,
    nodes: &[NodeId],
    (loses, directories): (UnsyncedDataLoss, bool),
) -> Outcome {
    let world = processes.world;
    if loses == UnsyncedDataLoss::Growth && world.is_external() {
        // The outcome can be ignored: the next request replaces this one, and would fail in the same way.
        begin(world, fault, nodes, SyscallFault::HeldGrowth).await;
        wait_for_hit(world, fault, nodes, GROWTH_TIMEOUT).await;
    }
    let begun = begin(world, fault, nodes, SyscallFault::SlowSyncs(INDEFINITE)).await;
    // Do not wait for built-in nodes. They send nothing during a sync, so they cannot acknowledge a write early, and
    // their recorded events should end when the fault starts.
    if world.is_external() {
        wait_for_hit(world, fault, nodes, SYNC_TIMEOUT).await;
        sleep(STALL_BEFORE_CUT).await;
    }
    let cut = cut_power_now(processes, fault, nodes, (loses, directories)).await;
    let failures = end(world, fault, nodes).await.into_iter().filter(|ended| ended.effective == Some(false));
    Outcome::gather([begun, cut].into_iter().chain(failures).collect())
}

/// Kills the nodes, then discards their unsynced data.
pub(super) async fn cut_power_now(
    processes: &Processes<'_>,
    fault: u64,
    nodes: &[NodeId],
    (loses, directories): (UnsyncedDataLoss, bool),
) -> Outcome {
    let world = processes.world;
    let killed = kill_silently(processes, fault, nodes).await;
    let losses = join_all(nodes.iter().map(|node| lose(world, fault, *node, (loses, directories)))).await;
    let losses =
        Outcome::gather(losses.into_iter().map(|loss| loss.unwrap_or_else(|failure| failure)).collect());
    let has_written = losses.effective.is_some();
    let outcome = Outcome::gather(vec![killed, losses]);
    if has_written {
        return outcome;
    }
    let why = "no writes to the data directory were observed after startup, so this fault was equivalent to \
         a kill; does the node store its data in {data}?";
    Outcome { effective: outcome.effective.filter(|is| !is), error: Some(why.to_owned()), ..outcome }
}

/// Kills nodes without closing their connections, because a machine without power sends no FIN.
pub(super) async fn kill_silently(processes: &Processes<'_>, fault: u64, nodes: &[NodeId]) -> Outcome {
    let network = &processes.world.network;
    let muted = network.mute(fault, nodes).await;
    let killed = processes.kill(fault, nodes).await;
    match muted.and(network.forget_connections(fault, nodes).await) {
        Ok(()) => killed,
        Err(error) => Outcome::failed(&format!("cannot leave the connections half-open: {error}")),
    }
}

/// Waits up to `limit` for the fault to affect a system call on any of the nodes.
async fn wait_for_hit(world: &World<'_>, fault: u64, nodes: &[NodeId], limit: Duration) {
    let begun = Instant::now();
    while hit(world, fault, nodes).await.is_empty() && begun.elapsed() < limit {
        sleep(POLL_INTERVAL).await;
    }
}

/// Discards the unsynced data of a node that is down.
pub(super) async fn lose(
    world: &World<'_>,
    fault: u64,
    node: NodeId,
    (loses, directories): (UnsyncedDataLoss, bool),
) -> Result<Outcome, Outcome> {
    if world.placement.pid(node).is_some() {
        return Ok(superseded(node, "its kill did not complete"));
    }
    let loss = match loses {
        UnsyncedDataLoss::Everything => DataLossMode::Everything,
        UnsyncedDataLoss::Suffix => DataLossMode::Suffix,
        UnsyncedDataLoss::Torn => DataLossMode::Torn,
        UnsyncedDataLoss::Blocks => DataLossMode::Blocks,
        UnsyncedDataLoss::Growth => DataLossMode::Growth,
    };
    let seed = world.seed_of(fault, node);
    let MachineResponse::Lost(lost) =
        send_request(world, node, MachineRequest::LosePower { loss, directories, seed }).await?
    else {
        return Ok(Outcome::default());
    };
    let outcome = Outcome::observed(lost.writes_seen > 0, evidence::data_loss(node, lost.clone()));
    Ok(match shortcoming(node, &lost) {
        Some(why) => Outcome { effective: Some(false), error: Some(why), ..outcome },
        None => outcome,
    })
}

/// Returns an explanation if a simulated power loss may have failed to discard some unsynced data. Surviving such a
/// power loss does not show that the node syncs correctly.
fn shortcoming(node: NodeId, lost: &PowerLossReport) -> Option<String> {
    if let Some(why) = &lost.unseen {
        return Some(format!(
            "a system call by {node} could not be inspected and was treated as a sync: {why}; only \
             root can monitor a process that is not dumpable"
        ));
    }
    let mut sentences = Vec::new();
    for (path, why) in &lost.unfollowed {
        sentences.push(format!("{path} on {node} kept its unsynced data because {why}"));
    }
    (!sentences.is_empty()).then(|| sentences.join("; "))
}
