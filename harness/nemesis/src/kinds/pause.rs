//! Processes are stopped with SIGSTOP.
//!
//! When a paused leader resumes, it keeps serving clients until it learns of its successor. If the pause lasts about
//! one election timeout, it resumes just before or during the election.
//!
//! The `thread` variant instead stalls individual threads at system calls, so that the node's other threads and
//! processes overtake them. It exposes races within a node, and does not make the node unreachable.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, ParameterError, Variant, swept, weighted};
use crate::fault::label::targets_label;
use crate::fault::selection::{self, NodeSelection};
use crate::schedule::check::MAX_DELAY_MS;
use crate::{Fault, Injection, Roles, Targets};

/// Pauses processes, or repeatedly stalls their threads, until the fault is healed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Pause {
    /// The nodes that are paused.
    pub targets: Targets,
    /// If set, the nodes keep running, but individual threads stall for up to this many milliseconds at a time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stall_ms: Option<u64>,
}

impl Pause {
    /// The name of the variant that stalls threads.
    pub(crate) const THREAD: &str = "thread";

    /// Creates a fault that pauses entire nodes.
    pub fn new(targets: Targets) -> Self {
        Self { targets, stall_ms: None }
    }
}

const VARIANTS: &[Variant] = &{
    let [one, minority, majority, all, leader] = selection::VARIANTS;
    let about = "stalls single threads or worker processes at system calls, for up to 50 ms (opt-in; real processes only)";
    [one, minority, majority, all, leader, Variant::new(Pause::THREAD, 1, about)]
};

pub(crate) const INFO: KindInfo = KindInfo {
    name: "pause",
    about: "pauses processes with SIGSTOP, then resumes them",
    evidence: "a process in the \"stopped\" state",
    effects: &[FaultEffect::Pauses],
    hazards: &[FailureMode::Delay],
    traits: &[],
    variants: VARIANTS,
    table: &[
        weighted("leader", 4, 800, 2500),
        weighted("one", 2, 300, 2500),
        weighted("minority", 2, 300, 2500),
        weighted("majority", 1, 300, 1000),
        weighted("all", 1, 300, 1000),
        // These durations straddle the minimum and maximum election timeouts, so that the node resumes around the start
        // of an election.
        swept("leader", 3, 270, 330).by_election(),
        swept("leader", 2, 560, 640).by_election(),
        swept("one", 2, 270, 640).by_election(),
        weighted(Pause::THREAD, 0, 2000, 3000),
    ],
    sample: |variant, sampler| match variant {
        Pause::THREAD => Pause {
            targets: sampler.targets(NodeSelection::All),
            stall_ms: Some(sampler.one_of(&[10, 25, 50])),
        }
        .into(),
        _ => Pause::new(sampler.targets(NodeSelection::named(variant))).into(),
    },
};

impl Definition for Pause {
    fn resolve(&self, roles: &Roles, _: &[NodeId]) -> Option<Injection> {
        let nodes = self.targets.resolve(roles)?;
        Some(match self.stall_ms {
            Some(stall_ms) => Injection::Stall { nodes, stall_ms },
            None => Injection::Pause(nodes),
        })
    }

    fn label(&self, resolved: Option<&Injection>) -> String {
        let targets = targets_label(&self.targets, resolved);
        match self.stall_ms {
            Some(stall_ms) => format!("stall threads of {targets} for up to {stall_ms} ms"),
            None => format!("pause {targets}"),
        }
    }

    fn check(&self) -> Result<(), ParameterError> {
        match self.stall_ms {
            Some(stall_ms) if !(1..=MAX_DELAY_MS).contains(&stall_ms) => Err(ParameterError::OutOfRange(
                format!("expected stall_ms from 1 to {MAX_DELAY_MS}, found {stall_ms}"),
            )),
            _ => Ok(()),
        }
    }

    fn joined(&self, other: &Fault) -> Option<Fault> {
        let Fault::Pause(other) = other else { return None };
        let targets = self.targets.joined(&other.targets)?;
        (self.stall_ms == other.stall_ms).then(|| Pause { targets, stall_ms: self.stall_ms }.into())
    }
}
