//! A key-value store that assigns a revision to each change and supports watches starting at any revision.

use ordalia_node::{Key, Value};
use serde::{Deserialize, Serialize};

/// A request to a store with revisions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum RevisionRequest {
    /// Changes keys in a single revision. Fails with
    /// [`KeyDoesNotExist`](ordalia_node::ErrorCode::KeyDoesNotExist) if the request only deletes keys that do
    /// not exist.
    Change {
        /// The action and new value for each key. The value is null for a delete.
        txn: Vec<(KeyChangeKind, Key, Value)>,
    },
    /// Opens a watch, listens for a while, and closes it.
    WatchChanges(WatchRequest),
    /// Discards the changes before a revision. Fails with
    /// [`PreconditionFailed`](ordalia_node::ErrorCode::PreconditionFailed) if they have already been
    /// compacted.
    Compact {
        /// The first revision that is kept.
        revision: u64,
    },
}

impl RevisionRequest {
    /// The request types on the wire.
    pub const TYPES: &'static [&'static str] = &["change", "watch_changes", "compact"];
}

/// What a change does to a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KeyChangeKind {
    /// Sets the key's value, creating the key if necessary.
    Put,
    /// Removes the key.
    Delete,
}

/// The parameters of a watch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WatchRequest {
    /// The key or key prefix to watch.
    pub key: Key,
    /// Whether `key` is a prefix.
    pub is_prefix: bool,
    /// The first revision to report, or `None` for the next revision. If the revision has been compacted, the
    /// watch fails with [`PreconditionFailed`](ordalia_node::ErrorCode::PreconditionFailed).
    pub from: Option<u64>,
    /// How long to listen after the watch is set, in milliseconds.
    pub for_ms: u64,
    /// Whether to request a progress notification.
    pub asks_progress: bool,
}

/// A response to a [`RevisionRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum RevisionResponse {
    /// The keys were changed.
    ChangeOk {
        /// The revision of the change.
        revision: u64,
    },
    /// The watch was set. It may have ended early.
    WatchChangesOk {
        /// The messages that the watch delivered, in order.
        responses: Vec<WatchResponse>,
    },
    /// The changes were discarded.
    CompactOk,
}

/// A message from a watch, in the format that the `watch` checker reads.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WatchResponse {
    /// Changes that were reported together.
    Events(Vec<WatchEvent>),
    /// All changes up to this revision have been reported.
    Progress(u64),
}

/// A change to a single key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WatchEvent {
    /// The revision of the change.
    pub revision: u64,
    /// The key that changed.
    pub key: Key,
    /// Whether the key was written or deleted.
    #[serde(rename = "type")]
    pub action: KeyChangeKind,
    /// The new value; `None` for a delete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<Value>,
    /// The value before the change, if the store reports one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prev: Option<Value>,
    /// Whether the put created the key; `None` for a delete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created: Option<bool>,
}
