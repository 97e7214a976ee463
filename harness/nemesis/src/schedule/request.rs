//! The faults that a test requested, and the faults that can cause a failover.
//!
//! A generated schedule stores the request that it was generated from. The verdict therefore does not depend on how
//! `--faults` was spelled, and a replay has the same requirements as the original run.

use std::fmt;

use ordalia_history::FaultEffect;
use ordalia_node::{NodeGroup, NodeId};
use serde::{Deserialize, Serialize};

use crate::{Fault, FaultKind, Injection, Role, Roles, Schedule, TimedFault, WaitCondition};

/// If a target does not identify its leader, nodes are taken down one at a time to force a failover. This is the
/// maximum number of nodes to try.
pub(crate) const MAX_SUSPECTS: usize = 7;

/// What a generated schedule is meant to test.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FaultRequest {
    /// True if the seed chose the fault kinds. Otherwise they come from the user or from the target's defaults.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_sampled: bool,
    /// The faults that the test must contain. Empty if they were sampled.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<RequestedFault>,
    /// The names of the node groups that must fail over during the test. A `None` entry stands for the cluster's main
    /// leader, even if the target does not report which node that is.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failovers: Vec<Option<String>>,
    /// At least one of these triggers must start a fault. Empty unless the `triggers` preset was requested.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub triggers: Vec<String>,
}

/// One entry of a fault selection, such as `kill` or `pause:cache`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RequestedFault {
    /// The fault kind.
    pub kind: FaultKind,
    /// The name of a custom fault. Absent for all other kinds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub custom: Option<String>,
    /// The node group that the fault must target. Absent if any node will do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// The variant, if the selection names several of this kind. Absent if any variant will do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub variant: Option<String>,
}

impl RequestedFault {
    /// Creates a request for any fault of the given kind.
    pub fn new(kind: FaultKind) -> Self {
        Self { kind, custom: None, role: None, variant: None }
    }

    /// Creates a request for `pause:thread`.
    pub fn stalls() -> Self {
        Self { variant: Some(crate::Pause::THREAD.to_owned()), ..Self::new(FaultKind::Pause) }
    }

    /// Returns the request that a scheduled fault would satisfy, ignoring its role.
    pub fn satisfied_by(timed: &TimedFault) -> Self {
        let kind = timed.fault.kind();
        let custom = (kind == FaultKind::Custom).then(|| timed.fault.name().to_owned());
        Self { custom, ..Self::new(kind) }
    }

    /// Returns true if a scheduled fault satisfies this request.
    pub fn matches(&self, timed: &TimedFault) -> bool {
        timed.fault.kind() == self.kind
            && self.custom.as_deref().is_none_or(|name| name == timed.fault.name())
            && (self.role.is_none() || timed.group == self.role)
            && (self.variant.is_none()
                || timed.variant == self.variant
                || timed.fault.evidence_name() == self.to_string())
    }
}

/// Writes the entry as it appears in `--faults`.
impl fmt::Display for RequestedFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.custom.as_deref().unwrap_or(self.kind.name()))?;
        match self.role.as_ref().or(self.variant.as_ref()) {
            Some(suffix) => write!(f, ":{suffix}"),
            None => Ok(()),
        }
    }
}

/// How a node's outage appears to its peers. Many systems detect the two cases with different mechanisms, and at
/// different speeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outage {
    /// The process is gone, and its connections are closed.
    Crash,
    /// The node is partitioned or paused, so its peers can only time out.
    Silence,
}

/// A node that may be the leader, so that taking it down may cause a failover.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PossibleLeader {
    /// The current leader among these nodes.
    Leader(Vec<NodeId>),
    /// A node that serves clients, in a system that does not identify its leader.
    Node(NodeId),
}

impl PossibleLeader {
    /// Returns the nodes to take down, one at a time, to force a failover of `group`, or of the main leader if `group`
    /// is `None`.
    pub fn all(groups: &[NodeGroup], group: Option<&str>) -> Vec<Self> {
        let electing = NodeGroup::electing_for(groups, group);
        if !electing.is_empty() {
            return vec![Self::Leader(electing)];
        }
        NodeGroup::for_clients(groups).into_iter().take(MAX_SUSPECTS).map(Self::Node).collect()
    }
}

