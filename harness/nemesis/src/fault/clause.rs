//! Describes a fault as a clause in a sentence.

use std::collections::BTreeSet;

use ordalia_node::{NodeGroup, NodeId};

use crate::fault::label::{isolated, links_label, percent, sides};
use crate::{Injection, Link, LinkChange, Version};

/// The maximum number of group names in one clause. More would obscure what happened.
const MAX_ROLES: usize = 3;

/// Formats a set of nodes: `n2`, `n1 and n3`, `n1–n5`.
pub(crate) fn named(nodes: &[NodeId]) -> String {
    let nodes = Vec::from_iter(BTreeSet::from_iter(nodes));
    match nodes[..] {
        [] => "no node".to_owned(),
        [one] => one.to_string(),
        [first, _, .., last] if usize::from(last.number() - first.number()) + 1 == nodes.len() => {
            format!("{first}–{last}")
        }
        [first, ..] if nodes.len() > 8 => format!("{first} and {} other nodes", nodes.len() - 1),
        [ref others @ .., last] => {
            format!("{} and {last}", others.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "))
        }
    }
}

/// The cluster state needed to describe a fault.
#[derive(Clone, Copy, Debug, Default)]
pub struct ClusterContext<'a> {
    /// All nodes in the cluster. May be empty if they are unknown.
    pub nodes: &'a [NodeId],
    /// The node groups. Empty if all nodes are in one group.
    pub groups: &'a [NodeGroup],
    /// The leader when the fault began, if there was one.
    pub leader: Option<NodeId>,
}

impl ClusterContext<'_> {
    /// Returns the name of a node's group. Primaries and replicas swap roles in a failover, so their group names would
    /// be misleading and are omitted.
    fn role_of(&self, node: NodeId) -> Option<&str> {
        let group = self.groups.iter().find(|group| group.nodes.contains(&node))?;
        let changes_places = group.elects && group.replica_set.is_some();
        (!changes_places).then_some(group.name.as_str())
    }

    /// Formats nodes with their group names: `n2 (cache)`, `n1 (db), n3 and n4 (app)`.
    fn with_roles(&self, nodes: &[NodeId]) -> String {
        let mut roles: Vec<(Option<&str>, Vec<NodeId>)> = Vec::new();
        for &node in BTreeSet::from_iter(nodes) {
            let role = self.role_of(node);
            match roles.iter().position(|(other, _)| *other == role) {
                Some(at) => roles[at].1.push(node),
                None => roles.push((role, vec![node])),
            }
        }
        if roles.is_empty() || roles.len() > MAX_ROLES {
            return named(nodes);
        }

        // List unlabelled nodes last, so that the next group's name does not appear to apply to them.
        roles.sort_by_key(|(role, _)| role.is_none());
        let mut parts = Vec::new();
        for (role, members) in &roles {
            parts.push(match role {
                Some(role) => format!("{} ({role})", named(members)),
                None => named(members),
            });
        }
        parts.join(", ")
    }

    /// Builds a passive clause: `the leader n2 was killed`, `n1 and n3 (cache) were killed`.
    fn were(&self, nodes: &[NodeId], what: &str) -> String {
        let cluster = self.with_roles(nodes);
        match nodes {
            [one] if Some(*one) == self.leader => format!("the leader {cluster} was {what}"),
            [_] => format!("{cluster} was {what}"),
            _ => format!("{cluster} were {what}"),
        }
    }

    /// Describes nodes that are all cut off from each other. If exactly one other node remains, it is the hub of a
    /// star.
    fn star(&self, isolated: &[NodeId]) -> String {
        match self.nodes.iter().filter(|node| !isolated.contains(node)).collect::<Vec<_>>()[..] {
            [hub] => format!("all links were cut except those to and from {hub}"),
            _ => self.were(isolated, "cut off from each other"),
        }
    }
}

