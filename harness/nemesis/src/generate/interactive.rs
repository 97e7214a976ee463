//! Creates faults for user-specified nodes in an interactive cluster.

use ordalia_node::NodeId;

use crate::fault::links::both_ways;
use crate::{CutMode, Delay, Fault, Kill, Link, Partition, PartitionShape, Pause, Targets};

/// Returns the links between `side` and the rest of a cluster of this size.
fn links_to_rest(side: &[NodeId], nodes: u16) -> Vec<Link> {
    let mut others = NodeId::all(nodes);
    others.retain(|node| !side.contains(node));
    both_ways(side, &others)
}

impl Fault {
    /// Creates a fault that kills one node.
    pub fn kill(node: NodeId) -> Self {
        Kill { targets: Targets::Nodes(vec![node]) }.into()
    }

    /// Creates a fault that pauses one node.
    pub fn pause(node: NodeId) -> Self {
        Pause::new(Targets::Nodes(vec![node])).into()
    }

    /// Cuts some nodes off from the rest of a cluster of this size.
    pub fn cut(side: &[NodeId], nodes: u16) -> Self {
        let links = links_to_rest(side, nodes);
        // Use `One` for an empty cut, so that validation rejects it. `Halves` with no links would target the leader.
        let shape =
            if side.len() == 1 || links.is_empty() { PartitionShape::One } else { PartitionShape::Halves };
        Partition { shape, links, mode: CutMode::Drop, hub: None }.into()
    }

    /// Delays all messages from and to a node in a cluster of this size.
    pub fn delay(node: NodeId, nodes: u16, delay_ms: u64) -> Self {
        Delay { links: links_to_rest(&[node], nodes), delay_ms, jitter_ms: 0 }.into()
    }
}
