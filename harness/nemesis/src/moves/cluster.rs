//! What [moves](super::Move) need to know about the system under test.

use ordalia_node::{NodeGroup, NodeId};

use crate::system::timing::ELECTION_MS;
use crate::{AllowedFaults, ClusterUnderTest, SystemTiming, TimedFault};

/// The election timeout is clamped to these bounds, in milliseconds, so that durations derived from it neither round to
/// zero nor overflow.
const MIN_ELECTION_MS: u128 = 30;
const MAX_ELECTION_MS: u128 = 3_600_000;
/// A higher minimum for external systems. A leaderless one fails over instantly, but scaling its faults down to a few
/// milliseconds would test nothing.
const MIN_EXTERNAL_ELECTION_MS: u128 = 120;

/// A test's nodes, and the faults that they tolerate.
#[derive(Clone, Debug)]
pub struct Cluster {
    /// All nodes. Never empty.
    pub nodes: Vec<NodeId>,
    /// The nodes that elect the main leader. In a leaderless system, the nodes that serve clients, which may still form
    /// quorums.
    pub voters: Vec<NodeId>,
    /// The election timeout in milliseconds, to which most fault durations are scaled.
    pub election_ms: u64,
    /// The time in milliseconds that a restarted node needs to recover, or 0 if unknown.
    pub recovery_ms: u64,
    /// True if the system is known to continue without its leader.
    pub fails_over: bool,
    /// The faults that moves may use.
    pub allowed: AllowedFaults,
    /// The triggers that moves may wait for, in addition to `new-leader`.
    pub triggers: Vec<String>,
}

impl Cluster {
    /// Describes `cluster` for moves, which will use only the faults that `allowed` claims.
    pub fn new(cluster: &ClusterUnderTest, mut allowed: AllowedFaults) -> Self {
        allowed.claimed.retain(|kind| cluster.size() > 1 || !kind.is_of_links());
        let min_ms =
            if allowed.capabilities.is_external { MIN_EXTERNAL_ELECTION_MS } else { MIN_ELECTION_MS };
        let election_ms = match cluster.election_timeout {
            Some(timeout) => timeout.as_millis().clamp(min_ms, MAX_ELECTION_MS) as u64,
            None => ELECTION_MS,
        };
        let mut voters = NodeGroup::electing(&cluster.groups);
        if voters.is_empty() {
            voters = NodeGroup::for_clients(&cluster.groups);
        }
        let mut triggers = cluster.triggers.clone();
        if allowed.capabilities.is_simulated {
            triggers.extend(TimedFault::SIMULATED_TRIGGERS.map(str::to_owned));
        }
        let allowed = allowed.with_groups(cluster.groups.clone());
        Self {
            nodes: NodeId::all(cluster.size().max(1)),
            voters,
            election_ms,
            recovery_ms: 0,
            fails_over: false,
            allowed,
            triggers,
        }
    }

    /// Adds the system's timing, if it is known.
    pub fn with_timing(self, timing: Option<&SystemTiming>) -> Self {
        let Some(timing) = timing else { return self };
        Self { recovery_ms: timing.recovery_ms, fails_over: timing.failover_ms.is_some(), ..self }
    }

    /// Returns the given percentage of the election timeout, in milliseconds.
    pub fn percent(&self, percent: u64) -> u64 {
        self.election_ms * percent / 100
    }

    /// Returns true if moves may wait for this trigger.
    pub fn has_trigger(&self, name: &str) -> bool {
        self.triggers.iter().any(|trigger| trigger == name)
    }

    /// Returns the node that a burst's first moves assume to be the leader. At run time, the nemesis swaps it with the
    /// actual leader in the burst's faults.
    pub fn assumed_leader(&self) -> Option<NodeId> {
        self.voters.first().copied()
    }

    /// Returns true if a fault is well formed for this cluster and the system tolerates it.
    pub fn allows(&self, timed: &TimedFault) -> bool {
        timed.check(timed.id, 0, self.nodes.len() as u16).is_ok() && self.allowed.check_fault(timed).is_ok()
    }

    /// Returns the non-voting nodes, such as proxies or programs that only hold sessions.
    pub fn non_voters(&self) -> Vec<NodeId> {
        without(&self.nodes, &self.voters)
    }

    /// Creates a cluster of voters that tolerates all faults and has a 300 ms election timeout.
    #[cfg(test)]
    pub fn with_voters(nodes: u16) -> Self {
        Self::new(&ClusterUnderTest::new(nodes), AllowedFaults::everything())
    }
}

/// Returns `nodes` without the `excluded` ones.
pub fn without(nodes: &[NodeId], excluded: &[NodeId]) -> Vec<NodeId> {
    nodes.iter().copied().filter(|node| !excluded.contains(node)).collect()
}