fn describe_links(links: &[Link], change: LinkChange, around: &ClusterContext<'_>) -> String {
    if let (LinkChange::Cut(_), Some(isolated)) = (change, isolated(links)) {
        return around.star(&isolated);
    }
    let what = match (change, sides(links)) {
        (LinkChange::Cut(_), Some((mut sides, true))) => {
            sides.sort_by_key(Vec::len);
            return around.were(&sides[0], &format!("cut off from {}", named(&sides[1])));
        }
        (LinkChange::Cut(_), Some(([from, to], false))) => {
            return format!(
                "messages from {} did not reach {}",
                around.with_roles(&from),
                around.with_roles(&to)
            );
        }
        (LinkChange::Cut(_), None) => "links were cut".to_owned(),
        (LinkChange::Delay { delay_ms, .. }, _) => format!("messages were delayed by {delay_ms} ms"),
        (LinkChange::Loss(share), _) => format!("{} of the messages were lost", percent(share)),
        (LinkChange::Duplicate(_), _) => "messages were duplicated".to_owned(),
        (LinkChange::Reorder(_), _) => "messages were reordered".to_owned(),
        (LinkChange::Bandwidth(_) | LinkChange::Jam { .. }, _) => "links were slow".to_owned(),
        (LinkChange::Hold(_), _) => "messages of one type were held back".to_owned(),
        (LinkChange::Replay(_), _) => "old messages were redelivered".to_owned(),
    };
    format!("{what} ({})", links_label(links))
}

impl Injection {
    /// Describes what the fault did: `n1–n5 were killed`, `n3 was cut off from n1 and n2`.
    pub fn clause(&self, around: &ClusterContext<'_>) -> String {
        match self {
            Injection::Kill(nodes) => around.were(nodes, "killed"),
            Injection::PowerLoss { nodes, .. } => around.were(nodes, "hit by a power loss"),
            Injection::Pause(nodes) => around.were(nodes, "paused"),
            Injection::Stall { nodes, .. } => format!("{} had stalling threads", around.with_roles(nodes)),
            Injection::CutClients(nodes) => around.were(nodes, "cut off from the clients"),
            Injection::ResetClients { nodes, .. } => {
                format!("client connections to {} were reset", around.with_roles(nodes))
            }
            Injection::Crash { nodes, .. } => around.were(nodes, "killed in the middle of a step"),
            Injection::Byzantine { nodes, strategy } => {
                format!(
                    "{} turned Byzantine ({})",
                    around.with_roles(nodes),
                    format!("{strategy:?}").to_lowercase()
                )
            }
            Injection::Clock { nodes, .. } => format!("{} had clock skew", around.with_roles(nodes)),
            Injection::Disk { nodes, .. } => format!("{} had a faulty disk", around.with_roles(nodes)),
            Injection::Leave { nodes, .. } => around.were(nodes, "temporarily removed from the cluster"),
            Injection::Restart { nodes, to: Some(Version::New), .. } => around.were(nodes, "upgraded"),
            Injection::Restart { nodes, to: Some(Version::Old), .. } => around.were(nodes, "downgraded"),
            Injection::Restart { nodes, to: None, .. } => around.were(nodes, "stopped and restarted"),
            Injection::Custom { name, nodes, .. } => around.were(nodes, &format!("hit by the {name} fault")),
            Injection::Links { links, change } => describe_links(links, *change, around),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fault::links::all_links;
    use crate::{CutMode, Fault, Roles};

    #[test]
    fn a_clause_names_the_nodes() {
        let all = NodeId::all(5);
        let around = ClusterContext { nodes: &all, groups: &[], leader: Some(all[0]) };
        assert_eq!(Injection::Kill(all.clone()).clause(&around), "n1–n5 were killed");
        let cut = Fault::cut(&all[2..3], 5).resolve(&Roles::default(), &all).unwrap();
        assert_eq!(cut.clause(&around), "n3 was cut off from n1, n2, n4 and n5");
        assert_eq!(Injection::Pause(vec![all[0]]).clause(&around), "the leader n1 was paused");
        let star = Injection::Links { links: all_links(&all[..4]), change: LinkChange::Cut(CutMode::Drop) };
        assert_eq!(star.clause(&around), "all links were cut except those to and from n5");
    }

    #[test]
    fn a_clause_names_the_roles_that_nodes_keep() {
        let all = NodeId::all(5);
        let replicated = |name: &str, node: NodeId| NodeGroup {
            elects: true,
            replica_set: Some("nodes".to_owned()),
            ..NodeGroup::new(name, vec![node])
        };
        let groups = [
            replicated("primary", all[0]),
            replicated("replica", all[1]),
            NodeGroup::new("cache", vec![all[2]]),
            NodeGroup::new("app", all[3..].to_vec()),
        ];
        let around = ClusterContext { nodes: &all, groups: &groups, leader: Some(all[1]) };
        let killed = |nodes: &[NodeId]| Injection::Kill(nodes.to_vec()).clause(&around);
        assert_eq!(killed(&all[2..3]), "n3 (cache) was killed");
        assert_eq!(killed(&all[2..]), "n3 (cache), n4 and n5 (app) were killed");
        assert_eq!(killed(&all[1..2]), "the leader n2 was killed");
    }
}
