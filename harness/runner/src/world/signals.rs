//! Signals that faults send to the clients.

use ordalia_node::NodeId;

/// An instruction to the clients, sent before or during a series of partition rounds.
#[derive(Clone, Copy, Debug)]
pub(crate) enum LoadSignal {
    /// Read back the acknowledged writes, because the cluster has recovered.
    Audit,
    /// Invoke `count` operations immediately, on `node` if it is given and otherwise on any node.
    Burst { node: Option<NodeId>, count: u64 },
}
