//! Data that every node has a copy of: Maelstrom's `broadcast`, `g-set`, `g-counter` and `pn-counter`.

use ordalia_node::Value;
use serde::{Deserialize, Serialize};

/// The node event by which each node reports that it has an update. Its key names the update, and its value is the
/// length of a round in milliseconds, or null. Nodes report only a sample of the updates.
pub const LEARN: &str = "learn";

/// A request to any node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum ReplicaRequest {
    /// Suggests neighbours. A node may ignore them.
    Topology {
        /// The names of the neighbours of each node.
        topology: Value,
    },
    /// Sends a message to all nodes.
    Broadcast {
        /// The message, which may be any JSON value.
        message: Value,
    },
    /// Adds to the set, or to the counter.
    Add(Addition),
    /// Reads the copy of this node.
    Read,
}

/// What an `add` request adds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged, expecting = "expected an element, or a delta of at most 32 bits")]
pub enum Addition {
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

/// The answer of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum ReplicaAnswer {
    /// The topology was received.
    TopologyOk,
    /// The message will reach all nodes.
    BroadcastOk,
    /// The addition will reach all nodes.
    AddOk,
    /// The copy of this node.
    ReadOk {
        /// The list of the broadcast messages.
        #[serde(default)]
        messages: Value,
        /// The list of the elements of the set, or the value of the counter. Null if nothing was added, because then
        /// the node does not know which one is meant.
        #[serde(default)]
        value: Value,
    },
}
