//! Responses and watch events from a coordination service.

use ordalia_node::Value;
use serde::{Deserialize, Serialize};

use super::{SessionNumber, Zxid};

/// The metadata of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stat {
    /// The number of times the value has been set since the node was created.
    pub version: u64,
    /// The number of times a child has been created or removed.
    pub children_version: u64,
    /// The zxid of the change that created the node.
    pub created: Zxid,
    /// The zxid of the change that last set the node's value.
    pub modified: Zxid,
    /// The session that owns an ephemeral node.
    pub owner: Option<SessionNumber>,
}

/// A watch event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// The event's sequence number within its session. Numbers are consecutive and start at 1.
    pub number: u64,
    /// The change that caused the event.
    pub zxid: Zxid,
    /// The node that was watched.
    pub path: String,
    /// The kind of change.
    pub what: WatchEventType,
    /// The new data version for `created` and `changed`, or the new children version for `children`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u64>,
}

/// A change to a watched node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WatchEventType {
    /// The node was created.
    Created,
    /// The value of the node was set.
    Changed,
    /// The node was removed.
    Removed,
    /// A child was created or removed.
    Children,
    /// The session itself expired. This is its last event, with the path `/`.
    Expired,
}

/// A response from a coordination service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum CoordinationResponse {
    /// The session was opened.
    SessionOpened {
        /// The number of the new session.
        session: SessionNumber,
    },
    /// The session was closed.
    SessionClosed,
    /// The session is open.
    Alive {
        /// All events after the last acknowledged one.
        events: Vec<Event>,
    },
    /// The node was created.
    Created {
        /// The path of the created node, including the number of a sequential node.
        path: String,
        /// The node's metadata.
        stat: Stat,
    },
    /// The node's value.
    Got {
        /// The value of the node.
        value: Value,
        /// The node's metadata.
        stat: Stat,
    },
    /// The value was set.
    #[serde(alias = "SET_ok")]
    SetDone {
        /// The node's new metadata.
        stat: Stat,
    },
    /// The node was removed.
    Removed,
    /// Whether the node exists.
    Existence {
        /// The node's metadata; `None` if it does not exist.
        stat: Option<Stat>,
    },
    /// The node's children.
    Listing {
        /// The names of the children, sorted.
        names: Vec<String>,
        /// The node's metadata.
        stat: Stat,
    },
    /// All writes were applied.
    MultiDone {
        /// The response to each write.
        results: Vec<CoordinationResponse>,
    },
    /// A check within a `multi` succeeded.
    Checked,
    /// The node has applied all writes that were committed before the request.
    Synced {
        /// The last change that the member has applied.
        zxid: Zxid,
    },
    /// The watches were removed.
    Unwatched,
}
