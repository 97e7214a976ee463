//! Tracks the nodes whose data has been corrupted by a fault.
//!
//! Such a node may legitimately exit when it detects the corruption. The runner then undoes any corruption that the
//! node has not overwritten and restarts it, so that the rest of the run shows whether the cluster recovers.

use std::collections::BTreeMap;
use std::io;
use std::sync::Mutex;

use ordalia_node::NodeId;

use crate::lock;
use crate::placement::{MachineRequest, MachineResponse, Placement};

/// The nodes with damaged data.
#[derive(Debug, Default)]
pub(crate) struct DamageTracker(Mutex<BTreeMap<NodeId, NodeDamage>>);

#[derive(Debug, Default)]
struct NodeDamage {
    /// Whether the node has damage that the runner has not yet tried to repair.
    is_untried: bool,
    /// Whether some damage could not be undone.
    is_permanent: bool,
}

impl DamageTracker {
    pub(crate) fn add(&self, node: NodeId) {
        lock(&self.0).entry(node).or_default().is_untried = true;
    }

    /// Marks a node as damaged even after a repair, because the node may remember that it detected corruption.
    pub(crate) fn keep(&self, node: NodeId) {
        lock(&self.0).entry(node).or_default().is_permanent = true;
    }

    /// Clears a node's damage after its data has been wiped.
    pub(crate) fn forget(&self, node: NodeId) {
        lock(&self.0).remove(&node);
    }

    /// Returns whether a node's data may currently be damaged.
    pub(crate) fn has(&self, node: NodeId) -> bool {
        lock(&self.0).get(&node).is_some_and(|node| node.is_permanent || node.is_untried)
    }

    pub(crate) fn can_repair(&self, node: NodeId) -> bool {
        lock(&self.0).get(&node).is_some_and(|node| node.is_untried)
    }

    /// Undoes the damage to a stopped node's data. Returns true if no damage remains.
    pub(crate) async fn repair(&self, placement: &dyn Placement, node: NodeId) -> io::Result<bool> {
        if placement.pid(node).is_some() {
            return Ok(false);
        }
        lock(&self.0).entry(node).or_default().is_untried = false;
        let repaired = placement.send_request(node, MachineRequest::Repair).await;
        lock(&self.0).entry(node).or_default().is_permanent |=
            !matches!(repaired, Ok(MachineResponse::Holds(true)));
        repaired.map(|_| !self.has(node))
    }

    /// Returns the names of any of these nodes whose data may currently be damaged.
    pub(crate) fn names(&self, nodes: &[NodeId]) -> Vec<String> {
        nodes.iter().filter(|node| self.has(**node)).map(NodeId::to_string).collect()
    }
}
