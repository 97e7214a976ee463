//! A key-value store: Maelstrom's `lin-kv`, extended with deletes.

use ordalia_node::{Key, NodeId, Value};
use serde::{Deserialize, Serialize};

/// A request to a key-value store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum KvRequest {
    /// Reads the value of a key.
    Read {
        /// The key to read.
        key: Key,
    },
    /// Sets a key's value. Creates the key if it does not exist.
    Write {
        /// The key to write.
        key: Key,
        /// The new value.
        value: Value,
    },
    /// Sets a key's value if it currently equals `from`. Otherwise fails with
    /// [`PreconditionFailed`](ordalia_node::ErrorCode::PreconditionFailed), or with
    /// [`KeyDoesNotExist`](ordalia_node::ErrorCode::KeyDoesNotExist) if the key does not exist.
    Cas {
        /// The key to compare and set.
        key: Key,
        /// The value that the key must hold.
        from: Value,
        /// The value to write if the key holds `from`.
        to: Value,
        /// Whether a missing key is created with the value `to`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        create_if_not_exists: bool,
    },
    /// Removes a key. Fails with [`KeyDoesNotExist`](ordalia_node::ErrorCode::KeyDoesNotExist) if it does not
    /// exist.
    Delete {
        /// The key to remove.
        key: Key,
    },
    /// Asks the leader to transfer its leadership to another node.
    Transfer {
        /// The new leader; if absent, the leader chooses.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        to: Option<NodeId>,
    },
}

impl KvRequest {
    /// The request types on the wire.
    pub const TYPES: &'static [&'static str] = &["read", "write", "cas", "delete", "transfer"];

    /// Returns the request's key, if any.
    pub fn key(&self) -> Option<&Key> {
        match self {
            Self::Read { key } | Self::Write { key, .. } | Self::Cas { key, .. } | Self::Delete { key } => {
                Some(key)
            }
            Self::Transfer { .. } => None,
        }
    }
}

/// A response from a key-value store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum KvResponse {
    /// The key's value.
    ReadOk {
        /// The value that the key holds.
        value: Value,
    },
    /// The value was written.
    WriteOk,
    /// The value was as expected and was replaced.
    CasOk,
    /// The key was removed.
    DeleteOk,
    /// The leader has started the transfer.
    TransferOk,
}

#[cfg(test)]
mod tests {
    use ordalia_node::Body;
    use serde_json::json;

    use super::*;

    #[test]
    fn keys_may_be_numbers() {
        let body: Body = serde_json::from_value(json!({"type": "read", "key": 5})).unwrap();
        assert_eq!(body.read::<KvRequest>().unwrap(), KvRequest::Read { key: Key::new("5") });
    }
}

impl KvResponse {
    /// Attaches a guarantee to the response.
    pub fn with(self, guarantee: ConsistencyGuarantee) -> ResponseWithGuarantee {
        ResponseWithGuarantee { response: self, guarantee, served_by: None }
    }
}

/// Writes to keys with this prefix must never be lost.
pub const CRITICAL: &str = "critical";

/// A response's consistency guarantee. Register terms follow Lamport, *On Interprocess Communication*, 1986.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ConsistencyGuarantee {
    /// A read returns a value that was written. A write may be lost.
    Authentic,
    /// Writes are durable. A read never returns an older value than the same node has already read or written.
    Monotonic,
    /// Writes are durable. A read returns the last write, or a concurrent one.
    Regular,
    /// All operations are linearizable.
    #[default]
    Atomic,
}

/// A response that declares its guarantee. It is serialized as a [`KvResponse`] with extra fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResponseWithGuarantee {
    /// The store's response.
    #[serde(flatten)]
    pub response: KvResponse,
    /// The consistency that the store guarantees for this response.
    #[serde(default)]
    pub guarantee: ConsistencyGuarantee,
    /// The replica that a load balancer chose.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub served_by: Option<NodeId>,
}
