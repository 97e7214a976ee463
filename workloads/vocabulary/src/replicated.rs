//! Fully replicated data: Maelstrom's `broadcast`, `g-set`, `g-counter` and `pn-counter`.

use ordalia_node::Value;
use serde::{Deserialize, Serialize};

/// The node event that reports receiving an update. Its key identifies the update, and its value is the round
/// length in milliseconds, or null. Nodes report only a sample of the updates.
pub const LEARN: &str = "learn";

/// A request to read or update replicated data, which any node accepts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum ReplicaRequest {
    /// Suggests neighbours. A node may ignore them.
    Topology {
        /// Each node's neighbours, by name.
        topology: Value,
    },
    /// Sends a message to all nodes.
    Broadcast {
        /// The message, which may be any JSON value.
        message: Value,
    },
    /// Adds to the set, or to the counter.
    Add(AddPayload),
    /// Reads this node's replica.
    Read,
}

/// The payload of an `add` request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged, expecting = "expected an element, or a delta of at most 32 bits")]
pub enum AddPayload {
    /// An addition to the counter.
    Delta {
        /// The number to add; it may be negative.
        delta: i32,
    },
    /// An addition to the set.
    Element {
        /// The element, which may be any JSON value.
        element: Value,
    },
}

impl ReplicaRequest {
    /// The request types on the wire.
    pub const TYPES: &'static [&'static str] = &["topology", "broadcast", "add", "read"];
}

/// A response to a [`ReplicaRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum ReplicaResponse {
    /// The topology was received.
    TopologyOk,
    /// The message will reach all nodes.
    BroadcastOk,
    /// The addition will reach all nodes.
    AddOk,
    /// The contents of this node's replica.
    ReadOk {
        /// The list of broadcast messages.
        #[serde(default)]
        messages: Value,
        /// The set's elements or the counter's value. Null if nothing has been added, because the node cannot
        /// yet tell which data type is in use.
        #[serde(default)]
        value: Value,
    },
}
