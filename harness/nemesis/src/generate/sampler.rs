//! Samples fault targets and parameters.

use std::collections::VecDeque;

use ordalia_node::NodeId;

use crate::fault::links::{all_links, both_ways, one_way};
use crate::fault::selection::NodeSelection;
use crate::generate::rng::Rng;
use crate::{ClusterUnderTest, CustomKind, Link, Role, Targets};

/// In a group larger than this, faults target a few nodes or all.
const LARGE: usize = 5;

/// The number of nodes that a fault targets in a large group, unless it targets all.
const FEW: usize = 3;

/// The random choices for a fault.
pub(crate) struct FaultSampler {
    pub(crate) rng: Rng,
    /// All nodes, in order.
    pub(crate) nodes: Vec<NodeId>,
    /// The nodes of each replica set, none of them empty.
    pub(crate) groups: Vec<Vec<NodeId>>,
    /// Whether the cluster has a leader.
    pub(crate) has_leader: bool,
    /// Whether partitions may divide the first of several groups alone.
    within_first: bool,
    /// The number of Byzantine nodes, and their IDs once they have been chosen.
    byzantine_nodes: (usize, Option<Vec<NodeId>>),
    /// The nodes whose data may be damaged, if their number is given.
    damaged_nodes: Option<Vec<NodeId>>,
    /// The nodes running the new version after the faults generated so far.
    pub(crate) upgraded: Vec<NodeId>,
    /// The custom faults, next one first. If there are none, this fault kind is never sampled.
    pub(crate) custom: VecDeque<CustomKind>,
    /// Whether the custom faults that are one-off events come in bursts.
    pub(crate) has_bursts: bool,
}

impl FaultSampler {
    pub(crate) fn new(cluster: &ClusterUnderTest, rng: Rng) -> Self {
        let groups = cluster.members();
        let mut nodes = groups.concat();
        nodes.sort_unstable();
        Self {
            rng,
            nodes,
            groups,
            has_leader: cluster.has_leader(),
            within_first: cluster.within_first,
            byzantine_nodes: (cluster.byzantine_nodes.max(1).into(), None),
            damaged_nodes: None,
            upgraded: Vec::new(),
            custom: VecDeque::new(),
            has_bursts: false,
        }
    }

    /// Chooses so many nodes of the first group as the only ones whose data is damaged.
    pub(crate) fn limit_damage(&mut self, nodes: u16) {
        self.damaged_nodes = Some(self.some_of_first_group(nodes.into()));
    }

    /// Samples `count` nodes from the first group, in random order.
    pub(crate) fn some_of_first_group(&mut self, count: usize) -> Vec<NodeId> {
        let mut chosen = self.rng.shuffled(self.groups.first().map_or(&[][..], Vec::as_slice));
        chosen.truncate(count);
        chosen
    }

    /// The next custom fault. They take turns, so that a short test has each of them.
    pub(crate) fn custom_kind(&mut self) -> CustomKind {
        let next =
            self.custom.pop_front().expect("the table has the kind only if the profile has custom faults");
        self.custom.push_back(next.clone());
        next
    }

    /// A node of the first group whose data is damaged.
    pub(crate) fn damaged_node(&mut self) -> Targets {
        match &self.damaged_nodes {
            Some(nodes) => Targets::Nodes(self.rng.shuffled(nodes).into_iter().take(1).collect()),
            None if self.rng.one_in(3) => self.targets_in(0, NodeSelection::Leader),
            None => self.targets_in(0, NodeSelection::One),
        }
    }

    /// The leader, one node, or sometimes a minority or all.
    pub(crate) fn some_targets(&mut self) -> Targets {
        let selections = match self.nodes.len() {
            0..3 => &[NodeSelection::Leader, NodeSelection::One, NodeSelection::All][..],
            _ => &[
                NodeSelection::Leader,
                NodeSelection::Leader,
                NodeSelection::One,
                NodeSelection::One,
                NodeSelection::Minority,
                NodeSelection::All,
            ],
        };
        let selection = selections[self.rng.index(selections.len())];
        self.targets(selection)
    }

