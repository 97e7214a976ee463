//! Transfers a schedule to a larger cluster, so that a comparison across sizes has the same faults at the same times.
//!
//! Each fault keeps its role. One node or a minority stays as it is, while a half, a majority or all of a group's nodes grow with
//! the group. On the network, an added node behaves like a node on the larger side of the cut.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use ordalia_node::{NodeGroup, NodeId};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::fault::links::all_links;
use crate::{Fault, Link, PartitionShape, Schedule, TimedFault};

/// A group of the larger cluster.
struct GrownGroup {
    /// The counterparts of the nodes of the smaller cluster.
    kept: Vec<NodeId>,
    added: Vec<NodeId>,
}

struct Growth {
    /// The new ID of each node of the smaller cluster.
    renamed: BTreeMap<NodeId, NodeId>,
    groups: Vec<GrownGroup>,
}

impl Schedule {
    /// Returns the schedule for a cluster of `nodes` nodes with the groups `after`, instead of its own with the groups `before`.
    ///
    /// # Panics
    /// Panics if the new cluster is smaller.
    #[must_use]
    pub fn resized(&self, before: &[NodeGroup], nodes: u16, after: &[NodeGroup]) -> Self {
        assert!(nodes >= self.nodes, "a schedule is generated for the smallest cluster");
        let whole = || Growth::new(vec![(NodeId::all(self.nodes), NodeId::all(nodes))]);
        let growth = Growth::of_groups(before, after)
            .filter(|growth| growth.renamed.len() == usize::from(self.nodes))
            .unwrap_or_else(whole);
        let faults = self.faults.iter().map(|timed| growth.apply(timed)).collect();
        Self { nodes, leader: self.leader.map(|leader| growth.renamed[&leader]), faults, ..self.clone() }
    }
}

impl Growth {
    /// Pairs the nodes of each group in the two clusters.
    fn new(pairs: Vec<(Vec<NodeId>, Vec<NodeId>)>) -> Self {
        let mut growth = Self { renamed: BTreeMap::new(), groups: Vec::new() };
        for (before, mut kept) in pairs {
            let added = kept.split_off(before.len());
            growth.renamed.extend(before.into_iter().zip(kept.iter().copied()));
            growth.groups.push(GrownGroup { kept, added });
        }
        growth
    }

    /// Returns `None` unless the larger cluster has each group, with at least as many nodes.
    fn of_groups(before: &[NodeGroup], after: &[NodeGroup]) -> Option<Self> {
        let pair = |group: &NodeGroup| {
            let grown = after
                .iter()
                .find(|grown| grown.name == group.name && grown.nodes.len() >= group.nodes.len())?;
            Some((group.nodes.clone(), grown.nodes.clone()))
        };
        Some(Self::new(before.iter().map(pair).collect::<Option<_>>()?))
    }

    fn apply(&self, timed: &TimedFault) -> TimedFault {
        let shape = if let Fault::Partition(partition) = &timed.fault { Some(partition.shape) } else { None };
        let mut fault = Value::Object(timed.fault.to_json_fields());
        self.grow(&mut fault, "", shape);
        let rename = |node: Option<NodeId>| node.map(|node| self.renamed[&node]);
        let mut until = timed.until.clone();
        if let Some(until) = &mut until {
            until.node = rename(until.node);
        }
        TimedFault {
            fault: serde_json::from_value(fault).expect("only nodes were replaced"),
            leader: rename(timed.leader),
            trigger_node: rename(timed.trigger_node),
            until,
            ..timed.clone()
        }
    }

    /// Replaces the nodes and links in the member of a fault with this key.
    fn grow(&self, value: &mut Value, key: &str, shape: Option<PartitionShape>) {
        let rename = |node: NodeId| self.renamed[&node];
        if let Value::Object(members) = value {
            for (key, member) in members {
                self.grow(member, key, shape);
            }
        } else if let ("nodes", Ok(nodes)) = (key, Vec::<NodeId>::deserialize(&*value)) {
            *value = json!(self.grow_nodes(nodes.into_iter().map(rename).collect()));
        } else if let ("links", Ok(links)) = (key, Vec::<Link>::deserialize(&*value)) {
            let links = links.into_iter().map(|link| Link { from: rename(link.from), to: rename(link.to) });
            *value = json!(self.grow_links(&links.collect(), shape));
        } else if let ("hub" | "node", Ok(node)) = (key, NodeId::deserialize(&*value)) {
            *value = json!(rename(node));
        }
    }

