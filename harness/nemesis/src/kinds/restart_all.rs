//! All nodes are killed simultaneously and restarted one at a time, as after a power failure.
//!
//! Whichever majority comes up first must hold all acknowledged entries, and nodes that start later must not
//! undo its decisions.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, Trait, weighted};
use crate::fault::label::targets_label;
use crate::{Injection, Roles, Targets};

/// Kills all nodes simultaneously, then restarts them one at a time, at even intervals over the fault's
/// duration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RestartAll {
    /// All nodes, in the order in which they are restarted.
    pub targets: Targets,
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "restart-all",
    about: "kills all nodes simultaneously, then restarts them one at a time in random order",
    evidence: "processes terminated by the signal",
    effects: &[FaultEffect::EndsProcess, FaultEffect::StopsCluster],
    hazards: &[FailureMode::Restart, FailureMode::Blackout],
    traits: &[Trait::OnRequest],
    variants: &[],
    table: &[weighted("", 1, 500, 3000)],
    sample: |_, sampler| RestartAll { targets: Targets::Nodes(sampler.rng.shuffled(&sampler.nodes)) }.into(),
};

impl Definition for RestartAll {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        self.targets.resolve(roles).map(Injection::Kill)
    }

    fn label(&self, resolved: Option<&Injection>) -> String {
        format!("kill all, start {} in turn", targets_label(&self.targets, resolved))
    }

    fn ends_in_turn(&self) -> bool {
        true
    }
}
