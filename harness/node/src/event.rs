//! Events that a node adds to a run's history.

use serde::{Deserialize, Serialize};

use crate::{Key, Value};

/// A history event emitted by a node: either an operation that it performed itself, or something that
/// happened to it.
///
/// Within one incarnation, all events in a slot share a process in the history. After an
/// [`Info`](NodeEventKind::Info) completion, the slot is assigned a new process. Operations still in flight
/// when the node exits are completed as `info` with a `crashed` error. An `Ok` or `Info` with no preceding
/// invocation represents an instantaneous operation.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeEvent {
    /// A logical thread within the node, with at most one operation in flight.
    pub slot: u16,
    /// Whether the event invokes the operation or completes it, and with which outcome.
    pub kind: NodeEventKind,
    /// The operation name that checkers expect.
    pub f: &'static str,
    /// The key of the object, or `None` if there is only one object.
    pub key: Option<Key>,
    /// As in a history: the argument on an invocation, the result on a completion.
    pub value: Value,
    /// For a failed or indeterminate operation: the error kind, from a small fixed set, and a human-readable
    /// message.
    pub error: Option<(String, String)>,
}

impl NodeEvent {
    /// Creates an event with no key or error.
    pub fn new(slot: u16, kind: NodeEventKind, f: &'static str, value: impl Into<Value>) -> Self {
        Self { slot, kind, f, key: None, value: value.into(), error: None }
    }

    /// Sets the key of the object that the operation works on.
    #[must_use]
    pub fn on(self, key: Key) -> Self {
        Self { key: Some(key), ..self }
    }

    /// Sets the error for a failed or indeterminate operation: its kind, from a small fixed set, and an
    /// explanation.
    #[must_use]
    pub fn because(self, kind: impl Into<String>, text: impl Into<String>) -> Self {
        Self { error: Some((kind.into(), text.into())), ..self }
    }
}

crate::named! {
    /// The type of a [`NodeEvent`].
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "lowercase")]
    pub enum NodeEventKind {
        /// The operation was invoked.
        Invoke = "invoke",
        /// The operation took effect.
        Ok = "ok",
        /// The operation definitely did not take effect.
        Fail = "fail",
        /// It is unknown whether the operation took effect.
        Info = "info",
    }
}
