//! Nodes leave the cluster and rejoin it.
//!
//! As in Jepsen's tests, all nodes start as members. The cluster shrinks when a fault begins, and grows back one node
//! at a time. Each change redefines the majority, and old and new majorities must overlap even if the leader fails or
//! is partitioned mid-change.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, Trait, Variant, weighted};
use crate::fault::label::targets_label;
use crate::fault::selection::NodeSelection;
use crate::{Fault, Injection, Roles, Targets};

/// Removes nodes from the cluster, then adds them back one at a time, at even intervals over the fault's
/// duration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Membership {
    /// The nodes to remove, in the order in which they rejoin.
    pub targets: Targets,
    /// Whether the nodes are removed one at a time instead of all together. Each node then leaves when the previous one
    /// rejoins.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replaces: bool,
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "membership",
    about: "removes nodes from the cluster, then adds them back one at a time",
    evidence: "the cluster's confirmation that a node was removed",
    effects: &[FaultEffect::ChangesMembers, FaultEffect::EndsProcess],
    hazards: &[FailureMode::Restart],
    traits: &[Trait::OnRequest, Trait::Declared],
    variants: &[
        Variant::new("one", 2, "one random node"),
        Variant { leader: true, ..Variant::new("leader", 2, "the current leader") },
        Variant::new("majority", 3, "a bare majority, leaving only a minority of the original members"),
        Variant::new("replace", 3, "one node leaves, then rejoins to replace another"),
    ],
    table: &[
        weighted("one", 1, 300, 2500),
        weighted("leader", 1, 300, 2500),
        weighted("majority", 1, 1000, 3000),
        weighted("replace", 2, 600, 3000),
    ],
    sample: |variant, sampler| match variant {
        "replace" => {
            Membership { targets: Targets::Nodes(sampler.some_of_first_group(2)), replaces: true }.into()
        }
        _ => Membership { targets: sampler.targets_in(0, NodeSelection::named(variant)), replaces: false }
            .into(),
    },
};

impl Definition for Membership {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        self.targets.resolve(roles).map(|nodes| Injection::Leave { nodes, one_by_one: self.replaces })
    }

    fn label(&self, resolved: Option<&Injection>) -> String {
        let nodes = targets_label(&self.targets, resolved);
        if self.replaces {
            format!("remove and add {nodes} in turn")
        } else {
            format!("remove and add {nodes}")
        }
    }

    fn ends_in_turn(&self) -> bool {
        true
    }

    fn simpler(&self) -> Vec<Fault> {
        let Targets::Nodes(nodes) = &self.targets else { return Vec::new() };
        let alone = |node: &NodeId| Self { targets: Targets::Nodes(vec![*node]), replaces: false }.into();
        if nodes.len() > 1 { nodes.iter().map(alone).collect() } else { Vec::new() }
    }
}
