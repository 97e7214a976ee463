//! Consistent hashing: nodes and keys are placed on a ring, and each key belongs to the next node, its
//! *successor*.
//!
//! Source: Karger et al., *Consistent Hashing and Random Trees*, STOC 1997. When a node joins or leaves, only
//! the keys between it and its predecessor move, which is 1/n of the keys on average.

use ordalia_node::{Key, NodeId};

/// A position on the identifier circle, which wraps around.
pub(crate) type Position = u32;

pub(crate) fn position(node: NodeId) -> Position {
    scatter(node.number().into())
}

pub(crate) fn hash(key: &Key) -> Position {
    scatter(crc32fast::hash(key.0.as_bytes()))
}

/// Takes similar numbers far apart. Different numbers stay different, so no two nodes have the same position.
fn scatter(number: u32) -> Position {
    (0..3).fold(number, |number, _| (number ^ (number >> 15)).wrapping_mul(0x9e37_79b9))
}

/// Whether a position is after one node, and not after another. From a node to itself is the whole circle.
pub(crate) fn is_between(at: Position, after: NodeId, until: NodeId) -> bool {
    let distance = |to: Position| to.wrapping_sub(position(after)).wrapping_sub(1);
    distance(at) <= distance(position(until))
}

/// All nodes in the order of their positions on the circle, also those that are down.
#[derive(Debug)]
pub(crate) struct Circle(Vec<NodeId>);

impl Circle {
    /// Arranges the nodes on the circle. `nodes` must not be empty.
    pub fn new(nodes: &[NodeId]) -> Self {
        let mut nodes = nodes.to_vec();
        nodes.sort_unstable_by_key(|node| position(*node));
        Self(nodes)
    }

    /// Iterates over all nodes, starting with the owner of the given position.
    pub fn from(&self, at: Position) -> impl DoubleEndedIterator<Item = NodeId> {
        let (before, after) = self.0.split_at(self.0.partition_point(|node| position(*node) < at));
        after.iter().chain(before).copied()
    }

    pub fn owner(&self, at: Position) -> NodeId {
        self.from(at).next().unwrap_or(self.0[0])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_joins_takes_keys_only_from_its_successor() {
        let before = Circle::new(&NodeId::all(9));
        let after = Circle::new(&NodeId::all(10));
        let new = NodeId::new(10);
        let predecessor = before.from(position(new)).next_back().unwrap();
        for at in (0..1_000)
            .map(|number| hash(&Key(number.to_string())))
            .chain([position(new), position(predecessor)])
        {
            assert_eq!(
                after.owner(at),
                if is_between(at, predecessor, new) { new } else { before.owner(at) }
            );
            assert!(is_between(at, new, new));
        }
    }
}
