//! The fault model of a target.

use std::time::Duration;

use crate::{Status, SystemAssumptions};

/// A target's fault model: its assumptions and its fault triggers. See
/// [`Node::fault_model`](crate::Node::fault_model).
#[derive(Clone, Copy, Debug)]
pub struct FaultModel {
    /// The assumptions under which the target's guarantees hold.
    pub assumes: SystemAssumptions,
    /// The points in the algorithm at which a fault can start.
    pub triggers: &'static [FaultTrigger],
    /// The minimum election timeout. Fault sequences that target elections are timed relative to it, and are
    /// disabled if it is `None`.
    pub election_timeout: Option<Duration>,
    /// Whether the status includes a replicated log's term and commit index. If so, real runs check
    /// invariants on them.
    pub has_terms: bool,
    /// Whether every node must restart with its disk intact. If not, sweeps may permanently stop a minority
    /// of the nodes in a cluster that has a leader.
    pub needs_all_disks: bool,
}

impl Default for FaultModel {
    /// An asynchronous algorithm without trigger points.
    fn default() -> Self {
        Self {
            assumes: SystemAssumptions::ASYNCHRONOUS,
            triggers: &[],
            election_timeout: None,
            has_terms: false,
            needs_all_disks: false,
        }
    }
}

impl From<SystemAssumptions> for FaultModel {
    /// An algorithm with these assumptions, without trigger points.
    fn from(assumes: SystemAssumptions) -> Self {
        Self { assumes, ..Self::default() }
    }
}

/// A point in an algorithm at which a fault can start, like a failpoint.
#[derive(Clone, Copy, Debug)]
pub struct FaultTrigger {
    /// The name by which schedules refer to the trigger.
    pub name: &'static str,
    /// The names of the trace events that fire the trigger.
    pub events: &'static [&'static str],
    /// Detects the trigger from a node's status, which is how real processes are observed. If `None`, the
    /// trigger is available only in the simulator.
    pub in_status: Option<fn(&Status) -> bool>,
}

impl FaultTrigger {
    /// Fires when a node becomes a candidate, at which point there is usually no leader.
    pub const ELECTION: Self = Self {
        name: "election",
        events: &["become-candidate"],
        in_status: Some(|status| status.role == "candidate"),
    };
}
