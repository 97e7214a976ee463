//! Disks are slow, full or damaged.
//!
//! A slow disk blocks a node in the middle of a step. A full disk ends its process there.

use ordalia_history::FaultEffect;
use ordalia_node::{Hazard, NodeId};
use serde::{Deserialize, Serialize};

use crate::check::MAX_DELAY_MS;
use crate::definition::{Definition, KindInfo, Trait, Variant, weighted};
use crate::label::targets_label;
use crate::selection::Selection;
use crate::{Injection, Roles, Targets};

/// Injects a fault into disks. The end repairs them, except for a flipped bit.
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
    /// The next write fails, and the process ends. It is restarted when the fault ends.
    Full,
    /// A stored bit is flipped and the process is killed. When the fault ends, the process is started. It must detect
    /// the damage and refuse to run, so it stays down permanently.
    Flip,
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "disk",
    about: "disks of nodes are slow, full or damaged (simulator only)",
    evidence: "a slow write, a process that ended on a write, or damaged data",
    effects: &[FaultEffect::EndsProcess, FaultEffect::DisturbsDisk, FaultEffect::Lingers],
    hazards: &[Hazard::Restart, Hazard::Delay],
    traits: &[Trait::AtTriggers],
    variants: &[
        Variant::new("slow", 1, "writes take longer to become durable"),
        Variant::new("restart", 1, "the process is killed and restarted at once, and its writes are slow"),
        Variant::new("full", 1, "the next write fails, and the process ends"),
        // A majority must remain.
        Variant {
            lasting: true,
            ..Variant::new("flip", 3, "a stored bit is flipped; the node must detect it")
        },
    ],
    table: &[
        weighted("slow", 2, 500, 3000),
        weighted("restart", 1, 500, 2500),
        weighted("full", 2, 600, 2500),
        weighted("full", 1, 100, 300),
        // Rare, because the node stays down for the rest of the test.
        weighted("flip", 1, 100, 1000),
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
            _ => {
                let selection = if draw.rng.one_in(3) { Selection::Leader } else { Selection::One };
                (draw.targets_in(0, selection), DiskFault::Flip)
            }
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
            DiskFault::Flip => "has a bit flipped".to_owned(),
        };
        format!("disk of {} {what}", targets_label(&self.targets, resolved))
    }

    fn check(&self) -> Result<(), String> {
        match self.fault {
            DiskFault::Slow { delay_ms } | DiskFault::Restart { delay_ms }
                if !(1..=MAX_DELAY_MS).contains(&delay_ms) =>
            {
                Err(format!("expected delay_ms from 1 to {MAX_DELAY_MS}, found {delay_ms}"))
            }
            _ => Ok(()),
        }
    }

    fn is_lasting(&self) -> bool {
        self.fault == DiskFault::Flip
    }
}