    fn grow_nodes(&self, mut nodes: Vec<NodeId>) -> Vec<NodeId> {
        for GrownGroup { kept, added } in &self.groups {
            let affected = kept.iter().filter(|node| nodes.contains(node)).count();
            let size = kept.len() + added.len();
            let wanted = match affected {
                _ if affected <= 1 || 2 * affected < kept.len() => affected,
                _ if affected == kept.len() => size,
                _ if 2 * affected == kept.len() => size / 2,
                _ => affected.max(size / 2 + 1),
            };
            nodes.extend(&added[..wanted - affected]);
        }
        nodes
    }

    fn grow_links(&self, links: &BTreeSet<Link>, shape: Option<PartitionShape>) -> Vec<Link> {
        let degree =
            |node: &NodeId| links.iter().filter(|link| link.from == *node || link.to == *node).count();
        let affected =
            Vec::from_iter(self.groups.iter().filter(|group| group.kept.iter().any(|node| degree(node) > 0)));
        if affected.iter().all(|group| group.added.is_empty()) {
            return links.iter().copied().collect();
        }

        let mut order = Vec::from_iter(affected.iter().flat_map(|group| group.kept.iter().copied()));
        let has_all_links = shape.is_none() && all_links(&order).iter().all(|link| links.contains(link));
        order.sort_by_key(|node| Reverse(degree(node)));
        let before_last = order.len() - 1;
        order.splice(before_last..before_last, affected.iter().flat_map(|group| group.added.iter().copied()));
        if let Some(cut) = shape.and_then(|shape| shape.balanced_cut(&order)) {
            return cut;
        }

        // Each added node has the links of a model in its group. In a star, that must not be the hub.
        let is_star = shape == Some(PartitionShape::Star);
        let mut models = BTreeMap::new();
        for GrownGroup { kept, added } in affected {
            let model =
                kept.iter().filter(|node| !is_star || degree(node) > 0).min_by_key(|node| degree(node));
            models.extend(added.iter().map(|node| (*node, *model.expect("the group has an affected node"))));
        }
        let model = |node: NodeId| models.get(&node).copied().unwrap_or(node);
        let mut grown = all_links(&order);
        grown.retain(|link| match Link::from((model(link.from), model(link.to))) {
            Link { from, to } if from == to => is_star || has_all_links,
            modelled => links.contains(&modelled),
        });
        grown
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fault::links::both_ways;
    use crate::{AllowedFaults, CutMode, FaultSelection, Kill, Partition, Targets, generate};

    fn ids(numbers: &[u16]) -> Vec<NodeId> {
        numbers.iter().map(|number| NodeId::new(*number)).collect()
    }

    fn kill(numbers: &[u16]) -> Fault {
        Kill { targets: Targets::Nodes(ids(numbers)) }.into()
    }

    fn cut(shape: PartitionShape, one: &[u16], other: &[u16]) -> Fault {
        Partition { shape, links: both_ways(&ids(one), &ids(other)), mode: CutMode::Drop, hub: None }.into()
    }

    #[test]
    fn faults_keep_their_roles() {
        use PartitionShape::{Halves, One};
        for (three, five) in [
            (kill(&[2]), kill(&[2])),
            (kill(&[1, 3]), kill(&[1, 3, 4])),
            (kill(&[1, 2, 3]), kill(&[1, 2, 3, 4, 5])),
            (cut(One, &[2], &[1, 3]), cut(One, &[2], &[1, 3, 4, 5])),
            (cut(Halves, &[2], &[1, 3]), cut(Halves, &[1, 2], &[3, 4, 5])),
        ] {
            let schedule = Schedule::new(3, None, vec![TimedFault::new(1, 9, three)]);
            assert_eq!(schedule.resized(&[], 5, &[]).faults[0].fault, five);
        }
    }

    #[test]
    fn a_fault_follows_its_group() {
        let groups = |nodes| <[_; 2]>::from(NodeGroup::split(nodes, ("replicas", nodes - 1), "service"));
        let schedule = Schedule::new(3, None, vec![TimedFault::new(1, 9, kill(&[3]))]);
        assert_eq!(schedule.resized(&groups(3), 5, &groups(5)).faults[0].fault, kill(&[5]));
    }

    #[test]
    fn every_kind_keeps_its_times_and_stays_valid() {
        let selection = FaultSelection::parse_for("all", &AllowedFaults::everything()).unwrap();
        let outline = |schedule: &Schedule| {
            Vec::from_iter(
                schedule
                    .faults
                    .iter()
                    .map(|timed| (timed.at_ms, timed.for_ms, timed.fault.kind(), timed.fault.role())),
            )
        };
        for (before, after) in [(2, 3), (3, 3), (3, 4), (3, 7), (4, 9)] {
            let small = generate(before.into(), before, 300_000, &selection);
            let large = small.resized(&[], after, &[]);
            assert_eq!((large.check(), outline(&large)), (Ok(()), outline(&small)), "{before} to {after}");
            assert_eq!(large == small, before == after);
        }
    }
}
