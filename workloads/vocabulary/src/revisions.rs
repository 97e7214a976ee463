//! A key-value store that numbers its changes with revisions, and whose watches can begin at any of them.

use ordalia_node::{Key, Value};
use serde::{Deserialize, Serialize};

/// A request to such a store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum RevisionRequest {
    /// Changes keys at one revision. If it only deletes keys that do not exist, it is refused with
    /// [`KeyDoesNotExist`](ordalia_node::ErrorCode::KeyDoesNotExist).
    Change {
        /// What happens to each key, with its new value. That of a delete is null.
        txn: Vec<(Action, Key, Value)>,
    },
    /// Opens a watch, listens for a while, and closes it.
    WatchChanges(WatchRequest),
    /// Discards the changes before a revision. If they are discarded already, it is refused with
    /// [`PreconditionFailed`](ordalia_node::ErrorCode::PreconditionFailed).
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
pub enum Action {
    /// Sets its value, and creates it if it does not exist.
    Put,
    /// Removes it.
    Delete,
}

/// What a watch is to report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WatchRequest {
    /// The key to watch, or the prefix of the keys.
    pub key: Key,
    /// Whether `key` is a prefix.
    pub is_prefix: bool,
    /// The first revision to report; `None` for the next one. If it is discarded, the watch is refused with
    /// [`PreconditionFailed`](ordalia_node::ErrorCode::PreconditionFailed).
    pub from: Option<u64>,
    /// How long to listen after the watch is set, in milliseconds.
    pub for_ms: u64,
    /// Whether to ask up to which revision the watch has reported all changes.
    pub asks_progress: bool,
}

/// An answer of such a store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum RevisionAnswer {
    /// The keys were changed.
    ChangeOk {
        /// The revision of the change.
        revision: u64,
    },
    /// The watch was set. It may have ended early.
    WatchChangesOk {
        /// What it has reported, in order.
        responses: Vec<WatchResponse>,
    },
    /// The changes are discarded.
    CompactOk,
}

/// One message of a watch, in the form that the checker `watch` reads.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WatchResponse {
    /// Changes that were reported together.
    Events(Vec<WatchEvent>),
    /// All changes up to this revision have been reported.
    Progress(u64),
}

/// The change of one key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WatchEvent {
    /// The revision of the change.
    pub revision: u64,
    /// The key that has changed.
    pub key: Key,
    /// What has happened to it.
    #[serde(rename = "type")]
    pub action: Action,
    /// The new value; `None` for a delete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<Value>,
    /// The value before the change, if the store reports one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prev: Option<Value>,
    /// Whether a put has created the key; `None` for a delete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created: Option<bool>,
}
