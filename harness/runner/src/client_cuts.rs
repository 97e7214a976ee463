//! Cuts between clients and nodes where there is no router: the runner itself drops requests and answers.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use ordalia_node::NodeId;

/// For each current fault: its nodes, and how many requests and answers it has dropped.
type Cuts = BTreeMap<u64, (Vec<NodeId>, u64)>;

/// The current cuts. All clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClientCuts(Arc<Mutex<Cuts>>);

impl ClientCuts {
    pub fn begin(&self, fault: u64, nodes: &[NodeId]) {
        self.lock().insert(fault, (nodes.to_vec(), 0));
    }

    /// Returns how many requests and answers it has dropped.
    pub fn end(&self, fault: u64) -> u64 {
        self.lock().remove(&fault).map_or(0, |(_, dropped)| dropped)
    }

    /// Whether a request to this node, or an answer from it, is dropped now.
    pub fn drops(&self, node: NodeId) -> bool {
        let mut is_dropped = false;
        for (_, dropped) in self.lock().values_mut().filter(|(nodes, _)| nodes.contains(&node)) {
            *dropped += 1;
            is_dropped = true;
        }
        is_dropped
    }

    fn lock(&self) -> MutexGuard<'_, Cuts> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
