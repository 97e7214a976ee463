//! The snapshot that a follower is receiving.

use ordalia_node::NodeId;

/// A partially received snapshot.
#[derive(Debug)]
pub(crate) struct IncomingSnapshot {
    pub from: NodeId,
    pub term: u64,
    pub index: u64,
    pub text: String,
}
