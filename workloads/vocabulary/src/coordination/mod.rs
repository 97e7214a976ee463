//! The requests to a coordination service: a tree of nodes with versions, sessions, watches.
//!
//! The terms are those of ZooKeeper (Hunt, Konar, Junqueira and Reed, *ZooKeeper: Wait-free coordination for
//! Internet-scale systems*, USENIX ATC 2010, §2); the format on the wire is that of Maelstrom.

mod answers;

pub use answers::{Change, CoordinationAnswer, Event, Stat};
use ordalia_node::Value;
use serde::{Deserialize, Serialize};

/// The number of a change to the tree; the same on all nodes of an ensemble.
pub type Zxid = u64;

/// The number of a session. It is never reused.
pub type SessionNumber = u64;

/// A request to a coordination service. Paths are `/a/b`: components of 1 to 255 printable bytes without `/`. The root
/// `/` always exists. Values are JSON of at most 1 MiB.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum CoordinationRequest {
    /// Opens a session.
    OpenSession {
        /// The session timeout: the session expires after this time without a heartbeat; 200 to 600000 ms.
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
    /// Waits for events, for clients that are not peers. The request counts as a heartbeat.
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
        /// The path. A sequential node gets a number after it.
        path: String,
        /// The value of the new node.
        #[serde(default)]
        value: Value,
        /// Whether the new node is persistent or ephemeral, and whether its name gets a number.
        #[serde(default, skip_serializing_if = "CreateMode::is_default")]
        mode: CreateMode,
        /// The session of the request. An ephemeral node needs one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        session: Option<SessionNumber>,
        /// The write's number in the session, so that a repeated write is applied only once.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seq: Option<u64>,
    },
    /// Reads a node's value.
    Get {
        /// The node's path.
        path: String,
        /// The kind of watch to set; `None` to set none.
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
        /// The session of the request.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        session: Option<SessionNumber>,
        /// The write's number in the session.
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
        /// The session of the request.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        session: Option<SessionNumber>,
        /// The write's number in the session.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seq: Option<u64>,
    },
    /// Asks whether a node exists.
    Exists {
        /// The node's path.
        path: String,
        /// Whether to set a watch. A missing node can be watched too.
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
        /// The kind of watch to set; `None` to set none.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        watch: Option<WatchMode>,
        /// The session that receives the events.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        session: Option<SessionNumber>,
    },
    /// Several writes, of which all or none are applied.
    Multi {
        /// The writes, in order.
        ops: Vec<WriteOp>,
        /// The session of the request. It owns the ephemeral nodes among them.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        session: Option<SessionNumber>,
        /// The number of the `multi` in the session.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seq: Option<u64>,
    },
    /// Waits until the node has applied all writes that were committed before the request.
    Sync {},
    /// Removes a session's watches of a path.
    Unwatch {
        /// The session whose watches are removed.
        session: SessionNumber,
        /// The path whose watches are removed.
        path: String,
    },
    /// The simple form: reads a node's value.
    #[serde(rename = "GET")]
    SimpleGet {
        /// The node's path.
        path: String,
    },
    /// The simple form: sets a node's value, creating it and its parents if they do not exist.
    #[serde(rename = "SET")]
    SimpleSet {
        /// The node's path.
        path: String,
        /// The new value.
        value: Value,
    },
    /// The simple form: removes a node without children.
    #[serde(rename = "DELETE")]
    SimpleDelete {
        /// The node's path.
        path: String,
    },
    /// The simple form: waits at most 30 s for the next change of a node or its children. It needs no session, and
    /// changes between two requests are lost.
    #[serde(rename = "WATCH")]
    SimpleWatch {
        /// The node's path.
        path: String,
        /// How long to wait, in ms.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        wait_ms: Option<u64>,
    },
    /// The simple form: lists the names of a node's children.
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

    /// Whether the request changes nothing. Setting a watch is a change.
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

    /// The session of the request, if it has one.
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

/// One write of a `multi`.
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
        /// Whether the new node is persistent or ephemeral, and whether its name gets a number.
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
    /// Changes nothing. If the node does not have this version, the whole `multi` is refused.
    Check {
        /// The node's path.
        path: String,
        /// The expected version; if absent, the node only needs to exist.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        version: Option<u64>,
    },
}

/// The kind of a created node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CreateMode {
    /// The node stays until it is removed.
    #[default]
    Persistent,
    /// The node is removed when its session ends. It cannot have children.
    Ephemeral,
    /// The node is persistent, and its name gets a ten-digit number, one more than the last one of the parent.
    Sequential,
    /// The node is removed when its session ends, and its name gets a ten-digit number.
    EphemeralSequential,
}

impl CreateMode {
    /// Whether the node is removed when its session ends.
    pub const fn is_ephemeral(self) -> bool {
        matches!(self, Self::Ephemeral | Self::EphemeralSequential)
    }

    /// Whether the name of the node gets a number.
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
    /// The watch reports the next change: of the data for `get` and `exists`, of the children for `children`.
    Once,
    /// The watch reports all changes of the data and the children, until it is removed.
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
