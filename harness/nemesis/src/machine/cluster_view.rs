//! The cluster view: each node's latest status, and the roles derived from those statuses.

use std::borrow::Borrow;
use std::collections::BTreeMap;

use ordalia_node::{FaultTrigger, NodeId, Status};

use crate::Roles;

/// A node that claims to be the leader, and its term if the algorithm has terms.
pub type Leader = (NodeId, Option<u64>);

/// The latest status of each node.
#[derive(Clone, Debug, Default)]
pub struct ClusterView {
    last: BTreeMap<NodeId, Option<Status>>,
}

impl ClusterView {
    /// Stores a node's status, or `None` if it did not respond.
    pub fn update(&mut self, node: NodeId, status: Option<Status>) {
        self.last.insert(node, status);
    }

    /// Returns the node that claims leadership in the highest term, along with that term.
    pub fn leader(&self) -> Option<Leader> {
        Self::leader_among(self.last.iter().filter_map(|(node, status)| Some((*node, status.as_ref()?))))
    }

    /// Returns the [leader](Self::leader) of a view with these statuses, which are in the order of their nodes.
    pub fn leader_among(statuses: impl Iterator<Item = (NodeId, impl Borrow<Status>)>) -> Option<Leader> {
        let claimants = statuses.filter(|(_, status)| status.borrow().is_leader());
        claimants.map(|(node, status)| (node, status.borrow().term)).max_by_key(|(_, term)| *term)
    }

    /// Returns the leader that was elected after `before`, if any. If the system has no terms, any other node that
    /// claims leadership qualifies, even while `before` still claims it too. `co_leaders` lists nodes that already led
    /// other shards, and so do not count as successors.
    pub fn successor(&self, before: Option<Leader>, co_leaders: &[Leader]) -> Option<Leader> {
        let elected =
            self.claimants().filter(|leader| is_new_leader(before, *leader) && !co_leaders.contains(leader));
        elected.max_by_key(|(_, term)| *term)
    }

    /// Returns the leaders other than [the main one](Self::leader), as in a system with one leader per shard. If there
    /// are any, unresponsive nodes are included too, because they may also be leaders.
    pub(crate) fn co_leaders(&self) -> Vec<Leader> {
        let leader = self.leader();
        let mut others = Vec::from_iter(self.claimants().filter(|other| Some(*other) != leader));
        if !others.is_empty() {
            let silent = self.last.iter().filter(|(_, status)| status.is_none());
            others.extend(silent.map(|(node, _)| (*node, None)));
        }
        others
    }

    /// Returns true if a node responded and does not claim to be a leader.
    pub(crate) fn is_follower(&self, node: NodeId) -> bool {
        self.last.get(&node).and_then(Option::as_ref).is_some_and(|status| !status.is_leader())
    }

    /// Iterates over the nodes that claim to be a leader.
    fn claimants(&self) -> impl Iterator<Item = Leader> {
        let statuses = self.last.iter().filter_map(|(node, status)| Some((*node, status.as_ref()?)));
        statuses.filter(|(_, status)| status.is_leader()).map(|(node, status)| (node, status.term))
    }

    /// Returns true if all nodes respond and agree that one of them is the leader, or if the nodes have
    /// neither leaders nor terms. Nodes that were never polled are ignored.
    pub fn settled(&self) -> bool {
        let Some(statuses) = self.last.values().map(Option::as_ref).collect::<Option<Vec<_>>>() else {
            return false;
        };
        let leaderless = statuses.iter().all(|status| status.leader.is_none() && status.term.is_none());
        let first = statuses.first().and_then(|status| status.leader);
        let first = first.filter(|leader| self.last.contains_key(leader));
        leaderless || first.is_some() && statuses.iter().all(|status| status.leader == first)
    }

    /// Returns true if all nodes respond but none reports a leader.
    pub fn names_no_leader(&self) -> bool {
        self.last.values().all(|status| status.as_ref().is_some_and(|status| status.leader.is_none()))
    }

    /// Iterates over the nodes whose status shows this trigger. Yields nothing if the trigger cannot be detected from a
    /// status.
    pub fn at(&self, trigger: &FaultTrigger) -> impl Iterator<Item = NodeId> {
        let is_there = |status: &Status| trigger.in_status.is_some_and(|is_there| is_there(status));
        self.last
            .iter()
            .filter(move |(_, status)| status.as_ref().is_some_and(is_there))
            .map(|(node, _)| *node)
    }

    /// Returns the current role assignments, such as the leader.
    pub fn roles(&self) -> Roles {
        Roles { leader: self.leader().map(|(node, _)| node), trigger: None, message: None }
    }
}

/// Whether `leader` was elected after `before`.
fn is_new_leader(before: Option<Leader>, leader: Leader) -> bool {
    match (before, leader) {
        (None, _) => true,
        (Some((_, Some(old))), (_, Some(new))) => new > old,
        (Some((old, _)), (new, _)) => new != old,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_leader_requires_a_later_term() {
        let a = NodeId::new(1);
        let b = NodeId::new(2);
        assert!(is_new_leader(None, (a, Some(3))));
        assert!(is_new_leader(Some((a, Some(3))), (a, Some(4))), "elected again");
        assert!(!is_new_leader(Some((a, Some(3))), (a, Some(3))));
        assert!(!is_new_leader(Some((a, Some(3))), (b, Some(2))), "deposed, but not aware of it");
        assert!(is_new_leader(Some((a, None)), (b, None)));
        assert!(!is_new_leader(Some((a, None)), (a, None)));
    }

    #[test]
    fn triggers_are_found_in_the_status() {
        let status = |role: &str| Some(Status { role: role.into(), ..Status::default() });
        let trigger = |in_status| FaultTrigger { name: "election", events: &[], in_status };
        let election = trigger(Some(|status: &Status| status.role == "candidate"));
        let mut view = ClusterView::default();
        view.update(NodeId::new(1), status("follower"));
        assert_eq!(view.at(&election).next(), None);
        view.update(NodeId::new(3), status("candidate"));
        assert_eq!(view.at(&election).next(), Some(NodeId::new(3)));
        assert_eq!(view.at(&trigger(None)).next(), None, "only a trace shows it");
    }

    #[test]
    fn nodes_are_settled_when_all_name_the_same_leader() {
        let status = |role: &str, leader: Option<u16>| {
            let leader = leader.map(NodeId::new);
            Some(Status { role: role.into(), term: Some(1), leader, ..Status::default() })
        };
        let mut view = ClusterView::default();
        view.update(NodeId::new(1), status("leader", Some(1)));
        view.update(NodeId::new(2), status("follower", None));
        assert!(!view.settled());
        view.update(NodeId::new(2), status("follower", Some(1)));
        assert!(view.settled());
        assert_eq!(view.roles().leader, Some(NodeId::new(1)));
        view.update(NodeId::new(2), None);
        assert!(!view.settled());
        view.update(NodeId::new(1), status("follower", Some(3)));
        view.update(NodeId::new(2), status("follower", Some(3)));
        assert!(!view.settled(), "the leader was never polled");
    }
}
