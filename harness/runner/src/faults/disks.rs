//! Disk faults: slow or failing system calls while a node is running, and file corruption while it is down.
//!
//! # Corruption is undone when a node detects it
//! A node is right to refuse corrupt data, but the run needs that node to show that the cluster recovers.
//! Only the corruption itself is undone, because restoring an older copy of the files would discard the
//! node's later writes.
//!
//! # After a transient error, a node is restarted unless it has clearly recovered
//! After an I/O error, a node may legitimately stop writing, even if it still serves requests by forwarding them. An
//! unnecessary restart is harmless, whereas a node left in that state would later be blamed for not recovering.

use std::path::PathBuf;
use std::time::Duration;

use futures_util::future::join_all;
use ordalia_nemesis::{DamageSite, DiskFault, EvidenceItem, Outcome};
use ordalia_node::NodeId;
use ordalia_supervisor::{Damage, DataLossMode, SinceError, SyscallFault, TransientError};

use super::evidence;
use super::processes::{Processes, superseded, without_proof};
use super::supervised::{self, send_request, send_to_all};
use crate::placement::{MachineRequest, MachineResponse};
use crate::world::World;

/// How long a short-write fault lasts.
const SHORT_WRITES: Duration = Duration::from_millis(250);

/// How many times a node must sync new data after an error to count as recovered. Fewer syncs may just be cleanup.
const SYNCS_AFTER_RECOVERY: u64 = 5;

/// Returns whether a node has served clients within the given period before now.
type HasServed<'a> = &'a dyn Fn(NodeId, Duration) -> bool;

pub(super) async fn begin(
    processes: &Processes<'_>,
    fault: u64,
    nodes: &[NodeId],
    what: DiskFault,
) -> Outcome {
    let world = processes.world;
    if !matches!(what, DiskFault::Slow { .. } | DiskFault::Restart { .. }) {
        world.holds.excuse(fault, nodes);
    }
    let disturb = |disturbance| supervised::begin(world, fault, nodes, disturbance);
    let slow = |delay_ms| disturb(SyscallFault::SlowSyncs(Duration::from_millis(delay_ms)));
    let transient = |error| disturb(SyscallFault::Transient(error));
    match what {
        DiskFault::Slow { delay_ms } => slow(delay_ms).await,
        DiskFault::Restart { delay_ms } => Outcome::gather(vec![
            slow(delay_ms).await,
            without_proof(processes.kill(fault, nodes).await),
            processes.restart(fault, nodes).await,
        ]),
        DiskFault::Full => disturb(SyscallFault::FullDisk).await,
        DiskFault::WriteError => disturb(SyscallFault::FailingWrites).await,
        DiskFault::SyncError => disturb(SyscallFault::FailingSyncs).await,
        DiskFault::FailedWrite { skip } => transient(TransientError::FailedWrite { skip }).await,
        DiskFault::FailedSync { skip } => transient(TransientError::FailedSync { skip }).await,
        DiskFault::BriefFull { full_ms } => {
            transient(TransientError::BriefFull(Duration::from_millis(full_ms))).await
        }
        DiskFault::ShortWrite => transient(TransientError::ShortWrites(SHORT_WRITES)).await,
        DiskFault::Flip | DiskFault::Truncate | DiskFault::Wipe => {
            damage(processes, fault, nodes, what).await
        }
        DiskFault::Rollback => keep_copies(processes, fault, nodes).await,
    }
}

pub(super) async fn end(
    processes: &Processes<'_>,
    fault: u64,
    nodes: &[NodeId],
    what: DiskFault,
    has_served: HasServed<'_>,
) -> Outcome {
    let world = processes.world;
    match what {
        DiskFault::Slow { .. } | DiskFault::Restart { .. } => {
            Outcome::gather(supervised::end(world, fault, nodes).await)
        }
        DiskFault::Full | DiskFault::WriteError | DiskFault::SyncError => {
            end_errors(processes, fault, nodes).await
        }
        DiskFault::FailedWrite { .. }
        | DiskFault::FailedSync { .. }
        | DiskFault::BriefFull { .. }
        | DiskFault::ShortWrite => {
            let ends = nodes.iter().map(|node| end_transient(processes, fault, *node, has_served));
            Outcome::gather(join_all(ends).await)
        }
        DiskFault::Flip | DiskFault::Truncate | DiskFault::Wipe => {
            start_damaged(processes, fault, nodes).await
        }
        DiskFault::Rollback => Outcome::gather(vec![
            damage(processes, fault, nodes, what).await,
            start_damaged(processes, fault, nodes).await,
        ]),
    }
}

/// Ends a persistent disk error and restarts the affected nodes, which may legitimately have exited or stopped serving.
/// They are killed before the disk recovers, so that a later sync cannot save the data that a failed sync lost.
async fn end_errors(processes: &Processes<'_>, fault: u64, nodes: &[NodeId]) -> Outcome {
    let world = processes.world;
    let killed = supervised::hit(world, fault, nodes).await;
    let mut outcomes = vec![Outcome { error: None, ..without_proof(processes.kill(fault, &killed).await) }];
    for node in killed.into_iter().filter(|node| world.placement.pid(*node).is_none()) {
        let lose =
            MachineRequest::LosePower { loss: DataLossMode::OfFailedSyncs, directories: false, seed: 0 };
        outcomes.push(match send_request(world, node, lose).await {
            Ok(MachineResponse::Lost(lost)) => Outcome::observed(false, evidence::data_loss(node, lost)),
            other => other.err().unwrap_or_default(),
        });
    }
    let hit = supervised::hit(world, fault, nodes).await;
    outcomes.extend(supervised::end(world, fault, nodes).await);
    outcomes.push(processes.restart_now(fault, &hit).await);
    Outcome::gather(outcomes)
}

