//! Finds the changes of leaders in the statuses of the nodes, and the failovers among them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use ordalia_node::NodeId;
use ordalia_store::record::{RunInfo, StatusSample};

/// A node has taken the place of another leader of its replica set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LeaderChange {
    pub time_ns: u64,
    pub previous: NodeId,
    pub leader: NodeId,
}

/// The changes after which the new leader has served in the place of another one that had.
///
/// `has_served` says whether a write was acknowledged in a span of time, at any node but the given one. If a successor serves
/// nobody, and the old leader then returns, neither change is a failover.
pub(super) fn failovers(
    info: &RunInfo,
    changes: &[LeaderChange],
    has_served: impl Fn(Range<u64>, NodeId) -> bool,
) -> Vec<LeaderChange> {
    let mut failovers = Vec::new();
    // The last leader of each replica set that has served.
    let mut serving = BTreeMap::new();
    for (position, change) in changes.iter().enumerate() {
        let replica_set = info.replica_set_of(change.leader);
        let next =
            changes[position + 1..].iter().find(|later| info.replica_set_of(later.leader) == replica_set);
        let tenure_ns = change.time_ns..next.map_or(u64::MAX, |next| next.time_ns);

        let last = serving.entry(replica_set).or_insert(change.previous);
        if *last != change.leader && has_served(tenure_ns, change.previous) {
            *last = change.leader;
            failovers.push(*change);
        }
    }
    failovers
}

/// Collects the moments at which a node has taken the place of another leader of its replica set.
///
/// A deposed leader may go on claiming to lead, and not all systems have terms. So a change is the moment at which a node *begins* to
/// claim the lead.
pub(crate) struct LeaderChanges<'a> {
    info: &'a RunInfo,
    /// The nodes whose last answer has claimed the lead, and those that have answered at all.
    claimants: BTreeSet<NodeId>,
    known: BTreeSet<NodeId>,
    /// The latest leader of each replica set.
    leaders: BTreeMap<&'a str, NodeId>,
    pub found: Vec<LeaderChange>,
}

impl<'a> LeaderChanges<'a> {
    pub fn new(info: &'a RunInfo) -> Self {
        Self {
            info,
            claimants: BTreeSet::new(),
            known: BTreeSet::new(),
            leaders: BTreeMap::new(),
            found: Vec::new(),
        }
    }

    /// Adds the next sample, in order of time.
    pub fn add(&mut self, sample: &StatusSample) {
        let Some(status) = &sample.status else { return };
        let node = sample.node;
        // In a system with several leaders, each claims the lead in its first answer.
        let is_first_answer = self.known.insert(node);
        if !status.is_leader() {
            self.claimants.remove(&node);
        } else if self.claimants.insert(node) {
            let previous = self.leaders.insert(self.info.replica_set_of(node), node);
            if let Some(previous) = previous.filter(|previous| *previous != node && !is_first_answer) {
                self.found.push(LeaderChange { time_ns: sample.time, previous, leader: node });
            }
        }
    }
}
