//! Network partitions of various shapes.
//!
//! An isolated leader keeps serving clients until it notices. The other nodes commit entries without it only
//! if the partition outlasts the election timeout by a second or two. With one-way partitions and majority
//! rings, nodes disagree about which nodes are alive.

use ordalia_history::FaultEffect;
use ordalia_node::{FailureMode, NodeId};
use serde::{Deserialize, Serialize};

use crate::fault::definition::{Definition, KindInfo, Variant, swept, weighted};
use crate::fault::label::{center, isolated, sides_label};
use crate::fault::links::{all_links, both_ways, one_way};
use crate::fault::parts::union;
use crate::generate::rng::Rng;
use crate::{CutMode, Fault, Injection, Link, LinkChange, Role, Roles, TimedFault};

/// Cuts links until the fault is healed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Partition {
    /// How the partition divides the nodes.
    pub shape: PartitionShape,
    /// The links to cut. If empty, they are resolved when the fault begins, from the leader or the triggering message.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub links: Vec<Link>,
    /// Whether messages are held or connections are reset.
    #[serde(default)]
    pub mode: CutMode,
    /// The hub of a [`PartitionShape::Star`]. It is used only in the label; `links` determines what is cut.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hub: Option<NodeId>,
}

ordalia_node::named! {
    /// The shape of a partition. `links` lists the links that are cut.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "kebab-case")]
    pub enum PartitionShape {
        /// Two halves whose sizes differ by at most one node.
        Halves = "halves",
        /// One node isolated from the rest.
        One = "one",
        /// A bare majority cut off from the rest.
        Majority = "majority",
        /// A random minority cut off from the rest.
        Minority = "minority",
        /// Every node reaches a majority, and no two nodes reach the same one.
        MajoritiesRing = "majorities-ring",
        /// Two halves, and one node that reaches both.
        Bridge = "bridge",
        /// Links cut in one direction only.
        OneWay = "one-way",
        /// Only one hub node can reach the others, so only that node can be elected.
        Star = "star",
        /// The leader isolated from the rest. The leader is resolved when the fault starts.
        Leader = "leader",
        /// A single link that is in use: the fault waits for a message, and then cuts the link back to its sender.
        Busy = "busy",
    }
}

/// One variant per shape, plus `unanswered`.
const VARIANTS: &[Variant] = &[
    Variant::new("halves", 2, "splits the cluster into two halves"),
    Variant::new("one", 2, "isolates one random node"),
    Variant::new("majority", 3, "separates a bare majority from the rest"),
    Variant::new("minority", 3, "separates a random minority from the rest"),
    Variant::new("majorities-ring", 3, "lets every node see a majority, but no two nodes see the same one"),
    Variant::new("bridge", 3, "splits the cluster in half, except for one node that can reach both sides"),
    Variant::new("one-way", 2, "cuts links in one direction only"),
    Variant::new("star", 3, "cuts all links except those to and from one hub node"),
    Variant { leader: true, ..Variant::new("leader", 2, "isolates the current leader") },
    Variant::new(
        "busy",
        2,
        "waits for a message between any two nodes, and cuts the link back to its sender (opt-in)",
    ),
    Variant::new(
        "unanswered",
        2,
        "starts a one-way partition just after a message is sent, blocking its response (opt-in for real processes)",
    ),
];

