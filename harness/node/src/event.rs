//! What a node adds to the history of a run.

use serde::{Deserialize, Serialize};

use crate::{Key, Value};

/// An event of the run's history: an operation performed by the node itself, or something that happened to it.
///
/// All events of one slot of one incarnation have the same process in the history, until an operation ends in
/// [`Info`](NodeEventKind::Info); then the slot gets a new process. Operations that are open when the process ends
/// are completed as `info` with the error `crashed`. An `Ok` or `Info` without an invocation stands for both: the
/// operation took no time.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeEvent {
    /// A logical thread of the node. It has at most one open operation.
    pub slot: u16,
    /// Whether the event invokes the operation or completes it, and with which outcome.
    pub kind: NodeEventKind,
    /// The operation, by the name that checkers know.
    pub f: &'static str,
    /// The key of the object, or `None` if there is only one object.
    pub key: Option<Key>,
    /// As in a history: the argument on an invocation, the result on a completion.
    pub value: Value,
    /// On a failure or an unknown outcome: the kind of error, from a small set, and a text for people.
    pub error: Option<(String, String)>,
}

impl NodeEvent {
    /// Creates an event without a key and without an error.
    pub fn new(slot: u16, kind: NodeEventKind, f: &'static str, value: impl Into<Value>) -> Self {
        Self { slot, kind, f, key: None, value: value.into(), error: None }
    }

    /// Sets the key of the object that the operation works on.
    #[must_use]
    pub fn on(self, key: Key) -> Self {
        Self { key: Some(key), ..self }
    }

    /// Sets the error of a failed or indefinite operation: its kind, from a small set, and an explanation.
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
        /// The operation begins.
        Invoke = "invoke",
        /// The operation took effect.
        Ok = "ok",
        /// The operation certainly did not take effect.
        Fail = "fail",
        /// It is unknown whether the operation took effect.
        Info = "info",
    }
}
