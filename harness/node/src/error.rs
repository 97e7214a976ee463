//! The errors that a node can return: Maelstrom's error codes, plus Ordalia's own, which start at 1001.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The error code of an [`ErrorReply`]. The numbers below 1000 are Maelstrom's (`resources/errors.edn`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(from = "u32", into = "u32")]
pub enum ErrorCode {
    /// 0: the request timed out inside the system; it may still take effect.
    Timeout,
    /// 1: the requested node does not exist.
    NodeNotFound,
    /// 10: this node does not support requests of this type.
    NotSupported,
    /// 11: the node cannot currently serve the request, for example because it does not know the leader.
    TemporarilyUnavailable,
    /// 12: the request is malformed.
    MalformedRequest,
    /// 13: the node failed unexpectedly; the request may still take effect.
    Crash,
    /// 14: the request was aborted and will not take effect.
    Abort,
    /// 20: the key does not exist.
    KeyDoesNotExist,
    /// 21: the key already exists.
    KeyAlreadyExists,
    /// 22: a precondition, such as the `from` of a cas, did not hold.
    PreconditionFailed,
    /// 30: a transaction conflicted with another and was aborted.
    TxnConflict,
    /// 1001 (specific to Ordalia): the request's session is unknown or has ended.
    SessionExpired,
    /// Any other code. Its meaning is unknown, so the outcome is indeterminate.
    Other(u32),
}

impl ErrorCode {
    const KNOWN: [(u32, ErrorCode, &'static str); 12] = [
        (0, ErrorCode::Timeout, "timeout"),
        (1, ErrorCode::NodeNotFound, "node-not-found"),
        (10, ErrorCode::NotSupported, "not-supported"),
        (11, ErrorCode::TemporarilyUnavailable, "temporarily-unavailable"),
        (12, ErrorCode::MalformedRequest, "malformed-request"),
        (13, ErrorCode::Crash, "crash"),
        (14, ErrorCode::Abort, "abort"),
        (20, ErrorCode::KeyDoesNotExist, "key-does-not-exist"),
        (21, ErrorCode::KeyAlreadyExists, "key-already-exists"),
        (22, ErrorCode::PreconditionFailed, "precondition-failed"),
        (30, ErrorCode::TxnConflict, "txn-conflict"),
        (1001, ErrorCode::SessionExpired, "session-expired"),
    ];

    /// Returns true if the request definitely did not, and never will, take effect.
    pub fn is_definite(self) -> bool {
        !matches!(self, ErrorCode::Timeout | ErrorCode::Crash | ErrorCode::Other(_))
    }

    /// Returns the numeric code used on the wire.
    pub fn number(self) -> u32 {
        match self {
            ErrorCode::Other(number) => number,
            _ => Self::KNOWN.iter().find(|(_, code, _)| *code == self).map_or(13, |(number, ..)| *number),
        }
    }

    /// Returns Maelstrom's name for the code, such as `precondition-failed`, or `error` for an unknown code.
    pub fn name(self) -> &'static str {
        Self::KNOWN.iter().find(|(_, code, _)| *code == self).map_or("error", |(.., name)| name)
    }
}

impl From<u32> for ErrorCode {
    fn from(number: u32) -> Self {
        let known = Self::KNOWN.iter().find(|(known, ..)| *known == number);
        known.map_or(ErrorCode::Other(number), |(_, code, _)| *code)
    }
}

impl From<ErrorCode> for u32 {
    fn from(code: ErrorCode) -> u32 {
        code.number()
    }
}

/// A node's error response to a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErrorReply {
    /// The error code, which also determines whether the error is definite.
    pub code: ErrorCode,
    /// A human-readable explanation, recorded in the history.
    #[serde(default)]
    pub text: String,
}

impl ErrorReply {
    /// Creates an error response from a code and an explanation.
    pub fn new(code: ErrorCode, text: impl Into<String>) -> Self {
        Self { code, text: text.into() }
    }
}

impl fmt::Display for ErrorReply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({}): {}", self.code.name(), self.code.number(), self.text)
    }
}

impl std::error::Error for ErrorReply {}

/// An error of any type, returned by callbacks and trait methods whose failures the harness only reports.
///
/// The harness prints only the error's own message, so the message should include its cause.
pub type BoxError = Box<dyn std::error::Error + Send + Sync>;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_and_numbers_convert_both_ways() {
        for (number, code, _) in ErrorCode::KNOWN {
            assert_eq!(ErrorCode::from(number), code);
            assert_eq!(code.number(), number);
        }
        assert_eq!(ErrorCode::from(77).number(), 77);
    }

    #[test]
    fn timeouts_crashes_and_unknown_codes_are_indefinite() {
        assert!(!ErrorCode::Other(77).is_definite());
        assert!(!ErrorCode::Timeout.is_definite());
        assert!(!ErrorCode::Crash.is_definite());
        assert!(ErrorCode::Abort.is_definite());
        assert!(ErrorCode::PreconditionFailed.is_definite());
    }
}