pub(crate) const INFO: KindInfo = KindInfo {
    name: "partition",
    about: "cuts network links between nodes in various patterns",
    evidence: "a link that carried no traffic",
    effects: &[FaultEffect::CutsLinks],
    hazards: &[FailureMode::Cut],
    traits: &[],
    variants: VARIANTS,
    table: &[
        weighted("leader", 3, 1500, 3000),
        weighted("one-way", 2, 1000, 2500),
        weighted("majorities-ring", 1, 1000, 3000),
        weighted("halves", 1, 1500, 3000),
        weighted("majority", 1, 1500, 3000),
        weighted("minority", 1, 1500, 3000),
        weighted("bridge", 1, 1000, 3000),
        weighted("one", 1, 300, 2500),
        // Opt-in, because the shapes above allow a wider variety of executions.
        weighted("star", 0, 1500, 3000),
        swept("unanswered", 2, 300, 2000).on(TimedFault::MESSAGE),
        weighted("busy", 0, 1000, 2500).on(TimedFault::MESSAGE),
    ],
    sample: |variant, sampler| {
        // `unanswered` is a one-way partition with a trigger.
        let shape = match variant {
            "unanswered" => PartitionShape::OneWay,
            _ => PartitionShape::named(variant).expect("every other variant names a shape"),
        };
        let known = VARIANTS.iter().find(|known| known.name == variant).expect("every row names a variant");
        let within = sampler.divided(known.min_nodes);
        let links = shape.cut(&within, &mut sampler.rng);
        let mode = if sampler.rng.one_in(5) { CutMode::Reject } else { CutMode::Drop };
        let is_free = |node: &NodeId| links.iter().all(|link| link.from != *node);
        let hub = if shape == PartitionShape::Star { within.iter().copied().find(is_free) } else { None };
        Partition { shape, links, mode, hub }.into()
    },
};

impl Partition {
    /// Returns true if the links must be derived from the leader when the fault starts. Explicitly listed links are
    /// used as they are.
    fn waits_for_leader(&self) -> bool {
        self.links.is_empty() && self.shape.can_follow_leader()
    }

    /// Returns true if the next message determines which link is cut.
    pub(crate) fn waits_for_message(&self) -> bool {
        self.links.is_empty() && self.shape == PartitionShape::Busy
    }
}

impl Definition for Partition {
    fn resolve(&self, roles: &Roles, nodes: &[NodeId]) -> Option<Injection> {
        let links = if self.waits_for_leader() {
            let leader = roles.who(Role::Leader)?;
            let mut others: Vec<NodeId> = nodes.iter().copied().filter(|node| *node != leader).collect();
            let companions = self.shape.smaller_side(nodes.len()).saturating_sub(1);
            let mut side = vec![leader];
            side.extend(others.drain(..companions));
            both_ways(&side, &others)
        } else if self.waits_for_message() {
            vec![roles.message?.reversed()]
        } else {
            self.links.clone()
        };
        Some(Injection::Links { links, change: LinkChange::Cut(self.mode) })
    }

    /// Names the partition's shape and sides.
    fn label(&self, resolved: Option<&Injection>) -> String {
        let cut = match resolved {
            Some(Injection::Links { links, .. }) => links,
            _ => &self.links,
        };
        if let Some(hub) = self.hub.filter(|hub| isolated(cut).is_some_and(|nodes| !nodes.contains(hub))) {
            return format!("partition star around {hub}");
        }
        match (self.shape, center(cut)) {
            (PartitionShape::Leader, _) if cut.is_empty() => "partition leader".to_owned(),
            (PartitionShape::Busy, _) if cut.is_empty() => "partition a busy link".to_owned(),
            (PartitionShape::Leader, Some(leader)) => format!("partition leader ({leader})"),
            (shape, _) if cut.is_empty() => format!("partition {shape} around the leader"),
            (shape, _) => format!("partition {shape}: {}", sides_label(cut)),
        }
    }

    fn role(&self) -> Option<Role> {
        self.waits_for_leader().then_some(Role::Leader)
    }

    fn joined(&self, other: &Fault) -> Option<Fault> {
        let Fault::Partition(other) = other else { return None };
        let is_known = !self.links.is_empty() && !other.links.is_empty();
        let joined = || Partition { links: union(&self.links, &other.links), ..self.clone() };
        (is_known && self.mode == other.mode).then(|| joined().into())
    }
}

impl PartitionShape {
    /// Whether this shape has a smaller side, which can be chosen to contain the leader.
    pub(crate) fn can_follow_leader(self) -> bool {
        matches!(self, Self::Leader | Self::Halves | Self::Majority | Self::Minority)
    }

    /// Returns the number of nodes on the leader's side of the partition, in a cluster of `size` nodes.
    pub(crate) fn smaller_side(self, size: usize) -> usize {
        match self {
            Self::Halves => size / 2,
            Self::Majority => size.saturating_sub(size / 2 + 1),
            _ => 1,
        }
    }

