//! Tracks which nodes the active membership faults remove from the cluster.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_node::NodeId;

/// The active [`Injection::Leave`](crate::Injection::Leave)s. An injector reconfigures the cluster until its
/// members are exactly the nodes that are not [absent](Self::absent).
#[derive(Clone, Debug, Default)]
pub struct RemovedMembers {
    /// Per fault: the nodes that have not yet rejoined, and whether only the first of them is absent.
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
        self.faults.entry(fault).and_modify(|(left, _)| left.retain(|node| !nodes.contains(node)));
        self.faults.retain(|_, (left, _)| !left.is_empty());
    }

    /// Returns up to `max_absent` nodes that should not be members. Earlier faults take priority.
    pub fn absent(&self, max_absent: usize) -> BTreeSet<NodeId> {
        let of_faults = self.faults.values();
        let mut absent = BTreeSet::new();
        for node in of_faults.flat_map(|(left, one_by_one)| if *one_by_one { &left[..1] } else { left }) {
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

    fn absent(absences: &RemovedMembers) -> Vec<NodeId> {
        absences.absent(2).into_iter().collect()
    }

    #[test]
    fn a_node_that_joins_replaces_the_next_one() {
        let mut absences = RemovedMembers::default();
        absences.begin(0, &nodes(&[3, 1]), true);
        assert_eq!(absent(&absences), nodes(&[3]));
        absences.end(0, &nodes(&[3]));
        assert_eq!(absent(&absences), nodes(&[1]));
        absences.end(0, &nodes(&[1]));
        assert_eq!(absent(&absences), []);
    }

    #[test]
    fn overlapping_faults_add_up_to_the_limit() {
        let mut absences = RemovedMembers::default();
        absences.begin(0, &nodes(&[2, 3]), false);
        absences.begin(1, &nodes(&[1, 2]), false);
        assert_eq!(absent(&absences), nodes(&[2, 3]));
        absences.end(0, &nodes(&[2, 3]));
        assert_eq!(absent(&absences), nodes(&[1, 2]));
    }
}
