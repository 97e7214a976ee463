//! Processes are killed with SIGKILL.
//!
//! Killing all nodes simultaneously exposes writes that were acknowledged before they were durable. Keeping one node
//! down for a long time makes it catch up from a snapshot, and take part in elections with a stale log.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, weighted};
use crate::fault::label::targets_label;
use crate::fault::selection::{self, NodeSelection};
use crate::{Fault, Injection, Roles, Targets};

/// Kills processes. Healing restarts them with their data intact.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Kill {
    /// The nodes that are killed.
    pub targets: Targets,
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "kill",
    about: "kills processes with SIGKILL, then restarts them with their data intact",
    evidence: "a process terminated by the signal",
    effects: &[FaultEffect::EndsProcess, FaultEffect::KeepsDown],
    hazards: &[FailureMode::Restart],
    traits: &[],
    variants: &selection::VARIANTS,
    table: &[
        weighted("all", 2, 100, 300),
        weighted("majority", 1, 100, 600),
        weighted("leader", 2, 600, 1500),
        weighted("leader", 1, 100, 200),
        weighted("minority", 1, 300, 2500),
        weighted("one", 1, 300, 2500),
        weighted("one", 1, 100, 300),
    ],
    sample: |variant, sampler| Kill { targets: sampler.targets(NodeSelection::named(variant)) }.into(),
};

impl Definition for Kill {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        self.targets.resolve(roles).map(Injection::Kill)
    }

    fn label(&self, resolved: Option<&Injection>) -> String {
        format!("kill {}", targets_label(&self.targets, resolved))
    }

    fn joined(&self, other: &Fault) -> Option<Fault> {
        let Fault::Kill(other) = other else { return None };
        Some(Kill { targets: self.targets.joined(&other.targets)? }.into())
    }
}
