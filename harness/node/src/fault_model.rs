//! The fault model of a target.

use std::time::Duration;

use crate::{Assumptions, Status};

/// The fault model of a target: its assumptions, and its triggers for faults. See
/// [`Node::fault_model`](crate::Node::fault_model).
#[derive(Clone, Copy, Debug)]
pub struct FaultModel {
    /// The assumptions under which the guarantees of the target hold.
    pub assumes: Assumptions,
    /// The points in the algorithm at which a fault can start.
    pub triggers: &'static [Trigger],
    /// The shortest election time-out. Sequences of faults that target elections use it for their timing. Without it
    /// they are not used.
    pub election_timeout: Option<Duration>,
    /// Whether the status has the term and the commit index of a replicated log. Real runs then check their invariants.
    pub has_terms: bool,
    /// Whether every node must restart with its disk. If not, sweeps may stop a minority for good, in clusters with a leader.
    pub needs_all_disks: bool,
}

impl Default for FaultModel {
    /// An asynchronous algorithm without trigger points.
    fn default() -> Self {
        Self {
            assumes: Assumptions::ASYNCHRONOUS,
            triggers: &[],
            election_timeout: None,
            has_terms: false,
            needs_all_disks: false,
        }
    }
}

impl From<Assumptions> for FaultModel {
    /// An algorithm with these assumptions, without trigger points.
    fn from(assumes: Assumptions) -> Self {
        Self { assumes, ..Self::default() }
    }
}

/// A point in an algorithm at which a fault can start, like a failpoint.
#[derive(Clone, Copy, Debug)]
pub struct Trigger {
    /// The name by which schedules refer to the trigger.
    pub name: &'static str,
    /// The names of the trace events that fire the trigger.
    pub events: &'static [&'static str],
    /// Whether a node with this status is at this point. Real processes are observed like this. `None` if the status
    /// does not show it; then only the simulator has this trigger.
    pub in_status: Option<fn(&Status) -> bool>,
}

impl Trigger {
    /// A node becomes a candidate. There is usually no leader then.
    pub const ELECTION: Self = Self {
        name: "election",
        events: &["become-candidate"],
        in_status: Some(|status| status.role == "candidate"),
    };
}
