//! The leader of the cluster, as each of its nodes sees it.
//!
//! This is not the `leader` request of [`recipes`](crate::recipes), which reads the elected client.

use ordalia_node::{ErrorCode, NodeId, Refusal};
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

/// The answer of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum LeaderAnswer {
    /// The leader that the node knows. It may be out of date; then the epoch is an old one.
    ClusterLeaderOk {
        /// The node that is the leader.
        leader: NodeId,
        /// The epoch of the leadership: a term, a view or a ballot. No epoch has two leaders.
        epoch: u64,
    },
}

impl LeaderAnswer {
    /// The answer of a node that knows this leader.
    ///
    /// # Errors
    /// Fails if `leader` is `None`: the node knows no leader at present.
    pub fn new(leader: Option<NodeId>, epoch: u64) -> Result<Self, Refusal> {
        let unknown = || Refusal::new(ErrorCode::TemporarilyUnavailable, "no leader is known");
        leader.map(|leader| Self::ClusterLeaderOk { leader, epoch }).ok_or_else(unknown)
    }
}
