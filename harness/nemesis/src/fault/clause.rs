//! Describes a fault as a clause in a sentence.

use std::collections::BTreeSet;

use ordalia_node::{NodeGroup, NodeId};

use crate::fault::label::{isolated, links_label, percent, sides};
use crate::{Injection, Link, LinkChange, Version};

/// The maximum number of group names in one clause. Above this, the names are omitted to keep the clause readable.
const MAX_GROUPS: usize = 3;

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
    /// Returns the name of a node's group. Returns `None` for primaries and replicas, because they swap roles in a
    /// failover, which would make the name misleading.
    fn group_name_of(&self, node: NodeId) -> Option<&str> {
        let group = self.groups.iter().find(|group| group.nodes.contains(&node))?;
        let changes_places = group.elects && group.replica_set.is_some();
        (!changes_places).then_some(group.name.as_str())
    }

    /// Formats nodes with their group names: `n2 (cache)`, `n1 (db), n3 and n4 (app)`.
    fn with_group_names(&self, nodes: &[NodeId]) -> String {
        let mut groups: Vec<(Option<&str>, Vec<NodeId>)> = Vec::new();
        for &node in BTreeSet::from_iter(nodes) {
            let group = self.group_name_of(node);
            match groups.iter().position(|(other, _)| *other == group) {
                Some(at) => groups[at].1.push(node),
                None => groups.push((group, vec![node])),
            }
        }
        if groups.is_empty() || groups.len() > MAX_GROUPS {
            return named(nodes);
        }

        // List unlabelled nodes last, so that the next group's name does not appear to apply to them.
        groups.sort_by_key(|(group, _)| group.is_none());
        let mut parts = Vec::new();
        for (group, members) in &groups {
            parts.push(match group {
                Some(group) => format!("{} ({group})", named(members)),
                None => named(members),
            });
        }
        parts.join(", ")
    }

    /// Builds a passive clause: `the leader n2 was killed`, `n1 and n3 (cache) were killed`.
    fn were(&self, nodes: &[NodeId], what: &str) -> String {
        let subject = self.with_group_names(nodes);
        match nodes {
            [one] if Some(*one) == self.leader => format!("the leader {subject} was {what}"),
            [_] => format!("{subject} was {what}"),
            _ => format!("{subject} were {what}"),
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

fn describe_links(links: &[Link], change: LinkChange, context: &ClusterContext<'_>) -> String {
    if let (LinkChange::Cut(_), Some(isolated)) = (change, isolated(links)) {
        return context.star(&isolated);
    }
    let what = match (change, sides(links)) {
        (LinkChange::Cut(_), Some((mut sides, true))) => {
            sides.sort_by_key(Vec::len);
            return context.were(&sides[0], &format!("cut off from {}", named(&sides[1])));
        }
        (LinkChange::Cut(_), Some(([from, to], false))) => {
            return format!(
                "messages from {} did not reach {}",
                context.with_group_names(&from),
                context.with_group_names(&to)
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
    pub fn clause(&self, context: &ClusterContext<'_>) -> String {
        match self {
            Injection::Kill(nodes) => context.were(nodes, "killed"),
            Injection::PowerLoss { nodes, .. } => context.were(nodes, "hit by a power loss"),
            Injection::Pause(nodes) => context.were(nodes, "paused"),
            Injection::Stall { nodes, .. } => {
                format!("{} had stalling threads", context.with_group_names(nodes))
            }
            Injection::CutClients(nodes) => context.were(nodes, "cut off from the clients"),
            Injection::ResetClients { nodes, .. } => {
                format!("client connections to {} were reset", context.with_group_names(nodes))
            }
            Injection::DelayClients { nodes, .. } => {
                format!("client connections to {} were slow", context.with_group_names(nodes))
            }
            Injection::Crash { nodes, .. } => context.were(nodes, "killed in the middle of a step"),
            Injection::Byzantine { nodes, strategy } => {
                format!(
                    "{} turned Byzantine ({})",
                    context.with_group_names(nodes),
                    format!("{strategy:?}").to_lowercase()
                )
            }
            Injection::Clock { nodes, .. } => format!("{} had clock skew", context.with_group_names(nodes)),
            Injection::Disk { nodes, .. } => format!("{} had a faulty disk", context.with_group_names(nodes)),
            Injection::Leave { nodes, .. } => context.were(nodes, "temporarily removed from the cluster"),
            Injection::Restart { nodes, to: Some(Version::New), .. } => context.were(nodes, "upgraded"),
            Injection::Restart { nodes, to: Some(Version::Old), .. } => context.were(nodes, "downgraded"),
            Injection::Restart { nodes, to: None, .. } => context.were(nodes, "stopped and restarted"),
            Injection::Custom { name, nodes, .. } => context.were(nodes, &format!("hit by the {name} fault")),
            Injection::Links { links, change } => describe_links(links, *change, context),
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
        let context = ClusterContext { nodes: &all, groups: &[], leader: Some(all[0]) };
        assert_eq!(Injection::Kill(all.clone()).clause(&context), "n1–n5 were killed");
        let cut = Fault::cut(&all[2..3], 5).resolve(&Roles::default(), &all).unwrap();
        assert_eq!(cut.clause(&context), "n3 was cut off from n1, n2, n4 and n5");
        assert_eq!(Injection::Pause(vec![all[0]]).clause(&context), "the leader n1 was paused");
        let star = Injection::Links { links: all_links(&all[..4]), change: LinkChange::Cut(CutMode::Drop) };
        assert_eq!(star.clause(&context), "all links were cut except those to and from n5");
    }

    #[test]
    fn clause_names_groups_except_primary_and_replica() {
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
        let context = ClusterContext { nodes: &all, groups: &groups, leader: Some(all[1]) };
        let killed = |nodes: &[NodeId]| Injection::Kill(nodes.to_vec()).clause(&context);
        assert_eq!(killed(&all[2..3]), "n3 (cache) was killed");
        assert_eq!(killed(&all[2..]), "n3 (cache), n4 and n5 (app) were killed");
        assert_eq!(killed(&all[1..2]), "the leader n2 was killed");
    }
}
