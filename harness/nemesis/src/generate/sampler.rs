//! Samples fault targets and parameters.

use std::collections::VecDeque;

use ordalia_node::{NodeGroup, NodeId};

use crate::fault::links::{all_links, both_ways, one_way};
use crate::fault::selection::NodeSelection;
use crate::generate::rng::Rng;
use crate::{ClusterUnderTest, CustomKind, Link, Role, Targets};

/// In a group larger than this, faults target either a few nodes or all of them.
const LARGE: usize = 5;

/// The number of nodes that a fault targets in a large group, unless it targets all.
const FEW: usize = 3;

/// Makes the random choices for each fault, and tracks the state that spans a schedule.
pub(crate) struct FaultSampler {
    pub(crate) rng: Rng,
    /// All nodes, in order.
    pub(crate) nodes: Vec<NodeId>,
    /// The nodes of each non-empty replica set.
    pub(crate) groups: Vec<Vec<NodeId>>,
    pub(crate) has_leader: bool,
    /// The nodes that serve clients, and whether the leader is always one of them.
    serving: (Vec<NodeId>, bool),
    /// Whether a partition may split just the first of several groups.
    within_first: bool,
    /// The number of Byzantine nodes, and their IDs once they have been chosen.
    byzantine_nodes: (usize, Option<Vec<NodeId>>),
    /// The only nodes whose data may be corrupted, if the target limits their number.
    damaged_nodes: Option<Vec<NodeId>>,
    /// The nodes running the new version after the faults generated so far.
    pub(crate) upgraded: Vec<NodeId>,
    /// The custom faults, in round-robin order. If empty, the `custom` kind is never sampled.
    pub(crate) custom: VecDeque<CustomKind>,
    /// Whether one-off custom faults are repeated in quick succession.
    pub(crate) repeats_events: bool,
}

impl FaultSampler {
    pub(crate) fn new(cluster: &ClusterUnderTest, rng: Rng) -> Self {
        let groups = cluster.members();
        let mut nodes = groups.concat();
        nodes.sort_unstable();
        let serving = NodeGroup::for_clients(&cluster.groups);
        let leader_serves = NodeGroup::electing(&cluster.groups).iter().all(|node| serving.contains(node));
        Self {
            serving: (serving, cluster.has_leader() && leader_serves),
            rng,
            nodes,
            groups,
            has_leader: cluster.has_leader(),
            within_first: cluster.within_first,
            byzantine_nodes: (cluster.byzantine_nodes.max(1).into(), None),
            damaged_nodes: None,
            upgraded: Vec::new(),
            custom: VecDeque::new(),
            repeats_events: false,
        }
    }

    /// Restricts data corruption to this many random nodes from the first group.
    pub(crate) fn limit_damage(&mut self, nodes: u16) {
        self.damaged_nodes = Some(self.some_of_first_group(nodes.into()));
    }

    /// Samples `count` nodes from the first group, in random order.
    pub(crate) fn some_of_first_group(&mut self, count: usize) -> Vec<NodeId> {
        let mut chosen = self.rng.shuffled(self.groups.first().map_or(&[][..], Vec::as_slice));
        chosen.truncate(count);
        chosen
    }

    /// Returns the next custom fault. They are used round-robin, so that even a short test includes each one.
    pub(crate) fn custom_kind(&mut self) -> CustomKind {
        let next =
            self.custom.pop_front().expect("the table has the kind only if the selection has custom faults");
        self.custom.push_back(next.clone());
        next
    }

    /// Samples a node to corrupt from the first group.
    pub(crate) fn damaged_node(&mut self) -> Targets {
        match &self.damaged_nodes {
            Some(nodes) => Targets::Nodes(self.rng.shuffled(nodes).into_iter().take(1).collect()),
            None if self.rng.one_in(3) => self.targets_in(0, NodeSelection::Leader),
            None => self.targets_in(0, NodeSelection::One),
        }
    }

    /// Samples the leader or one node, or occasionally a minority or all nodes.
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

    /// Returns the Byzantine nodes, which are sampled once per schedule. For half of the seeds, they are guaranteed to
    /// include the first node, which is often the initial leader.
    pub(crate) fn byzantine_nodes(&mut self) -> Vec<NodeId> {
        let (count, sampled) = &mut self.byzantine_nodes;
        let sample = || {
            let mut nodes = self.rng.shuffled(&self.nodes);
            if self.rng.one_in(2) {
                nodes.sort_by_key(|node| node.index() != 0);
            }
            nodes.truncate(*count);
            nodes.sort_unstable();
            nodes
        };
        sampled.get_or_insert_with(sample).clone()
    }

    /// Samples nodes from any group.
    pub(crate) fn targets(&mut self, selection: NodeSelection) -> Targets {
        let group = if self.groups.len() > 1 { self.rng.index(self.groups.len()) } else { 0 };
        self.targets_in(group, selection)
    }

    /// Samples nodes that serve clients. A random one stands in for a leader that does not.
    pub(crate) fn serving_targets(&mut self, selection: NodeSelection) -> Targets {
        match self.serving.clone() {
            (_, true) if selection == NodeSelection::Leader => Targets::Role(Role::Leader),
            (nodes, _) => Targets::Nodes(self.select(&nodes, selection, usize::MAX)),
        }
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

    /// Samples the nodes that a partition splits: the whole cluster or, half of the time, just the first of several
    /// groups.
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

    /// Samples one-way links, in either direction, between one node and either one peer or all peers.
    pub(crate) fn links_one_way(&mut self) -> Vec<Link> {
        let order = self.rng.shuffled(&self.nodes);
        let (single, others) = order.split_at(1);
        let others = if self.rng.one_in(2) { &others[..1] } else { others };
        if self.rng.one_in(2) { one_way(single, others) } else { one_way(others, single) }
    }

    pub(crate) fn one_of(&mut self, choices: &[u64]) -> u64 {
        choices[self.rng.index(choices.len())]
    }

    /// Samples one of these percentages, and returns it as a probability.
    pub(crate) fn percent(&mut self, choices: &[u64]) -> f64 {
        self.one_of(choices) as f64 / 100.0
    }
}
