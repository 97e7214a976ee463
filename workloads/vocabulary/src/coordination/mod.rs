//! Requests to a coordination service, which provides a tree of versioned nodes, sessions and watches.
//!
//! The terminology follows ZooKeeper (Hunt, Konar, Junqueira and Reed, *ZooKeeper: Wait-free coordination for
//! Internet-scale systems*, USENIX ATC 2010, §2), and the wire format follows Maelstrom.

mod responses;

use ordalia_node::Value;
pub use responses::{CoordinationResponse, Event, Stat, WatchEventType};
use serde::{Deserialize, Serialize};

/// The sequence number of a change to the tree, which is the same on every member of the ensemble.
pub type Zxid = u64;

/// A session's identifier. Session numbers are never reused.
pub type SessionNumber = u64;

/// A request to a coordination service. Paths have the form `/a/b`, where each component is 1 to 255
/// printable bytes other than `/`. The root `/` always exists. Values are JSON, up to 1 MiB in size.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum CoordinationRequest {
    /// Opens a session.
    OpenSession {
        /// How long the session survives without a heartbeat, from 200 to 600000 ms.
        timeout_ms: u64,
    },
    /// Closes a session and removes its ephemeral nodes.
    CloseSession {
        /// The session to close.
        session: SessionNumber,
    },
    /// Keeps a session open.
    Heartbeat {
        /// The session to keep open.
        session: SessionNumber,
        /// The number of the last event received; 0 before the first.
        seen: u64,
    },
    /// Waits for events, for clients that are not cluster nodes. The request also acts as a heartbeat.
    Events {
        /// The session whose events are requested.
        session: SessionNumber,
        /// The number of the last event received; 0 before the first.
        after: u64,
        /// How long to wait, in ms; at most 30000.
        wait_ms: u64,
    },
    /// Creates a node. Its parent must exist and must not be ephemeral.
    Create {
        /// The node's path. For a sequential node, a sequence number is appended.
        path: String,
        /// The value of the new node.
        #[serde(default)]
        value: Value,
        /// Whether the new node is persistent or ephemeral, and whether it is sequential.
        #[serde(default, skip_serializing_if = "CreateMode::is_default")]
        mode: CreateMode,
        /// The requesting session. Required for ephemeral nodes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        session: Option<SessionNumber>,
        /// The write's sequence number within the session, which ensures that a retried write is applied only
        /// once.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seq: Option<u64>,
    },
    /// Reads a node's value.
    Get {
        /// The node's path.
        path: String,
        /// The kind of watch to set, if any.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        watch: Option<WatchMode>,
        /// The session that receives the events.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        session: Option<SessionNumber>,
    },
    /// Changes a node's value.
    Set {
        /// The node's path.
        path: String,
        /// The new value.
        value: Value,
        /// The version that the node must have; `None` for any version.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        version: Option<u64>,
        /// The requesting session.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        session: Option<SessionNumber>,
        /// The write's sequence number within the session.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seq: Option<u64>,
    },
    /// Removes a node without children.
    Remove {
        /// The node's path.
        path: String,
        /// The version that the node must have; `None` for any version.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        version: Option<u64>,
        /// The requesting session.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        session: Option<SessionNumber>,
        /// The write's sequence number within the session.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seq: Option<u64>,
    },
    /// Checks whether a node exists.
    Exists {
        /// The node's path.
        path: String,
        /// The kind of watch to set, if any. The node does not have to exist.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        watch: Option<WatchMode>,
        /// The session that receives the events.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        session: Option<SessionNumber>,
    },
    /// Lists the names of a node's children.
    Children {
        /// The node's path.
        path: String,
        /// The kind of watch to set, if any.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        watch: Option<WatchMode>,
        /// The session that receives the events.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        session: Option<SessionNumber>,
    },
    /// Applies several writes atomically.
    Multi {
        /// The writes, in order.
        ops: Vec<WriteOp>,
        /// The requesting session, which owns any ephemeral nodes that the writes create.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        session: Option<SessionNumber>,
        /// The request's sequence number within the session.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seq: Option<u64>,
    },
    /// Waits until the node has applied all writes that were committed before the request.
    Sync {},
    /// Removes a session's watches on a path.
    Unwatch {
        /// The session whose watches are removed.
        session: SessionNumber,
        /// The path whose watches are removed.
        path: String,
    },
    /// Reads a node's value (simple API).
    #[serde(rename = "GET")]
    SimpleGet {
        /// The node's path.
        path: String,
    },
    /// Sets a node's value, creating the node and its parents if necessary (simple API).
    #[serde(rename = "SET")]
    SimpleSet {
        /// The node's path.
        path: String,
        /// The new value.
        value: Value,
    },
    /// Removes a node without children (simple API).
    #[serde(rename = "DELETE")]
    SimpleDelete {
        /// The node's path.
        path: String,
    },
    /// Waits up to 30 s for the next change to a node or its children (simple API). No session is required,
    /// and changes between requests are missed.
    #[serde(rename = "WATCH")]
    SimpleWatch {
        /// The node's path.
        path: String,
        /// How long to wait, in ms.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        wait_ms: Option<u64>,
    },
    /// Lists the names of a node's children (simple API).
    #[serde(rename = "LIST")]
    SimpleList {
        /// The node's path.
        path: String,
    },
}

