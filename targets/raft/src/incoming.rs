//! The snapshot that a follower is receiving.

use ordalia_node::NodeId;

/// A snapshot of which some chunks have arrived.
#[derive(Debug)]
pub(crate) struct Incoming {
    pub from: NodeId,
    pub term: u64,
    pub index: u64,
    pub text: String,
}