/// Ends a transient error, and restarts the node unless it has clearly recovered.
async fn end_transient(
    processes: &Processes<'_>,
    fault: u64,
    node: NodeId,
    has_served: HasServed<'_>,
) -> Outcome {
    let world = processes.world;
    let effect = match send_request(world, node, MachineRequest::End(fault)).await {
        Ok(MachineResponse::Effect(effect)) => effect,
        other => return other.err().unwrap_or_default(),
    };
    let Some(SinceError { elapsed_ms, syncs }) = effect.since_error else {
        return Outcome::observed(effect.is_effective(), evidence::syscalls(node, &effect, None));
    };
    let has_recovered = world.placement.pid(node).is_some()
        && syncs >= SYNCS_AFTER_RECOVERY
        && has_served(node, Duration::from_millis(elapsed_ms));

    let outcome = Outcome::observed(true, evidence::syscalls(node, &effect, Some(!has_recovered)));
    if has_recovered {
        world.allow_late_exit(node);
        return outcome;
    }
    Outcome::gather(vec![outcome, processes.restart_now(fault, &[node]).await])
}

/// Returns the directory for a copy of a node's data.
fn copy(world: &World<'_>, node: NodeId, fault: u64, purpose: &str) -> PathBuf {
    world.directories[&node].join(format!("data-{purpose}-{fault}"))
}

/// Restarts the nodes and copies their data while they are down, so that the copy is crash-consistent.
async fn keep_copies(processes: &Processes<'_>, fault: u64, nodes: &[NodeId]) -> Outcome {
    let world = processes.world;
    let killed = processes.kill(fault, nodes).await;
    let copied =
        send_to_all(world, nodes, |node| MachineRequest::Copy(copy(world, node, fault, "older"))).await;
    let failures = copied.err().into_iter();
    Outcome::gather(failures.chain([without_proof(killed), processes.restart(fault, nodes).await]).collect())
}

/// Kills the nodes and corrupts their data.
async fn damage(processes: &Processes<'_>, fault: u64, nodes: &[NodeId], what: DiskFault) -> Outcome {
    let killed = processes.kill(fault, nodes).await;
    let damages = join_all(nodes.iter().map(|node| damage_one(processes.world, fault, *node, what))).await;
    let damages = damages.into_iter().map(|damage| damage.unwrap_or_else(|failure| failure));
    Outcome::gather(damages.chain([without_proof(killed)]).collect())
}

async fn damage_one(
    world: &World<'_>,
    fault: u64,
    node: NodeId,
    what: DiskFault,
) -> Result<Outcome, Outcome> {
    if world.placement.pid(node).is_some() {
        return Ok(superseded(node, "its kill did not complete"));
    }
    let files = world.info.data.damaged_files.clone();
    let spared = world.launches[&node].files.keys();
    let spared = spared.map(PathBuf::from).collect();
    let damage = match what {
        DiskFault::Truncate => Damage::Truncate { files, spared },
        DiskFault::Rollback => Damage::Rollback { older: copy(world, node, fault, "older") },
        DiskFault::Wipe => Damage::Wipe { spared },
        _ => Damage::Flip { files, spared },
    };
    let backup = copy(world, node, fault, "before");
    let seed = world.seed_of(fault, node);
    let MachineResponse::Damaged { file, offset } =
        send_request(world, node, MachineRequest::Damage { damage, backup, seed }).await?
    else {
        let why = match what {
            DiskFault::Rollback => {
                format!("none of {node}'s files changed; does it store its data in {{data}}?")
            }
            _ => format!("{node} has no data file that is eligible for corruption; see `files` in [disk]"),
        };
        return Ok(Outcome { error: Some(why), ..Outcome::default() });
    };
    world.damages.add(node);
    Ok(Outcome::observed(true, EvidenceItem::Damage { node, damaged: DamageSite { file, offset } }))
}

/// Starts nodes whose data has been corrupted. If a node refuses to run, which is legitimate, undoes the corruption and
/// starts it again.
async fn start_damaged(processes: &Processes<'_>, fault: u64, nodes: &[NodeId]) -> Outcome {
    let world = processes.world;
    let start = async |node: NodeId| {
        let started = processes.restart(fault, &[node]).await;
        if !world.damages.has(node) || !refuses(world, node, &started).await {
            return started;
        }
        let killed = processes.kill(fault, &[node]).await;
        let repaired = match world.damages.repair(world.placement.as_ref(), node).await {
            Ok(repaired) => {
                Outcome::observed(false, EvidenceItem::DamageDetected { node, refused: true, repaired })
            }
            Err(error) => Outcome::failed(&format!("{node}: {error}")),
        };
        let started = processes.restart(fault, &[node]).await;
        if refuses(world, node, &started).await {
            world.damages.keep(node);
        }
        Outcome::gather(vec![Outcome { error: None, ..without_proof(killed) }, repaired, started])
    };
    Outcome::gather(join_all(nodes.iter().map(|node| start(*node))).await)
}

/// Returns whether a node that was just started hangs or exits shortly afterwards.
async fn refuses(world: &World<'_>, node: NodeId, started: &Outcome) -> bool {
    started.error.is_some() && world.placement.pid(node).is_some() || world.dies_soon(node).await
}
