//! Fault scripts: handwritten schedules, expressed as a sequence of steps that use roles instead of nodes and
//! links.
//!
//! [`Schedule::from_steps`](crate::Schedule::from_steps) compiles a script into a schedule, and
//! [`Schedule::to_steps`](crate::Schedule::to_steps) does the reverse. The file syntax is defined outside
//! this crate.

mod compile;
mod decompile;
#[cfg(test)]
mod tests;

use ordalia_node::NodeId;
use serde_json::{Map, Value};
use thiserror::Error;

use crate::{CutMode, HealTrigger, RoundPart};

/// One fault in a script.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ScriptStep {
    /// The fault in `--faults` syntax: `kill`, `partition:leader`, `power-loss:cache`, `pause:metadata:leader`.
    pub fault: String,
    /// The nodes that the fault affects or isolates. Empty if the fault name already selects them.
    pub nodes: Vec<NodeId>,
    /// The point from which [`after_ms`](Self::after_ms) is measured.
    pub begin: StepStart,
    /// The step's part in a series of rounds. A step that continues a series has no start time of its own.
    pub round: Option<RoundPart>,
    /// The leader that a round assumes. See [`TimedFault::leader`](crate::TimedFault::leader).
    pub leader: Option<NodeId>,
    /// See [`TimedFault::requests`](crate::TimedFault::requests).
    pub requests: u64,
    /// The delay before the fault begins, in milliseconds.
    pub after_ms: u64,
    /// The duration in milliseconds, or the maximum duration if the step has a trigger. If `None`, the fault lasts long
    /// enough for a failover to complete.
    pub for_ms: Option<u64>,
    /// The trigger to wait for, and the delay after it in milliseconds.
    pub on: Option<(String, u64)>,
    /// The node that must fire the [`on`](Self::on) trigger, or `None` for any node.
    pub on_node: Option<NodeId>,
    /// The trigger that ends the fault.
    pub until: Option<HealTrigger>,
    /// Fault fields in schedule format, such as `mode` or `delay_ms`. They override the sampled values.
    pub settings: Map<String, Value>,
    /// The step's source location, such as `faults.toml:7`.
    pub origin: Option<String>,
}

/// The point from which a step's delay is measured. For the first step, this is always the first acknowledged
/// write.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum StepStart {
    /// The end of all earlier steps.
    #[default]
    AfterEarlier,
    /// The cluster's recovery from all earlier steps.
    AfterRecovery,
    /// The start of the previous step, so that both can overlap.
    WithPrevious,
}

/// The error for an invalid step.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error("{}: {why}", origin.as_deref().unwrap_or("a step"))]
pub struct StepError {
    /// The step's source location, if known.
    pub origin: Option<String>,
    /// What was expected.
    pub why: String,
}

/// Returns the cut mode for a partition step that does not specify one.
fn plain_mode(round: Option<RoundPart>) -> CutMode {
    if round.is_some() { CutMode::Stall } else { CutMode::Drop }
}
