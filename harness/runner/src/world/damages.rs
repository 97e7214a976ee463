//! The nodes whose data a fault has damaged.
//!
//! Such a node is right to stop as soon as it notices. Then the damage is undone, as far as the node has not written over it,
//! and the node is started again. So the rest of the run shows whether the cluster recovers.

use std::collections::BTreeMap;
use std::io;
use std::sync::Mutex;

use ordalia_node::NodeId;

use crate::lock;
use crate::placement::{MachineRequest, MachineResponse, Placement};

/// The nodes with damaged data.
#[derive(Debug, Default)]
pub(crate) struct Damages(Mutex<BTreeMap<NodeId, Node>>);

#[derive(Debug, Default)]
struct Node {
    /// Whether there is a damage for which no repair was tried yet.
    is_untried: bool,
    /// Whether a damage could not be undone.
    is_for_good: bool,
}

impl Damages {
    pub(crate) fn add(&self, node: NodeId) {
        lock(&self.0).entry(node).or_default().is_untried = true;
    }

    /// Notes that a repair may not have helped. A node can remember that it has seen damage.
    pub(crate) fn keep(&self, node: NodeId) {
        lock(&self.0).entry(node).or_default().is_for_good = true;
    }

    /// Notes that all data of a node was removed.
    pub(crate) fn forget(&self, node: NodeId) {
        lock(&self.0).remove(&node);
    }

    /// Whether the data of a node may be damaged now.
    pub(crate) fn has(&self, node: NodeId) -> bool {
        lock(&self.0).get(&node).is_some_and(|node| node.is_for_good || node.is_untried)
    }

    pub(crate) fn can_repair(&self, node: NodeId) -> bool {
        lock(&self.0).get(&node).is_some_and(|node| node.is_untried)
    }

    /// Undoes the damages of a node that is down. Returns whether none is left.
    pub(crate) async fn repair(&self, placement: &dyn Placement, node: NodeId) -> io::Result<bool> {
        if placement.pid(node).is_some() {
            return Ok(false);
        }
        lock(&self.0).entry(node).or_default().is_untried = false;
        let repaired = placement.order(node, MachineRequest::Repair).await;
        lock(&self.0).entry(node).or_default().is_for_good |=
            !matches!(repaired, Ok(MachineResponse::Holds(true)));
        repaired.map(|_| !self.has(node))
    }

    /// Returns the names of any of these nodes whose data may currently be damaged.
    pub(crate) fn names(&self, nodes: &[NodeId]) -> Vec<String> {
        nodes.iter().filter(|node| self.has(**node)).map(NodeId::to_string).collect()
    }
}
