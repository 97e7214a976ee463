//! Node groups within a cluster.

use serde::{Deserialize, Serialize};

use crate::NodeId;

/// A set of nodes that perform the same function, such as one role in a target file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeGroup {
    /// The name used in fault selections and reports, such as `ensemble`.
    pub name: String,
    /// The members of the group, in ascending order.
    pub nodes: Vec<NodeId>,
    /// Whether clients may send requests to the group.
    pub takes_clients: bool,
    /// Whether a node may reject requests that another node serves, like a follower that does not forward to
    /// its leader. If false, a run is valid only if every client-facing node serves every kind of operation
    /// at the end.
    pub followers_refuse: bool,
    /// Whether the members elect a leader. Other groups are never queried for one.
    pub elects: bool,
    /// The replica set that the group belongs to. Groups in the same set hold the same data and share one
    /// leader, like a primary and its replicas, which swap roles on failover. If `None`, the group forms its
    /// own replica set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replica_set: Option<String>,
}

impl NodeGroup {
    /// Creates a leaderless group that does not accept clients.
    pub fn new(name: &str, nodes: Vec<NodeId>) -> Self {
        Self {
            name: name.to_owned(),
            nodes,
            takes_clients: false,
            followers_refuse: false,
            elects: false,
            replica_set: None,
        }
    }

    /// Creates a single group in which all nodes accept clients and elect a leader.
    pub fn all_electing(nodes: u16) -> Vec<Self> {
        vec![Self { takes_clients: true, elects: true, ..Self::new("nodes", NodeId::all(nodes)) }]
    }

    /// Creates a single leaderless group in which all nodes accept clients.
    pub fn all_leaderless(nodes: u16) -> Vec<Self> {
        vec![Self { takes_clients: true, ..Self::new("nodes", NodeId::all(nodes)) }]
    }

    /// Creates two leaderless groups that do not accept clients: `first` contains the first `size` nodes, and
    /// `second` the rest.
    pub fn split(nodes: u16, (first, size): (&str, u16), second: &str) -> (Self, Self) {
        let (head, tail) = NodeId::all(nodes).into_iter().partition(|node| node.number() <= size);
        (Self::new(first, head), Self::new(second, tail))
    }

    /// Merges the groups in each replica set into one group named after the set. Empty groups are omitted.
    pub fn replica_sets(groups: &[Self]) -> Vec<Self> {
        let mut sets: Vec<Self> = Vec::new();
        for group in groups.iter().filter(|group| !group.nodes.is_empty()) {
            let Some(name) = &group.replica_set else {
                sets.push(group.clone());
                continue;
            };
            match sets.iter_mut().find(|set| set.replica_set == group.replica_set) {
                Some(set) => {
                    set.nodes.extend(&group.nodes);
                    set.nodes.sort_unstable();
                }
                None => sets.push(Self { name: name.clone(), ..group.clone() }),
            }
        }
        sets
    }

    /// Returns the nodes in all groups that accept clients, or all nodes if no group does.
    pub fn for_clients(groups: &[Self]) -> Vec<NodeId> {
        let has_entry = groups.iter().any(|group| group.takes_clients && !group.nodes.is_empty());
        let entries = groups.iter().filter(|group| group.takes_clients || !has_entry);
        entries.flat_map(|group| group.nodes.iter().copied()).collect()
    }

    /// Returns the nodes that elect the main leader: the members of the first replica set that holds
    /// elections. "The leader" means the main leader unless a group is specified.
    pub fn electing(groups: &[Self]) -> Vec<NodeId> {
        let main = Self::replica_sets(groups).into_iter().find(|set| set.elects);
        main.map(|set| set.nodes).unwrap_or_default()
    }

    /// Returns the nodes that elect the named group's leader. Falls back to the main leader's voters if
    /// `name` is `None` or the group has no leader of its own.
    pub fn electing_for(groups: &[Self], name: Option<&str>) -> Vec<NodeId> {
        let named = groups.iter().find(|group| Some(group.name.as_str()) == name && group.has_own_leader());
        named.map_or_else(|| Self::electing(groups), |group| group.nodes.clone())
    }

    /// Returns the multi-node groups that have their own leader, distinct from the main leader.
    pub fn with_other_leaders(groups: &[Self]) -> Vec<&Self> {
        let main = Self::electing(groups);
        let is_other = |group: &&Self| group.has_own_leader() && group.nodes.len() > 1 && group.nodes != main;
        groups.iter().filter(is_other).collect()
    }

    /// Returns true if another node could take over from the main leader or, if there is none, from a node that serves
    /// clients.
    pub fn is_replicated(groups: &[Self]) -> bool {
        match Self::electing(groups).len() {
            0 => Self::for_clients(groups).len() > 1,
            electors => electors > 1,
        }
    }

    /// Returns true if the main leader's voters can still form a majority after losing one node.
    pub fn has_spare_elector(groups: &[Self]) -> bool {
        Self::electing(groups).len() > 2
    }

    /// Returns true if the group's leader is always one of its own members.
    pub fn has_own_leader(&self) -> bool {
        self.elects && self.replica_set.is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A primary and a replica that share a leader, and a metadata service with its own.
    fn groups() -> Vec<NodeGroup> {
        let group = |name, node| NodeGroup { elects: true, ..NodeGroup::new(name, vec![NodeId::new(node)]) };
        let data = |name, node| NodeGroup {
            takes_clients: true,
            replica_set: Some("data".to_owned()),
            ..group(name, node)
        };
        vec![data("primary", 1), data("replica", 2), group("metadata", 3)]
    }

    #[test]
    fn the_groups_of_a_replica_set_elect_together() {
        assert_eq!(NodeGroup::electing(&groups()), NodeId::all(2));
        assert_eq!(NodeGroup::electing_for(&groups(), Some("replica")), NodeId::all(2));
    }

    #[test]
    fn another_group_elects_alone() {
        assert_eq!(NodeGroup::electing_for(&groups(), Some("metadata")), [NodeId::new(3)]);
    }

    #[test]
    fn clients_use_all_groups_that_take_them() {
        assert_eq!(NodeGroup::for_clients(&groups()), NodeId::all(2));
    }
}
