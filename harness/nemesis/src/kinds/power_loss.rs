//! Machines lose their power: the processes end, and the disks lose what was not synced.
//!
//! After a kill the operating system still has all that a process has written, so a missing `fsync` does no harm. With
//! replicas it shows only when a majority loses its power together.

use ordalia_history::FaultEffect;
use ordalia_node::{Hazard, NodeId};
use serde::{Deserialize, Serialize};

use crate::definition::{Definition, KindInfo, Trait, Variant, weighted};
use crate::label::targets_label;
use crate::selection::Selection;
use crate::{Fault, Injection, Roles, Targets};

/// Kills processes, and drops data that they have not synced. The end restarts them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PowerLoss {
    /// The nodes that lose their power.
    pub targets: Targets,
    /// Which of the unsynced data is lost.
    #[serde(default)]
    pub loses: Unsynced,
    /// Whether creations, renames and removals are lost too, unless their directory was synced. If this is absent they are,
    /// unless the target turns that off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directories: Option<bool>,
}

/// A part of the data that was not synced.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Unsynced {
    /// All of it.
    #[default]
    Everything,
    /// The writes from a random one on, so that a prefix stays.
    Suffix,
    /// The end of the last write to each file, from a boundary between sectors.
    Torn,
    /// A random half of the blocks.
    Blocks,
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "power-loss",
    about: "processes are killed, lose what they have not synced to their disks, and are restarted",
    evidence: "a killed process that has written to its data directory",
    effects: &[FaultEffect::EndsProcess, FaultEffect::KeepsDown, FaultEffect::LosesUnsyncedData],
    hazards: &[Hazard::Restart],
    traits: &[Trait::OnRequest],
    variants: &[
        Variant::new("one", 1, "one random node"),
        Variant::new("majority", 3, "a bare majority of the nodes"),
        Variant::new("all", 1, "all nodes at once"),
        Variant { leader: true, ..Variant::new("leader", 1, "the current leader") },
        Variant::new("torn", 1, "all nodes, and the last write to each file is torn"),
        Variant::new("blocks", 1, "all nodes lose random blocks, which leaves holes; only if it is named"),
        Variant::new(
            "directories",
            1,
            "all nodes, with unsynced names even if the target file keeps them; only if it is named",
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
    ],
    draw: |variant, draw| {
        let (selection, loses) = match variant {
            "torn" => (Selection::All, Unsynced::Torn),
            "blocks" => (Selection::All, Unsynced::Blocks),
            "directories" => (Selection::All, Unsynced::Everything),
            _ => {
                let common_losses = [Unsynced::Suffix, Unsynced::Torn];
                (Selection::named(variant), common_losses.get(draw.rng.index(6)).copied().unwrap_or_default())
            }
        };
        // A write is lost only if all its copies are, in whichever group of nodes they are.
        let is_all = selection == Selection::All && draw.groups.len() > 1;
        let targets = if is_all { Targets::Nodes(draw.nodes.clone()) } else { draw.targets(selection) };
        PowerLoss { targets, loses, directories: (variant == "directories").then_some(true) }.into()
    },
};

impl Definition for PowerLoss {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        let Self { loses, directories, .. } = *self;
        self.targets.resolve(roles).map(|nodes| Injection::PowerLoss { nodes, loses, directories })
    }

    /// For example `power loss of n1 n2 (torn writes)`.
    fn label(&self, resolved: Option<&Injection>) -> String {
        let part = match self.loses {
            Unsynced::Everything => None,
            Unsynced::Suffix => Some("later writes"),
            Unsynced::Torn => Some("torn writes"),
            Unsynced::Blocks => Some("random blocks"),
        };
        let names = self.directories.map(|are_lost| if are_lost { "directories" } else { "names stay" });
        let details = Vec::from_iter(part.into_iter().chain(names)).join(", ");
        let details = if details.is_empty() { details } else { format!(" ({details})") };
        format!("power loss of {}{details}", targets_label(&self.targets, resolved))
    }

    fn simpler(&self) -> Vec<Fault> {
        // A fault that keeps the names must go on keeping them, or the simpler one could find something else.
        let directories = self.directories.filter(|are_lost| !are_lost);
        let plain = Self { targets: self.targets.clone(), loses: Unsynced::Everything, directories };
        if plain == *self { Vec::new() } else { vec![plain.into()] }
    }
}