impl TimedFault {
    /// Returns the kind of outage that this fault causes, or `None` if it does not keep its nodes unreachable.
    pub fn outage(&self) -> Option<Outage> {
        let effects = self.fault.effects();
        if effects.contains(&FaultEffect::KeepsDown) {
            return Some(Outage::Crash);
        }
        let is_silent = effects.contains(&FaultEffect::CutsLinks) || effects.contains(&FaultEffect::Pauses);
        is_silent.then_some(Outage::Silence)
    }

    /// Returns true if this fault, as scheduled, takes down or isolates `suspect` and no other node.
    pub fn removes(&self, suspect: &PossibleLeader, groups: &[NodeGroup]) -> bool {
        if self.outage().is_none() || self.trigger.is_some() {
            return false;
        }
        match suspect {
            PossibleLeader::Leader(electing) => {
                self.fault.role() == Some(Role::Leader)
                    && NodeGroup::electing_for(groups, self.group.as_deref()) == *electing
            }
            PossibleLeader::Node(node) => {
                let mut cluster = Vec::from_iter(groups.iter().flat_map(|group| group.nodes.iter().copied()));
                cluster.sort_unstable();
                match self.fault.resolve(&Roles::default(), &cluster) {
                    // In a two-node cluster, a partition isolates both nodes.
                    Some(Injection::Links { .. }) if cluster.len() == 2 => true,
                    Some(injection) => injection.removed(&cluster) == [*node],
                    None => false,
                }
            }
        }
    }
}

impl Schedule {
    /// Returns the faults that wait for a [requested trigger](FaultRequest::triggers). If `only` is given, other
    /// triggers are ignored.
    pub fn triggered_faults(&self, only: Option<&str>) -> Vec<&TimedFault> {
        let Some(request) = &self.request else { return Vec::new() };
        let is_requested =
            |name: &String| request.triggers.contains(name) && only.is_none_or(|only| only == name);
        self.faults.iter().filter(|timed| timed.trigger.as_ref().is_some_and(is_requested)).collect()
    }

    /// Returns the IDs of the faults that leave the cluster no excuse for missing a [requested failover](FaultRequest::failovers).
    /// Each removes a possible leader from a recovered cluster for at least `min_ms`, and no other fault disturbs the remaining
    /// nodes before the next wait.
    pub fn sole_failovers(&self, groups: &[NodeGroup], min_ms: u64) -> Vec<u64> {
        let requested = self.request.iter().flat_map(|request| &request.failovers);
        let suspects =
            Vec::from_iter(requested.flat_map(|group| PossibleLeader::all(groups, group.as_deref())));
        let mut ids = Vec::new();
        for stage in self.faults.chunk_by(|_, next| next.wait.is_none()) {
            let (first, others) = stage.split_first().expect("a chunk is not empty");
            if matches!(first.wait, Some(WaitCondition::Recovery { .. }))
                && first.round.is_none()
                && first.for_ms >= min_ms
                && suspects.iter().any(|suspect| first.removes(suspect, groups))
                && others.iter().all(|other| matches!(other.fault, Fault::Clock(_) | Fault::Custom(_)))
            {
                ids.push(first.id);
            }
        }
        ids
    }

    /// Returns the requested faults that this schedule does not contain.
    pub fn missing_faults(&self) -> Vec<&RequestedFault> {
        let requested = self.request.iter().flat_map(|request| &request.faults);
        requested.filter(|fault| !self.faults.iter().any(|timed| fault.matches(timed))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_long_outage_of_a_recovered_and_otherwise_undisturbed_cluster_is_a_sole_failover() {
        let recovery = Some(WaitCondition::Recovery { limit_ms: 1_000 });
        let kill = |at_ms, for_ms, node, wait| TimedFault {
            wait,
            ..TimedFault::new(at_ms, for_ms, Fault::kill(NodeId::new(node)))
        };
        let faults = vec![
            kill(0, 500, 1, recovery),
            kill(1_000, 499, 1, recovery),
            kill(2_000, 500, 1, recovery),
            kill(2_100, 100, 2, None),
            kill(3_000, 500, 1, Some(WaitCondition::EarlierFaults)),
        ];
        let request = Some(FaultRequest { failovers: vec![None], ..FaultRequest::default() });
        let schedule = Schedule { request, ..Schedule::new(3, None, faults) };
        assert_eq!(schedule.sole_failovers(&NodeGroup::all_leaderless(3), 500), [0]);
    }
}