    /// Returns the links to cut if the sizes of this shape's sides follow from the number of nodes. The smaller side comes first in
    /// `order`, and a bridge last.
    pub(crate) fn balanced_cut(self, order: &[NodeId]) -> Option<Vec<Link>> {
        let (smaller, larger) = order.split_at(self.smaller_side(order.len()));
        match self {
            Self::Halves | Self::Majority => Some(both_ways(smaller, larger)),
            Self::MajoritiesRing => Some(majorities_ring(order)),
            Self::Bridge => Some(bridge(order)),
            _ => None,
        }
    }

    /// Samples the links to cut for this shape. `nodes` must have at least the shape's minimum size. Returns no links
    /// for shapes that are resolved when the fault begins.
    pub(crate) fn cut(self, nodes: &[NodeId], rng: &mut Rng) -> Vec<Link> {
        assert!(nodes.len() >= 2, "a partition needs at least two nodes");
        let order = rng.shuffled(nodes);
        let count = order.len();
        let split = |at: usize| both_ways(&order[..at], &order[at..]);
        match self {
            PartitionShape::Halves => split(count / 2),
            PartitionShape::One => split(1),
            PartitionShape::Majority => split(count / 2 + 1),
            PartitionShape::Minority => split(rng.between(1, (count as u64 - 1) / 2) as usize),
            PartitionShape::MajoritiesRing => majorities_ring(&order),
            PartitionShape::Bridge => bridge(&order),
            PartitionShape::OneWay => one_way_cut(&order, rng),
            PartitionShape::Star => all_links(&order[1..]),
            PartitionShape::Leader | PartitionShape::Busy => Vec::new(),
        }
    }
}

/// Arranges the nodes in a ring. Each reaches only as many neighbours on either side as it needs for a majority.
///
/// With three nodes, that would cut nothing, so the ring is broken into a chain instead, in which each node still sees
/// a different majority.
fn majorities_ring(ring: &[NodeId]) -> Vec<Link> {
    let count = ring.len();
    let reach = (count / 2).div_ceil(2);
    if 2 * reach + 1 >= count {
        return both_ways(&ring[..1], &ring[count - 1..]);
    }
    let mut links = all_links(ring);
    let position = |node: NodeId| ring.iter().position(|id| *id == node).expect("links connect ring members");
    links.retain(|link| {
        let apart = position(link.from).abs_diff(position(link.to));
        apart.min(count - apart) > reach
    });
    links
}

/// Splits the nodes in half, except for the last one, which can reach both sides.
fn bridge(order: &[NodeId]) -> Vec<Link> {
    let (halves, _) = order.split_at(order.len() - 1);
    both_ways(&halves[..halves.len() / 2], &halves[halves.len() / 2..])
}

