//! Defines what counts as a response from the system under test.

use crate::{Event, EventType, OpError, Operation, Outcome};

/// The error kinds of refusals: a working system refuses a request because of the request or the data, not
/// because of the node. First come Maelstrom's names, then those for locks and queues.
const REFUSALS: [&str; 11] = [
    "not-supported",
    "malformed-request",
    "key-does-not-exist",
    "key-already-exists",
    "precondition-failed",
    "txn-conflict",
    "session-expired",
    "held",
    "already-held",
    "not-held",
    "empty",
];

impl OpError {
    /// Returns whether this error means that the client could not connect.
    pub fn is_unreachable(&self) -> bool {
        ["connection-refused", "connect-timeout", "connect-failed"].contains(&self.kind.as_str())
    }

    /// Returns whether an error of this kind counts as a response, meaning that the system processed the
    /// request and rejected it.
    pub fn is_refusal(kind: &str) -> bool {
        REFUSALS.contains(&kind)
    }
}

impl Event {
    /// Returns whether this event is a response from the system.
    pub fn is_response(&self) -> bool {
        let refuses = |error: &OpError| OpError::is_refusal(&error.kind);
        match self.kind {
            EventType::Ok => true,
            EventType::Fail => self.error.as_ref().is_some_and(refuses),
            EventType::Invoke | EventType::Info => false,
        }
    }
}

impl Operation {
    /// Returns whether the system processed the operation and rejected it.
    pub fn is_refused(&self) -> bool {
        let refuses = |error: &OpError| OpError::is_refusal(&error.kind);
        self.outcome == Outcome::Fail && self.error.as_ref().is_some_and(refuses)
    }

    /// Returns whether the system responded to the operation with either a success or a rejection.
    pub fn received_response(&self) -> bool {
        self.outcome == Outcome::Ok || self.is_refused()
    }
}
