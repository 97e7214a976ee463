//! Disk faults: disks are slow, full or damaged.

use ordalia_nemesis::{AffectedNodes, DiskFault, EvidenceItem, Outcome, UnsupportedFaultError};
use ordalia_node::NodeId;

use crate::world::World;

impl World<'_> {
    pub(super) fn begin_disk_fault(&mut self, fault: u64, nodes: &[NodeId], what: DiskFault) -> Outcome {
        match what {
            DiskFault::Slow { delay_ms } => {
                for id in nodes {
                    self.nodes[id.index()].slow_ns.insert(fault, delay_ms.saturating_mul(1_000_000));
                }
                Outcome::default()
            }
            DiskFault::Restart { delay_ms } => {
                self.begin_disk_fault(fault, nodes, DiskFault::Slow { delay_ms });
                let hit: Vec<NodeId> = nodes.iter().copied().filter(|id| self.kill(*id, "killed")).collect();
                for id in &hit {
                    self.start(*id);
                }
                Outcome::on(&hit, AffectedNodes::Restarted)
            }
            DiskFault::Full | DiskFault::WriteError | DiskFault::SyncError => {
                for id in nodes {
                    self.nodes[id.index()].full_by.push(fault);
                }
                Outcome::default()
            }
            DiskFault::Flip => {
                let mut damage = |id: &NodeId| {
                    self.kill_and_keep_down(*id, fault);
                    self.nodes[id.index()].disk.damage()
                };
                let hit: Vec<NodeId> = nodes.iter().copied().filter(|id| damage(id)).collect();
                Outcome::on(&hit, AffectedNodes::Damaged)
            }
            DiskFault::Truncate
            | DiskFault::Wipe
            | DiskFault::Rollback
            | DiskFault::FailedWrite { .. }
            | DiskFault::FailedSync { .. }
            | DiskFault::BriefFull { .. }
            | DiskFault::ShortWrite => Outcome::failed(&UnsupportedFaultError::NoFiles),
        }
    }

    /// Ends a disk fault, and starts the nodes that it has ended. `slowed` is the number of writes that it has
    /// delayed.
    pub(super) fn end_disk_fault(
        &mut self,
        fault: u64,
        nodes: &[NodeId],
        what: DiskFault,
        slowed: u64,
    ) -> Outcome {
        match what {
            DiskFault::Slow { .. } | DiskFault::Restart { .. } => {
                for id in nodes {
                    self.nodes[id.index()].slow_ns.remove(&fault);
                }
                Outcome::observed(slowed > 0, EvidenceItem::SlowWrites { writes_slowed: slowed })
            }
            DiskFault::Full | DiskFault::WriteError | DiskFault::SyncError => {
                for id in nodes {
                    self.nodes[id.index()].full_by.retain(|by| *by != fault);
                }
                Outcome::on(&self.start_ended(fault, nodes), AffectedNodes::EndedOnAWrite)
            }
            DiskFault::Flip => self.end_kill(fault, nodes),
            DiskFault::Truncate
            | DiskFault::Wipe
            | DiskFault::Rollback
            | DiskFault::FailedWrite { .. }
            | DiskFault::FailedSync { .. }
            | DiskFault::BriefFull { .. }
            | DiskFault::ShortWrite => Outcome::default(),
        }
    }

    /// The number of delayed writes of these nodes so far.
    pub(super) fn slow_writes(&self, nodes: &[NodeId]) -> u64 {
        nodes.iter().map(|id| self.nodes[id.index()].slowed_writes).sum()
    }

    /// A write fails because the disk is full. The process ends, and stays down until the fault is over.
    pub(in crate::world) fn fail_full_disk(&mut self, id: NodeId) {
        let node = &mut self.nodes[id.index()];
        node.disk.crash_full(&mut self.disks);
        let faults = node.full_by.clone();
        node.killed_by.extend(faults);
        self.kill(id, "its disk is full");
    }
}
