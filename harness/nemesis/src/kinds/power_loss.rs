//! Machines lose power: processes die and unsynced data is lost.
//!
//! After a plain kill, the operating system still has everything that the process wrote, so a missing `fsync` goes
//! unnoticed. A replicated system reveals that bug only when a majority loses power simultaneously.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, Trait, Variant, weighted};
use crate::fault::label::targets_label;
use crate::fault::selection::NodeSelection;
use crate::{Fault, Injection, Roles, Targets};

/// Kills processes and discards their unsynced data. Healing restarts them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PowerLoss {
    /// The nodes that lose power.
    pub targets: Targets,
    /// Which of the unsynced data is lost.
    #[serde(default)]
    pub loses: UnsyncedDataLoss,
    /// Whether file creations, renames and deletions are also lost unless their directory was synced.
    /// Defaults to true unless the target disables it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directories: Option<bool>,
}

/// The part of the unsynced data that is lost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum UnsyncedDataLoss {
    /// All unsynced data.
    #[default]
    Everything,
    /// All writes after a random point, so that a prefix survives.
    Suffix,
    /// The tail of the last write to each file, starting at a sector boundary.
    Torn,
    /// A random half of the blocks.
    Blocks,
    /// Appended data is lost, while overwrites of existing data survive. Before cutting the power, the fault waits up
    /// to a few seconds for a node to start syncing a file that has both kinds of unsynced write.
    Growth,
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "power-loss",
    about: "kills processes, discards their unsynced writes, then restarts them",
    evidence: "a process that was killed after writing to its data directory",
    effects: &[FaultEffect::EndsProcess, FaultEffect::KeepsDown, FaultEffect::LosesUnsyncedData],
    hazards: &[FailureMode::Restart],
    traits: &[Trait::OnRequest],
    variants: &[
        Variant::new("one", 1, "one random node"),
        Variant::new("majority", 3, "a bare majority of the nodes"),
        Variant::new("all", 1, "all nodes at once"),
        Variant { leader: true, ..Variant::new("leader", 1, "the current leader") },
        Variant::new("torn", 1, "all nodes; the last write to each file is torn"),
        Variant::new("blocks", 1, "all nodes; random unsynced blocks are lost, leaving holes (opt-in)"),
        Variant::new(
            "growth",
            1,
            "all nodes; files keep their overwrites but lose their new length (opt-in)",
        ),
        Variant::new(
            "directories",
            1,
            "all nodes; unsynced directory entries are lost too, even if the target file disables this \
             (opt-in)",
        ),
    ],
    table: &[
        weighted("all", 4, 100, 300),
        weighted("majority", 1, 100, 600),
        weighted("leader", 1, 100, 1500),
        weighted("one", 1, 100, 1500),
        weighted("torn", 0, 100, 300),
        weighted("blocks", 0, 100, 300),
        weighted("directories", 0, 100, 300),
        weighted("growth", 0, 100, 300),
    ],
    sample: |variant, sampler| {
        let (selection, loses) = match variant {
            "torn" => (NodeSelection::All, UnsyncedDataLoss::Torn),
            "blocks" => (NodeSelection::All, UnsyncedDataLoss::Blocks),
            "growth" => (NodeSelection::All, UnsyncedDataLoss::Growth),
            "directories" => (NodeSelection::All, UnsyncedDataLoss::Everything),
            _ => {
                // One fault in six loses a suffix, and one tears a write. The rest lose everything.
                let common_losses = [UnsyncedDataLoss::Suffix, UnsyncedDataLoss::Torn];
                (
                    NodeSelection::named(variant),
                    common_losses.get(sampler.rng.index(6)).copied().unwrap_or_default(),
                )
            }
        };
        // A write is lost only if all of its copies are lost, so make `all` target the nodes of every group.
        let is_all = selection == NodeSelection::All && sampler.groups.len() > 1;
        let targets = if is_all { Targets::Nodes(sampler.nodes.clone()) } else { sampler.targets(selection) };
        PowerLoss { targets, loses, directories: (variant == "directories").then_some(true) }.into()
    },
};

impl Definition for PowerLoss {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        let Self { loses, directories, .. } = *self;
        self.targets.resolve(roles).map(|nodes| Injection::PowerLoss { nodes, loses, directories })
    }

    /// For example, `power loss of n1 n2 (torn writes)`.
    fn label(&self, resolved: Option<&Injection>) -> String {
        let part = match self.loses {
            UnsyncedDataLoss::Everything => None,
            UnsyncedDataLoss::Suffix => Some("later writes"),
            UnsyncedDataLoss::Torn => Some("torn writes"),
            UnsyncedDataLoss::Blocks => Some("random blocks"),
            UnsyncedDataLoss::Growth => Some("file growth"),
        };
        let names =
            self.directories.map(|are_lost| if are_lost { "directories" } else { "directories intact" });
        let details = Vec::from_iter(part.into_iter().chain(names)).join(", ");
        let details = if details.is_empty() { details } else { format!(" ({details})") };
        format!("power loss of {}{details}", targets_label(&self.targets, resolved))
    }

    fn simpler(&self) -> Vec<Fault> {
        // A fault that preserves directory entries must still preserve them when simplified, or it could expose a
        // different bug.
        let directories = self.directories.filter(|are_lost| !are_lost);
        let plain = Self { targets: self.targets.clone(), loses: UnsyncedDataLoss::Everything, directories };
        if plain == *self { Vec::new() } else { vec![plain.into()] }
    }
}
