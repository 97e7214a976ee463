//! The commands and queries of the tree. Field names are short on the wire, because most bytes sent and stored are
//! commands.

use ordalia_node::{ErrorReply, Value};
use ordalia_vocabulary::coordination::{CoordinationResponse, SessionNumber, WatchMode, WriteOp, Zxid};
use serde::{Deserialize, Serialize};

use crate::bugs::Bugs;

/// The response to a command or a query.
pub type Reply = Result<CoordinationResponse, ErrorReply>;

/// A command, which changes the state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Command {
    /// What the command does.
    #[serde(rename = "d")]
    pub action: Action,
    /// The bugs planted in the node that proposed the command.
    #[serde(rename = "b", default, skip_serializing_if = "Bugs::is_empty")]
    pub bugs: Bugs,
}

/// What a command does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// Opens a session with the given timeout in ms. The session number is this command's zxid.
    #[serde(rename = "o")]
    Open(u64),
    /// Closes a session for its client.
    #[serde(rename = "c")]
    Close(SessionNumber),
    /// Expires a session.
    #[serde(rename = "x")]
    Expire {
        /// The session that expires.
        #[serde(rename = "s")]
        session: SessionNumber,
        /// Ephemeral nodes created up to this zxid are kept. Always 0 unless a bug is planted.
        #[serde(rename = "f", default)]
        leader_since: Zxid,
    },
    /// The client has received the events up to this number.
    #[serde(rename = "t")]
    Acknowledge(SessionNumber, u64),
    /// One write.
    #[serde(rename = "w")]
    Write(WriteOp, Writer),
    /// Several writes, applied atomically.
    #[serde(rename = "m")]
    Multi(Vec<WriteOp>, Writer),
    /// Sets a value, and creates the missing nodes of the path.
    #[serde(rename = "p")]
    Put(String, Value),
    /// Compare-and-set: path, from, to, and whether a missing node is created.
    #[serde(rename = "r")]
    Swap(String, Value, Value, bool),
    /// Reads a node and sets a watch.
    #[serde(rename = "l")]
    Watch {
        /// The session that receives the events.
        #[serde(rename = "s")]
        session: SessionNumber,
        /// The watched path.
        #[serde(rename = "p")]
        path: String,
        /// Which aspect of the node to read.
        #[serde(rename = "v")]
        view: View,
        /// Whether the watch fires once or persistently.
        #[serde(rename = "m")]
        mode: WatchMode,
    },
    /// Removes a session's watches on a path.
    #[serde(rename = "u")]
    Unwatch(SessionNumber, String),
}

/// The origin of a write.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Writer {
    /// The session, which owns the ephemeral nodes.
    #[serde(rename = "s", default, skip_serializing_if = "Option::is_none")]
    pub session: Option<SessionNumber>,
    /// The write's number in the session.
    #[serde(rename = "q", default, skip_serializing_if = "Option::is_none")]
    pub seq: Option<u64>,
}

/// Which aspect of a node to read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum View {
    /// The value of the node.
    #[serde(rename = "d")]
    Data,
    /// Whether the node exists.
    #[serde(rename = "e")]
    Existence,
    /// The names of the node's children.
    #[serde(rename = "c")]
    Children,
}

/// A query, which reads the state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Query {
    /// Reads a node.
    #[serde(rename = "l")]
    Read(View, String),
    /// A session's events after this number.
    #[serde(rename = "h")]
    Heartbeat(SessionNumber, u64),
    /// The last zxid.
    #[serde(rename = "z")]
    Zxid,
}
