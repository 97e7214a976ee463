//! Finds the changes of leaders in the statuses of the nodes.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_node::NodeId;
use ordalia_store::record::{RunInfo, StatusSample};

/// The times at which a node has taken the place of another leader of its replica set.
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
    pub times_ns: Vec<u64>,
}

impl<'a> LeaderChanges<'a> {
    pub fn new(info: &'a RunInfo) -> Self {
        Self {
            info,
            claimants: BTreeSet::new(),
            known: BTreeSet::new(),
            leaders: BTreeMap::new(),
            times_ns: Vec::new(),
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
            if previous.is_some_and(|previous| previous != node) && !is_first_answer {
                self.times_ns.push(sample.time);
            }
        }
    }
}
