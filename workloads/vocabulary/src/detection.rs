//! The output of a failure detector: the nodes that it does not suspect.
//!
//! The wire format matches the [recipe](crate::recipes) request that lists the members of the [`NODES`]
//! group, so a coordination service's sessions can also serve as a failure detector.

use ordalia_node::{Key, NodeId};
use serde::{Deserialize, Serialize};

/// The group whose members are the nodes themselves.
pub const NODES: &str = "nodes";

/// A request to a failure detector.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum FailureDetectorRequest {
    /// Lists the nodes that are not suspected.
    Members {
        /// The name of the group, which is [`NODES`].
        key: Key,
    },
}

impl FailureDetectorRequest {
    /// The request types on the wire.
    pub const TYPES: &'static [&'static str] = &["members"];
}

/// A failure detector's response, including its guarantees.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename = "members_are")]
pub struct FailureDetectorResponse {
    /// The nodes that are not suspected.
    #[serde(rename = "owners")]
    pub nodes: Vec<NodeId>,
    /// The maximum time to detect a crash in the absence of other faults, in milliseconds. A false suspicion
    /// is corrected within twice this time. Defaults to 4,000.
    #[serde(default = "default_ms")]
    pub within_ms: u64,
    /// Whether the detector promises never to suspect a node that has not crashed, whatever the network does.
    #[serde(default)]
    pub is_perfect: bool,
}

const fn default_ms() -> u64 {
    4_000
}
