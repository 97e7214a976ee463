//! Voters and quorum size under a node's latest configuration (Ongaro's dissertation §4.1).

use std::collections::BTreeSet;

use ordalia_node::NodeId;

use crate::bugs::Bug;
use crate::{Cx, Raft, StateMachine};

impl<S: StateMachine> Raft<S> {
    /// Returns the members in this node's latest configuration.
    pub fn voters(&self) -> BTreeSet<NodeId> {
        match self.log.configuration() {
            Some(configuration) => configuration.voters.clone(),
            None => self.peers.iter().copied().chain([self.id]).collect(),
        }
    }

    pub(crate) fn is_voter(&self, node: NodeId) -> bool {
        self.log.configuration().is_none_or(|configuration| configuration.voters.contains(&node))
    }

    pub(crate) fn voter_count(&self) -> usize {
        self.log.configuration().map_or(self.peers.len() + 1, |configuration| configuration.voters.len())
    }

    /// Returns the number of voters that form a majority.
    pub(crate) fn quorum(&self, cx: &Cx<'_, S>) -> usize {
        if self.settings.bugs.has(Bug::QuorumOfAlive) {
            let window = self.settings.longest_timeout();
            let alive = self.last_peer_contact.values().filter(|at| cx.now().since(**at) < window).count();
            return alive.div_ceil(2) + 1;
        }
        self.voter_count() / 2 + 1
    }

    /// Returns whether this node knows that its latest configuration is committed.
    pub(crate) fn is_configuration_committed(&self) -> bool {
        self.log.configuration_index() <= self.commit_index
    }

    /// Returns whether this node knows that its removal is committed. Until then, it may still lead or stand for
    /// election, because the cluster may need it in order to commit the removal (Ongaro's dissertation §4.2.2).
    pub(crate) fn is_removed(&self) -> bool {
        !self.is_voter(self.id) && self.is_configuration_committed()
    }
}
