//! Disks are slow, full or damaged.
//!
//! A slow disk blocks a node in the middle of a step. After an error it may end, but it must not answer as if the write had
//! succeeded. On damaged data it may refuse to run, but it must not serve wrong data.

use ordalia_history::FaultEffect;
use ordalia_node::{Hazard, NodeId};
use serde::{Deserialize, Serialize};

use crate::check::MAX_DELAY_MS;
use crate::definition::{Definition, KindInfo, ParameterError, Variant, weighted};
use crate::label::targets_label;
use crate::{Injection, Roles, Targets};

/// Injects a fault into disks. The end repairs them, but not the damage to their data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Disk {
    /// The nodes whose disks are affected.
    pub targets: Targets,
    /// What happens to the disks.
    pub fault: DiskFault,
}

/// The ways in which a disk can fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum DiskFault {
    /// Every write takes longer to become durable.
    Slow {
        /// Milliseconds added to each write.
        delay_ms: u64,
    },
    /// The process is killed and started again at once, and then every write takes longer to become durable.
    Restart {
        /// Milliseconds added to each write.
        delay_ms: u64,
    },
    /// Writes fail with `ENOSPC`. A node whose write has failed is restarted when the fault ends.
    Full,
    /// The same with `EIO`.
    WriteError,
    /// The same for syncs. The data of such a sync is lost at that restart.
    SyncError,
    /// The process is killed, and a stored bit is flipped. When the fault ends, the process is started. In the simulator it
    /// refuses to run, and stays down. A real process that refuses is started again with its data repaired.
    Flip,
    /// The same with a file that loses its end.
    Truncate,
    /// The same with a data directory that is emptied.
    Wipe,
    /// The data is copied when the fault begins, and replaced by that copy when it ends. Both restart the process.
    Rollback,
}

impl DiskFault {
    /// Whether it changes files in a way that a simulated disk, which has only records, cannot show.
    pub fn needs_files(self) -> bool {
        matches!(self, Self::Truncate | Self::Wipe | Self::Rollback)
    }
}

/// A variant that damages data. A majority must remain, unless the target says otherwise.
const fn damage(name: &'static str, needs_files: bool, about: &'static str) -> Variant {
    Variant { lasting: true, needs_files, ..Variant::new(name, 3, about) }
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "disk",
    about: "disks of nodes are slow, fail or are damaged",
    evidence: "a slow or failed write or sync in the data directory, or damaged data",
    effects: &[FaultEffect::EndsProcess, FaultEffect::DisturbsDisk, FaultEffect::Lingers],
    hazards: &[Hazard::Restart, Hazard::Delay],
    traits: &[],
    variants: &[
        Variant::new("slow", 1, "writes take longer to become durable"),
        Variant::new("restart", 1, "the process is killed and restarted at once, and its writes are slow"),
        Variant::new("full", 1, "writes fail with ENOSPC; the node may end, and is restarted"),
        Variant::new("error", 1, "writes or syncs fail with EIO; for built-in targets only if it is named"),
        damage(
            "flip",
            false,
            "a stored bit is flipped; the node may refuse to run, but not serve wrong data",
        ),
        damage("truncate", true, "a file loses its end; only if it is named, and not in the simulator"),
        damage("wipe", true, "all data is removed; only if it is named, and not in the simulator"),
        damage(
            "rollback",
            true,
            "an older copy replaces the data; only if it is named, and not in the simulator",
        ),
    ],
    table: &[
        weighted("slow", 2, 500, 3000),
        weighted("restart", 1, 500, 2500),
        weighted("full", 2, 600, 2500),
        weighted("full", 1, 100, 300),
        // Rare, because the node stays down for the rest of the test.
        weighted("flip", 1, 100, 1000),
        weighted("error", 0, 200, 1500),
        weighted("truncate", 0, 100, 1000),
        weighted("wipe", 0, 100, 1000),
        weighted("rollback", 0, 1000, 2500),
    ],
    draw: |variant, draw| {
        let (targets, fault) = match variant {
            "slow" => {
                let delay_ms = draw.one_of(&[5, 20, 50, 200, 500]);
                (draw.some_targets(), DiskFault::Slow { delay_ms })
            }
            "restart" => {
                let delay_ms = draw.one_of(&[20, 100, 300]);
                (draw.some_targets(), DiskFault::Restart { delay_ms })
            }
            "full" => (draw.some_targets(), DiskFault::Full),
            "error" => (
                draw.some_targets(),
                if draw.rng.one_in(2) { DiskFault::WriteError } else { DiskFault::SyncError },
            ),
            "truncate" => (draw.damaged_node(), DiskFault::Truncate),
            "wipe" => (draw.damaged_node(), DiskFault::Wipe),
            "rollback" => (draw.damaged_node(), DiskFault::Rollback),
            _ => (draw.damaged_node(), DiskFault::Flip),
        };
        Disk { targets, fault }.into()
    },
};

impl Definition for Disk {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        self.targets.resolve(roles).map(|nodes| Injection::Disk { nodes, fault: self.fault })
    }

    fn label(&self, resolved: Option<&Injection>) -> String {
        let what = match self.fault {
            DiskFault::Slow { delay_ms } => format!("takes {delay_ms} ms more for each write"),
            DiskFault::Restart { delay_ms } => {
                format!("takes {delay_ms} ms more for each write after a restart")
            }
            DiskFault::Full => "is full".to_owned(),
            DiskFault::WriteError => "fails to write".to_owned(),
            DiskFault::SyncError => "fails to sync".to_owned(),
            DiskFault::Flip => "has a bit flipped".to_owned(),
            DiskFault::Truncate => "has a file truncated".to_owned(),
            DiskFault::Wipe => "is wiped".to_owned(),
            DiskFault::Rollback => "is rolled back".to_owned(),
        };
        format!("disk of {} {what}", targets_label(&self.targets, resolved))
    }

    fn check(&self) -> Result<(), ParameterError> {
        match self.fault {
            DiskFault::Slow { delay_ms } | DiskFault::Restart { delay_ms }
                if !(1..=MAX_DELAY_MS).contains(&delay_ms) =>
            {
                Err(ParameterError::OutOfRange(format!(
                    "expected delay_ms from 1 to {MAX_DELAY_MS}, found {delay_ms}"
                )))
            }
            _ => Ok(()),
        }
    }

    fn is_lasting(&self) -> bool {
        self.fault == DiskFault::Flip || self.fault.needs_files()
    }
}
