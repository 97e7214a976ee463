//! The signals from the faults to the clients.

use ordalia_node::NodeId;

/// What a series of rounds asks of the clients.
#[derive(Clone, Copy, Debug)]
pub(crate) enum LoadSignal {
    /// Read back the acknowledged writes, because the cluster has recovered.
    Audit,
    /// Invoke so many operations at once, at this node or at any.
    Burst { node: Option<NodeId>, count: u64 },
}
