//! A distributed hash table with write-once keys.

use ordalia_node::{Key, NodeId, Value};
use serde::{Deserialize, Serialize};

/// The time allowed for the table to repair itself after a node crashes or restarts, in milliseconds.
pub const REPAIR_MS: u64 = 2_000;

/// A hash table request, which any node accepts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum LookupRequest {
    /// Stores a key. An existing key is not overwritten.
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

/// The response to an insert or a lookup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename = "located")]
pub struct LookupResponse {
    /// The node that is responsible for the key.
    pub owner: NodeId,
    /// The number of hops taken to reach the key's owner.
    pub hops: u32,
    /// The value of the key; null if it was not found.
    pub value: Value,
}