    /// The Byzantine nodes, the same each time. Half of the seeds include the first node, which is often the first leader.
    pub(crate) fn byzantine_nodes(&mut self) -> Vec<NodeId> {
        let (count, drawn) = &mut self.byzantine_nodes;
        let draw = || {
            let mut nodes = self.rng.shuffled(&self.nodes);
            if self.rng.one_in(2) {
                nodes.sort_by_key(|node| node.index() != 0);
            }
            nodes.truncate(*count);
            nodes.sort_unstable();
            nodes
        };
        drawn.get_or_insert_with(draw).clone()
    }

    /// Samples nodes from any group.
    pub(crate) fn targets(&mut self, selection: NodeSelection) -> Targets {
        // With only one group, no random number is used.
        let group = if self.groups.len() > 1 { self.rng.index(self.groups.len()) } else { 0 };
        self.targets_in(group, selection)
    }

    /// Samples nodes from this group. In a leaderless cluster, a random node stands in for the leader.
    pub(crate) fn targets_in(&mut self, group: usize, selection: NodeSelection) -> Targets {
        if selection == NodeSelection::Leader && self.has_leader {
            return Targets::Role(Role::Leader);
        }
        let members = self.groups.get(group).cloned().unwrap_or_default();
        let is_large = self.groups.len() > 1 && members.len() > LARGE && selection != NodeSelection::All;
        Targets::Nodes(self.select(&members, selection, if is_large { FEW } else { usize::MAX }))
    }

    /// Samples at most `limit` of these nodes and returns them in ascending order. Any single node stands in
    /// for the leader.
    ///
    /// A minority has a random size less than half of `members`, but always includes at least one node, even
    /// if there are only one or two.
    pub(crate) fn select(
        &mut self,
        members: &[NodeId],
        selection: NodeSelection,
        limit: usize,
    ) -> Vec<NodeId> {
        let count = match selection {
            NodeSelection::One | NodeSelection::Leader => 1,
            NodeSelection::Minority => {
                self.rng.between(1, (members.len().saturating_sub(1) / 2) as u64) as usize
            }
            NodeSelection::Majority => members.len() / 2 + 1,
            NodeSelection::All => members.len(),
        };
        let mut nodes = self.rng.shuffled(members);
        nodes.truncate(count.min(limit));
        nodes.sort_unstable();
        nodes
    }

    /// The nodes that a partition divides: all, or in half of the cases only the first of several groups.
    pub(crate) fn divided(&mut self, min_nodes: u16) -> Vec<NodeId> {
        let fits = |nodes: &[NodeId]| self.within_first && nodes.len() >= usize::from(min_nodes);
        match &self.groups[..] {
            [first, _, ..] if fits(first) && self.rng.one_in(2) => first.clone(),
            _ => self.nodes.clone(),
        }
    }

    /// Returns all links or, one time in three, a single node's links.
    pub(crate) fn links(&mut self) -> Vec<Link> {
        if !self.rng.one_in(3) {
            return all_links(&self.nodes);
        }
        let order = self.rng.shuffled(&self.nodes);
        both_ways(&order[..1], &order[1..])
    }

    /// The links from one node to another or to all others, or those back.
    pub(crate) fn links_one_way(&mut self) -> Vec<Link> {
        let order = self.rng.shuffled(&self.nodes);
        let (single, others) = order.split_at(1);
        let others = if self.rng.one_in(2) { &others[..1] } else { others };
        if self.rng.one_in(2) { one_way(single, others) } else { one_way(others, single) }
    }

    pub(crate) fn one_of(&mut self, choices: &[u64]) -> u64 {
        choices[self.rng.index(choices.len())]
    }

    /// One of these percentages, as a probability.
    pub(crate) fn percent(&mut self, choices: &[u64]) -> f64 {
        self.one_of(choices) as f64 / 100.0
    }
}
