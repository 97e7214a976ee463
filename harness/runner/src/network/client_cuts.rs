//! Partitions between clients and nodes when client traffic bypasses the test network. The clients drop their
//! own requests and responses.

use std::collections::BTreeMap;
use std::sync::Mutex;

use ordalia_nemesis::Outcome;
use ordalia_node::NodeId;
use serde_json::json;

use crate::lock;
use crate::target::BoxedFuture;

/// Each active cut's nodes, and the number of requests and responses that it has dropped.
#[derive(Debug, Default)]
pub(crate) struct ClientCuts(Mutex<BTreeMap<u64, (Vec<NodeId>, u64)>>);

impl ClientCuts {
    pub(crate) fn begin(&self, fault: u64, nodes: &[NodeId]) -> BoxedFuture<'static, Outcome> {
        lock(&self.0).insert(fault, (nodes.to_vec(), 0));
        Box::pin(async { Outcome::default() })
    }

    /// Returns whether to drop a request to, or a response from, this node, and counts the drop.
    pub(crate) fn drops(&self, node: NodeId) -> bool {
        let mut is_dropped = false;
        for (_, dropped) in lock(&self.0).values_mut().filter(|(nodes, _)| nodes.contains(&node)) {
            *dropped += 1;
            is_dropped = true;
        }
        is_dropped
    }

    /// Ends a cut. `None` if the fault is none.
    pub(crate) fn end(&self, fault: u64) -> Option<Outcome> {
        let (_, dropped) = lock(&self.0).remove(&fault)?;
        Some(Outcome {
            effective: (dropped > 0).then_some(true),
            evidence: json!({"dropped": dropped}),
            error: None,
        })
    }
}
