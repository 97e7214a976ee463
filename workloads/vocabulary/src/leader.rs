//! The leader of the cluster, as each of its nodes sees it.
//!
//! This is not the `leader` request of [`recipes`](crate::recipes), which reads the elected client.

use ordalia_node::{ErrorCode, ErrorReply, NodeId};
use serde::{Deserialize, Serialize};

/// A request to any node of a cluster that elects a leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum LeaderRequest {
    /// Reads the leader of the cluster.
    ClusterLeader,
}

impl LeaderRequest {
    /// The request types on the wire.
    pub const TYPES: &'static [&'static str] = &["cluster_leader"];
}

/// A response to a [`LeaderRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum LeaderResponse {
    /// The last leader known to the node. If this information is stale, the epoch is an old one.
    ClusterLeaderOk {
        /// The node that is the leader.
        leader: NodeId,
        /// The leader's epoch: a term, view or ballot. No epoch has two leaders.
        epoch: u64,
    },
}

impl LeaderResponse {
    /// Creates a response that reports the given leader.
    ///
    /// # Errors
    /// Fails if `leader` is `None`, meaning that the node does not currently know of a leader.
    pub fn new(leader: Option<NodeId>, epoch: u64) -> Result<Self, ErrorReply> {
        let unknown = || ErrorReply::new(ErrorCode::TemporarilyUnavailable, "no leader is known");
        leader.map(|leader| Self::ClusterLeaderOk { leader, epoch }).ok_or_else(unknown)
    }
}
