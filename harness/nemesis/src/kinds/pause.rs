//! Processes are stopped with SIGSTOP.
//!
//! A paused leader serves clients again when it continues, until it learns that there is a new leader. If the pause is
//! about as long as an election timeout, it continues just before or during the election.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::definition::{Definition, KindInfo, swept, weighted};
use crate::label::targets_label;
use crate::selection::{self, NodeSelection};
use crate::{Fault, Injection, Roles, Targets};

/// Pauses processes until the fault is healed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Pause {
    /// The nodes that are paused.
    pub targets: Targets,
}

pub(crate) const INFO: KindInfo = KindInfo {
    name: "pause",
    about: "pauses processes with SIGSTOP, then resumes them",
    evidence: "a process in the \"stopped\" state",
    effects: &[FaultEffect::Pauses],
    hazards: &[FailureMode::Delay],
    traits: &[],
    variants: selection::VARIANTS,
    table: &[
        weighted("leader", 4, 800, 2500),
        weighted("one", 2, 300, 2500),
        weighted("minority", 2, 300, 2500),
        weighted("majority", 1, 300, 1000),
        weighted("all", 1, 300, 1000),
        // Just below and just above the minimum and the maximum election timeout.
        swept("leader", 3, 270, 330).by_election(),
        swept("leader", 2, 560, 640).by_election(),
        swept("one", 2, 270, 640).by_election(),
    ],
    draw: |variant, draw| Pause { targets: draw.targets(NodeSelection::named(variant)) }.into(),
};

impl Definition for Pause {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        self.targets.resolve(roles).map(Injection::Pause)
    }

    fn label(&self, resolved: Option<&Injection>) -> String {
        format!("pause {}", targets_label(&self.targets, resolved))
    }

    fn joined(&self, other: &Fault) -> Option<Fault> {
        let Fault::Pause(other) = other else { return None };
        Some(Pause { targets: self.targets.joined(&other.targets)? }.into())
    }
}