impl CoordinationRequest {
    /// The request types on the wire.
    pub const TYPES: &'static [&'static str] = &[
        "open_session",
        "close_session",
        "heartbeat",
        "events",
        "create",
        "get",
        "set",
        "remove",
        "exists",
        "children",
        "multi",
        "sync",
        "unwatch",
        "GET",
        "SET",
        "DELETE",
        "WATCH",
        "LIST",
    ];

    /// Returns whether the request leaves the state unchanged. Setting a watch is considered a change.
    pub fn is_read_only(&self) -> bool {
        match self {
            Self::Get { watch, .. } | Self::Exists { watch, .. } | Self::Children { watch, .. } => {
                watch.is_none()
            }
            Self::Sync {} | Self::SimpleGet { .. } | Self::SimpleWatch { .. } | Self::SimpleList { .. } => {
                true
            }
            _ => false,
        }
    }

    /// Returns the request's session, if any.
    pub fn session(&self) -> Option<SessionNumber> {
        match self {
            Self::CloseSession { session }
            | Self::Heartbeat { session, .. }
            | Self::Events { session, .. }
            | Self::Unwatch { session, .. } => Some(*session),
            Self::Create { session, .. }
            | Self::Get { session, .. }
            | Self::Set { session, .. }
            | Self::Remove { session, .. }
            | Self::Exists { session, .. }
            | Self::Children { session, .. }
            | Self::Multi { session, .. } => *session,
            _ => None,
        }
    }
}

/// A write within a `multi`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum WriteOp {
    /// Creates a node, like [`CoordinationRequest::Create`].
    Create {
        /// The node's path.
        path: String,
        /// The value of the new node.
        #[serde(default)]
        value: Value,
        /// Whether the new node is persistent or ephemeral, and whether it is sequential.
        #[serde(default, skip_serializing_if = "CreateMode::is_default")]
        mode: CreateMode,
    },
    /// Changes a node's value, like [`CoordinationRequest::Set`].
    Set {
        /// The node's path.
        path: String,
        /// The new value.
        value: Value,
        /// The version that the node must have; `None` for any version.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        version: Option<u64>,
    },
    /// Removes a node without children, like [`CoordinationRequest::Remove`].
    Remove {
        /// The node's path.
        path: String,
        /// The version that the node must have; `None` for any version.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        version: Option<u64>,
    },
    /// Checks a node's version without modifying it. A mismatch rejects the whole `multi`.
    Check {
        /// The node's path.
        path: String,
        /// The expected version; if absent, the node only needs to exist.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        version: Option<u64>,
    },
}

/// The kind of node to create.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CreateMode {
    /// The node stays until it is removed.
    #[default]
    Persistent,
    /// The node is removed when its session ends. It cannot have children.
    Ephemeral,
    /// The node is persistent, and its parent's next ten-digit sequence number is appended to its name.
    Sequential,
    /// The node is removed when its session ends, and a ten-digit sequence number is appended to its name.
    EphemeralSequential,
}

impl CreateMode {
    /// Returns whether the node is removed when its session ends.
    pub const fn is_ephemeral(self) -> bool {
        matches!(self, Self::Ephemeral | Self::EphemeralSequential)
    }

    /// Returns whether a sequence number is appended to the node's name.
    pub const fn is_sequential(self) -> bool {
        matches!(self, Self::Sequential | Self::EphemeralSequential)
    }

    fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// How long a watch reports changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WatchMode {
    /// The watch reports only the next change to the data (for `get` and `exists`) or the children (for
    /// `children`).
    Once,
    /// The watch reports every change to the data and the children until it is removed.
    Persistent,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn requests_have_the_documented_format() {
        let create = CoordinationRequest::Create {
            path: "/a/b".into(),
            value: json!(1),
            mode: CreateMode::EphemeralSequential,
            session: Some(4),
            seq: Some(2),
        };
        let text =
            r#"{"type":"create","path":"/a/b","value":1,"mode":"ephemeral_sequential","session":4,"seq":2}"#;
        assert_eq!(serde_json::to_string(&create).unwrap(), text);
        assert_eq!(serde_json::from_str::<CoordinationRequest>(text).unwrap(), create);
        let list = CoordinationRequest::SimpleList { path: "/".into() };
        assert_eq!(serde_json::to_string(&list).unwrap(), r#"{"type":"LIST","path":"/"}"#);
    }

    #[test]
    fn setting_a_watch_is_not_read_only() {
        let get = |watch| CoordinationRequest::Get { path: "/".into(), watch, session: Some(1) };
        assert!(get(None).is_read_only());
        assert!(!get(Some(WatchMode::Once)).is_read_only());
        assert_eq!(get(None).session(), Some(1));
    }
}
