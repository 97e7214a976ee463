//! A distributed hash table, whose keys are written once.

use ordalia_node::{Key, NodeId, Value};
use serde::{Deserialize, Serialize};

/// After a node has crashed or restarted, the table is repaired within this number of milliseconds.
pub const REPAIR_MS: u64 = 2_000;

/// A request to any node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum LookupRequest {
    /// Stores a key. A key that exists keeps its value.
    Insert {
        /// The key to insert.
        key: Key,
        /// The value to store under the key.
        value: Value,
    },
    /// Finds a key.
    Lookup {
        /// The key to find.
        key: Key,
    },
}

impl LookupRequest {
    /// The request types on the wire.
    pub const TYPES: &'static [&'static str] = &["insert", "lookup"];
}

/// The answer to an insert or a lookup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename = "located")]
pub struct Located {
    /// The node that is responsible for the key.
    pub owner: NodeId,
    /// The number of messages on the way to the owner of the key.
    pub hops: u32,
    /// The value of the key; null if it was not found.
    pub value: Value,
}
