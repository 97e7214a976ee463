//! Says who is to blame for a reply that `target check` did not expect: the description, the server's settings, or the system.

use std::time::Duration;

use ordalia_generator::Reply;
use ordalia_history::verdict::Verdict;
use ordalia_node::{Body, ErrorCode, Value};
use ordalia_runner::target::{ClientKind, ExpectedResponse, SampleRequest};
use ordalia_store::record::{
    ACCESS_DENIED, CLIENT_ASSERTION, CLIENT_ENDED, CLIENT_EXCEPTION, MALFORMED_RESPONSE,
};

/// Why a reply is not the expected one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Problem {
    /// The node did not respond within this time.
    Timeout(Duration),
    /// The connection was refused or closed.
    Connection,
    /// The server demands credentials.
    Denied,
    /// The client cannot parse the response, or has exited.
    Unreadable,
    /// The client program has caught an exception that it did not expect.
    Exception,
    /// A read returned a value that an acknowledged update had replaced, although both are described correctly.
    Stale,
    /// Any other response.
    Unexpected,
}

impl Problem {
    /// The problem as far as the reply alone shows it. `took` is the time that the client waited.
    pub fn new(reply: &Reply, took: Duration, timeout: Duration) -> Self {
        match reply {
            Reply::Response(_) | Reply::Refused(_) => Self::Unexpected,
            Reply::NotSent(error) | Reply::Lost(error) => match error.kind.as_str() {
                ACCESS_DENIED => Self::Denied,
                MALFORMED_RESPONSE | CLIENT_ENDED => Self::Unreadable,
                CLIENT_ASSERTION | CLIENT_EXCEPTION => Self::Exception,
                _ if took >= timeout => Self::Timeout(timeout),
                _ => Self::Connection,
            },
        }
    }

    /// What the problem says about the system; `None` if the user must change the description or the client.
    pub fn verdict(self) -> Option<Verdict> {
        match self {
            Self::Stale => Some(Verdict::Invalid),
            Self::Timeout(_) | Self::Connection => Some(Verdict::Unknown),
            Self::Denied | Self::Unreadable | Self::Exception | Self::Unexpected => None,
        }
    }

    pub fn advice(self, sample: &SampleRequest, client: &ClientKind) -> String {
        let expected = sample.expected.as_ref().map_or_else(|code| code.name().to_owned(), Body::to_string);
        // A result that never arrives says nothing about the client program.
        let is_missing = sample.is_awaited && self == Self::Unexpected;
        self.advice_for(&expected, sample.remedy, if is_missing { &ClientKind::Described } else { client })
    }

    /// Returns advice on fixing the problem. `remedy` applies to an unexpected response to a request defined
    /// in the target file.
    pub fn advice_for(self, expected: &str, remedy: &str, client: &ClientKind) -> String {
        match (self, client) {
            (Self::Timeout(timeout), _) => format!(
                "no response within {timeout:?}: the node is hung or slow. Check its log, and increase \
                 --client-timeout if it is just slow"
            ),
            (Self::Connection, _) => {
                "the node refused or closed the connection. Check its log for a crash".to_owned()
            }
            (Self::Denied, _) => {
                "the server requires credentials. Start it without authentication, or set either \
                 `user` and `password` or `token` in [client]"
                    .to_owned()
            }
            (Self::Exception, _) => client.remedy(),
            (Self::Stale, _) => format!(
                "expected {expected}, which the node had acknowledged. Reads and writes are configured \
                 correctly, so this is a stale read or a lost update in the system itself"
            ),
            (Self::Unexpected | Self::Unreadable, ClientKind::Described) => {
                format!("expected {expected}; {remedy}")
            }
            (Self::Unexpected | Self::Unreadable, _) => format!("expected {expected}; {}", client.remedy()),
        }
    }
}

pub(super) fn fits(expected: &ExpectedResponse, reply: &Reply) -> bool {
    match (expected, reply) {
        (Ok(expected), Reply::Response(found)) => {
            let fields: serde_json::Map<String, Value> = expected.read().unwrap_or_default();
            fields.iter().all(|(name, value)| found.get(name) == Some(value))
        }
        // A conflict is a weaker refusal: the request had no effect, but it shows nothing about the value.
        (Err(ErrorCode::PreconditionFailed), _) if reply.refusal() == Some(ErrorCode::TxnConflict) => true,
        (Err(code), _) => reply.refusal() == Some(*code),
        _ => false,
    }
}

pub(super) fn is_definite_failure(reply: &Reply) -> bool {
    matches!(reply, Reply::NotSent(_)) || reply.refusal().is_some_and(|code| code.is_definite())
}

pub(super) fn describe(reply: &Reply) -> String {
    let outcome = if is_definite_failure(reply) { "no effect" } else { "outcome unknown" };
    match reply {
        Reply::Response(body) => body.to_string(),
        Reply::Refused(refusal) if reply.is_handled() => {
            format!("{} ({})", refusal.code.name(), refusal.text)
        }
        Reply::Refused(refusal) => format!("{outcome} ({})", refusal.text),
        Reply::NotSent(error) | Reply::Lost(error) => {
            format!("{outcome} ({})", error.text.as_ref().unwrap_or(&error.kind))
        }
    }
}
