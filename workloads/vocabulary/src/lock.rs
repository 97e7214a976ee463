//! Locks with fencing tokens, for targets that support no other [recipes](crate::recipes). The wire format
//! matches the lock recipe.

use ordalia_node::Key;
use serde::{Deserialize, Serialize};

/// A request for a lock.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum LockRequest {
    /// Waits for a lock.
    Acquire {
        /// The name of the lock.
        key: Key,
        /// The client that wants the lock.
        owner: String,
    },
    /// Releases a lock. Succeeds only if the client still holds it.
    Release {
        /// The name of the lock.
        key: Key,
        /// The client that holds the lock.
        owner: String,
        /// The token from [`LockResponse::Acquired`].
        token: u64,
    },
}

impl LockRequest {
    /// The request types on the wire.
    pub const TYPES: &'static [&'static str] = &["acquire", "release"];
}

/// A response to a [`LockRequest`]. Programs defined by a target file may name the response type after the
/// request, as in Maelstrom.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum LockResponse {
    /// The client holds the lock.
    #[serde(alias = "acquire_ok")]
    Acquired {
        /// The fencing token: it increases with every holder of the lock.
        token: u64,
    },
    /// The lock was released.
    #[serde(alias = "release_ok")]
    Released,
}