/// Cuts one direction only: from one node, to one node, or from one half to the other.
fn one_way_cut(order: &[NodeId], rng: &mut Rng) -> Vec<Link> {
    match rng.between(0, 2) {
        0 => one_way(&order[..1], &order[1..]),
        1 => one_way(&order[1..], &order[..1]),
        _ => one_way(&order[..order.len() / 2], &order[order.len() / 2..]),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Returns, for each node, the nodes that it can reach in both directions, including itself.
    fn views(nodes: &[NodeId], cut: &[Link]) -> Vec<BTreeSet<NodeId>> {
        let open = |a: NodeId, b: NodeId| !cut.contains(&Link { from: a, to: b });
        let sees = |a: NodeId| nodes.iter().copied().filter(move |b| open(a, *b) && open(*b, a)).collect();
        nodes.iter().map(|node| sees(*node)).collect()
    }

    fn min_nodes(shape: PartitionShape) -> u16 {
        INFO.variants.iter().find(|variant| variant.name == shape.name()).unwrap().min_nodes
    }

    fn cuts(shape: PartitionShape) -> impl Iterator<Item = (Vec<NodeId>, Vec<Link>)> {
        (min_nodes(shape)..=9).flat_map(move |count| {
            (0..20).map(move |seed| {
                let nodes = NodeId::all(count);
                let links = shape.cut(&nodes, &mut Rng::new(seed, 0));
                (nodes, links)
            })
        })
    }

    /// The sizes of the two sides of a clean split.
    fn sides(nodes: &[NodeId], cut: &[Link]) -> (usize, usize) {
        let views: BTreeSet<_> = views(nodes, cut).into_iter().collect();
        let sizes: Vec<usize> = views.iter().map(BTreeSet::len).collect();
        assert_eq!(sizes.len(), 2, "{cut:?}");
        assert_eq!(sizes[0] + sizes[1], nodes.len());
        (sizes[0].min(sizes[1]), sizes[0].max(sizes[1]))
    }

    #[test]
    fn clean_splits_have_the_expected_sides() {
        for (nodes, cut) in cuts(PartitionShape::Halves) {
            assert_eq!(sides(&nodes, &cut).0, nodes.len() / 2);
        }
        for (nodes, cut) in cuts(PartitionShape::One) {
            assert_eq!(sides(&nodes, &cut).0, 1);
        }
        for (nodes, cut) in cuts(PartitionShape::Majority) {
            assert_eq!(sides(&nodes, &cut).1, nodes.len() / 2 + 1);
        }
        for (nodes, cut) in cuts(PartitionShape::Minority) {
            assert!(sides(&nodes, &cut).0 <= (nodes.len() - 1) / 2);
        }
    }

    #[test]
    fn majorities_ring_gives_each_node_a_different_majority() {
        for (nodes, cut) in cuts(PartitionShape::MajoritiesRing) {
            let views = views(&nodes, &cut);
            assert!(!cut.is_empty());
            assert!(views.iter().all(|view| view.len() > nodes.len() / 2), "{cut:?}");
            let different: BTreeSet<_> = views.iter().collect();
            assert_eq!(different.len(), nodes.len(), "{cut:?}");
        }
    }

    #[test]
    fn bridge_node_reaches_both_halves() {
        for (nodes, cut) in cuts(PartitionShape::Bridge) {
            let views = views(&nodes, &cut);
            let bridges = views.iter().filter(|view| view.len() == nodes.len()).count();
            assert_eq!(bridges, 1, "{cut:?}");
            let different: BTreeSet<_> = views.iter().collect();
            assert_eq!(different.len(), 3, "{cut:?}");
            let sizes: BTreeSet<usize> = views.iter().map(BTreeSet::len).collect();
            let half = (nodes.len() - 1) / 2;
            assert!(sizes.contains(&(half + 1)), "{cut:?}");
        }
    }

    #[test]
    fn a_one_way_cut_leaves_the_other_direction_open() {
        for (_, cut) in cuts(PartitionShape::OneWay) {
            assert!(!cut.is_empty());
            for link in &cut {
                assert!(!cut.contains(&Link { from: link.to, to: link.from }), "{cut:?}");
            }
        }
    }

    #[test]
    fn only_the_star_hub_reaches_all_nodes() {
        for (nodes, cut) in cuts(PartitionShape::Star) {
            let mut sizes: Vec<usize> = views(&nodes, &cut).iter().map(BTreeSet::len).collect();
            sizes.sort_unstable();
            assert_eq!(sizes.pop(), Some(nodes.len()), "{cut:?}");
            assert!(sizes.iter().all(|size| *size == 2), "{cut:?}");
        }
    }

    #[test]
    fn busy_partition_cuts_the_reply_link() {
        let nodes = NodeId::all(3);
        let busy =
            Partition { shape: PartitionShape::Busy, links: Vec::new(), mode: CutMode::Drop, hub: None };
        let sent = Link { from: nodes[2], to: nodes[0] };
        let expected =
            Injection::Links { links: vec![sent.reversed()], change: LinkChange::Cut(CutMode::Drop) };
        assert_eq!(busy.resolve(&Roles { message: Some(sent), ..Roles::default() }, &nodes), Some(expected));
    }

    #[test]
    fn links_are_sorted_and_connect_different_nodes() {
        for shape in PartitionShape::ALL {
            for (_, cut) in cuts(shape) {
                assert!(cut.is_sorted_by(|a, b| a < b), "{cut:?}");
                assert!(cut.iter().all(|link| link.from != link.to));
            }
        }
    }

    #[test]
    fn shape_names_match_json_and_variants() {
        for (shape, variant) in PartitionShape::ALL.into_iter().zip(INFO.variants) {
            assert_eq!(serde_json::to_string(&shape).unwrap(), format!("\"{shape}\""));
            assert_eq!(variant.name, shape.name());
        }
    }
}
