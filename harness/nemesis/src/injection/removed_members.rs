//! Tracks which nodes the active membership faults remove from the cluster.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_node::NodeId;

/// The active [`Injection::Leave`](crate::Injection::Leave)s. An injector reconfigures the cluster until its
/// members are exactly the nodes that are not [absent](Self::absent).
#[derive(Clone, Debug, Default)]
pub struct RemovedMembers {
    /// Keyed by fault id: the nodes for which the fault is not yet healed, and whether they leave one at a time. If
    /// they do, only the first is currently absent.
    faults: BTreeMap<u64, (Vec<NodeId>, bool)>,
}

impl RemovedMembers {
    /// Starts the fault with this id.
    pub fn begin(&mut self, fault: u64, nodes: &[NodeId], one_by_one: bool) {
        if !nodes.is_empty() {
            self.faults.insert(fault, (nodes.to_vec(), one_by_one));
        }
    }

    /// Heals a fault for some of its nodes.
    pub fn end(&mut self, fault: u64, nodes: &[NodeId]) {
        self.faults.entry(fault).and_modify(|(remaining, _)| remaining.retain(|node| !nodes.contains(node)));
        self.faults.retain(|_, (remaining, _)| !remaining.is_empty());
    }

    /// Returns up to `max_absent` nodes that should not be members. Earlier faults take priority.
    pub fn absent(&self, max_absent: usize) -> BTreeSet<NodeId> {
        let faults = self.faults.values();
        let mut absent = BTreeSet::new();
        for node in
            faults.flat_map(|(remaining, one_by_one)| if *one_by_one { &remaining[..1] } else { remaining })
        {
            if absent.len() < max_absent {
                absent.insert(*node);
            }
        }
        absent
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes(numbers: &[u16]) -> Vec<NodeId> {
        numbers.iter().copied().map(NodeId::new).collect()
    }

    fn absent(removed: &RemovedMembers) -> Vec<NodeId> {
        removed.absent(2).into_iter().collect()
    }

    #[test]
    fn next_node_leaves_when_the_previous_one_rejoins() {
        let mut removed = RemovedMembers::default();
        removed.begin(0, &nodes(&[3, 1]), true);
        assert_eq!(absent(&removed), nodes(&[3]));
        removed.end(0, &nodes(&[3]));
        assert_eq!(absent(&removed), nodes(&[1]));
        removed.end(0, &nodes(&[1]));
        assert_eq!(absent(&removed), []);
    }

    #[test]
    fn overlapping_removals_are_capped() {
        let mut removed = RemovedMembers::default();
        removed.begin(0, &nodes(&[2, 3]), false);
        removed.begin(1, &nodes(&[1, 2]), false);
        assert_eq!(absent(&removed), nodes(&[2, 3]));
        removed.end(0, &nodes(&[2, 3]));
        assert_eq!(absent(&removed), nodes(&[1, 2]));
    }
}
