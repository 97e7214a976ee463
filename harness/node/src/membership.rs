//! The request that the `membership` fault uses to reconfigure a cluster.

use serde::{Deserialize, Serialize};

use crate::NodeId;

/// A request to change the cluster's membership to exactly these nodes. Listing [`ReconfigureRequest::TYPE`] in
/// [`NodeInfo::supports`](crate::NodeInfo::supports) enables the `membership` fault, both in the simulator
/// and in real runs.
///
/// Initially, all nodes are members. A removed node keeps running and retains its data. The request is
/// retried until one of the nodes acknowledges it. A node must acknowledge it only once the change is
/// complete and durable, and must otherwise return an error.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename = "reconfigure")]
pub struct ReconfigureRequest {
    /// The change's sequence number, starting at 1. Changes may overlap and requests may arrive late, so a
    /// cluster must not start a change after one with a higher number.
    pub number: u64,
    /// The desired members, in order. Never empty.
    pub members: Vec<NodeId>,
}

impl ReconfigureRequest {
    /// The type of the request.
    pub const TYPE: &str = "reconfigure";
}
