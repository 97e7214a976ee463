//! The wire format for client and peer messages, which is Maelstrom's JSON protocol.
//!
//! Each line is one object: `{"src": "c1", "dest": "n1", "body": {"type": "read", "msg_id": 7, "key": "x"}}`.
//! A reply's body sets `in_reply_to` to the request's `msg_id`. The `src` field distinguishes peer messages
//! from client requests: peers are named `n1`, `n2`, …
//!
//! Every peer message also carries the run's `token`, so that other processes cannot impersonate a node. The
//! token is sent per message rather than per connection, because links may drop, duplicate or reorder any
//! line.
//!
//! The driver handles three requests itself on behalf of every node: `status` (which returns a
//! [`StatusBody`]), `inspect` (which returns an [`InspectBody`]) and `ping`. Peers also exchange one-way
//! pings to keep traffic flowing on idle links.
//!
//! # The status includes the fsync count
//! A killed process cannot report its final count, so every status includes a running total. For a killed
//! node, that total is a lower bound.

use serde::{Deserialize, Serialize};

use crate::{Body, BodyError, ErrorReply, Key, NodeEvent, NodeEventKind, NodeId, ReplicaDump, Status, Value};

/// A message with its sender and receiver.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Envelope<B> {
    /// The name of the sender: a node such as `n1`, or a client such as `c1`.
    pub src: String,
    /// The name of the receiver, in the same format as `src`.
    pub dest: String,
    /// The content of the message.
    pub body: B,
}

/// Returns the JSON that precedes a peer message's body. The caller appends the body and a closing `}`.
pub fn peer_head(from: NodeId, to: NodeId, token: &str) -> String {
    // The token may come from a user, so it is escaped as JSON.
    let token = Value::from(token);
    format!(r#"{{"src":"{from}","dest":"{to}","token":{token},"body":"#)
}

/// The body of a client's request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestBody {
    /// An id chosen by the client and echoed in the reply.
    pub msg_id: u64,
    /// The request's type and fields, serialized alongside `msg_id`.
    #[serde(flatten)]
    pub request: Body,
}

/// The body of a node's reply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplyBody {
    /// The request's `msg_id`.
    pub in_reply_to: u64,
    /// The reply. Errors use the `error` type: `{"type": "error", "code": 22, "text": "…"}`
    #[serde(flatten)]
    pub reply: Body,
}

/// The type of a refusal.
const ERROR: &str = "error";

impl ReplyBody {
    /// Creates a reply to the request with the given `msg_id`.
    pub fn new(in_reply_to: u64, result: Result<Body, ErrorReply>) -> Self {
        #[derive(Serialize)]
        struct Error {
            r#type: &'static str,
            #[serde(flatten)]
            refusal: ErrorReply,
        }
        let reply = result.unwrap_or_else(|refusal| Body::new(&Error { r#type: ERROR, refusal }));
        Self { in_reply_to, reply }
    }

    /// Returns the response or the node's error.
    ///
    /// # Errors
    /// Fails if the reply's type is `error` but it lacks the required error fields.
    pub fn result(self) -> Result<Result<Body, ErrorReply>, BodyError> {
        if self.reply.kind() == ERROR { self.reply.read().map(Err) } else { Ok(Ok(self.reply)) }
    }
}

/// The body of the reply to `{"type": "status", "msg_id": …}`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", rename = "status_ok")]
pub struct StatusBody {
    /// The request's `msg_id`.
    pub in_reply_to: u64,
    /// The responding node.
    pub node: NodeId,
    /// The node's process id, which distinguishes it from an orphan left by an earlier run.
    pub pid: u32,
    /// The number of fsync calls made by this process, if its host counts them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fsyncs: Option<u64>,
    /// The status of the node.
    #[serde(flatten)]
    pub status: Status,
}

/// The reply to `{"type": "inspect", "msg_id": …}`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename = "inspect_ok")]
pub struct InspectBody {
    /// The node's data, or `None` if it does not expose any.
    pub inspection: Option<ReplicaDump>,
}

/// A line in a node's `events.jsonl`. Times are read from the system's monotonic clock, in nanoseconds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum NodeEventLine {
    /// An event that the node added to the history.
    NodeEvent {
        /// When the event was written, which is always before the node's subsequent effects were executed.
        time: u64,
        /// The logical thread of the node; see [`NodeEvent::slot`].
        slot: u16,
        /// Whether the event invokes the operation or completes it, and with which outcome.
        #[serde(rename = "type")]
        kind: NodeEventKind,
        /// The name of the operation.
        f: String,
        /// The key of the object, or `None` if there is only one object.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        key: Option<Key>,
        /// The argument of an invocation, or the result of a completion.
        value: Value,
        /// The error kind and an explanation, if the operation failed or is indeterminate.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        error: Option<(String, String)>,
    },
    /// A new process started. The following lines are from that process.
    Incarnation {
        /// When the process started.
        time: u64,
        /// The process id, which identifies the incarnation.
        incarnation: u32,
    },
}

impl NodeEventLine {
    /// Creates the line for an event at `time`, in nanoseconds of the monotonic clock.
    pub fn new(event: NodeEvent, time: u64) -> Self {
        let NodeEvent { slot, kind, f, key, value, error } = event;
        Self::NodeEvent { time, slot, kind, f: f.to_owned(), key, value, error }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ErrorCode;

    #[test]
    fn requests_have_maelstroms_format() {
        let text = r#"{"src":"c1","dest":"n1","body":{"msg_id":7,"type":"cas","key":"x","from":1,"to":2}}"#;
        let read: Envelope<RequestBody> = serde_json::from_str(text).unwrap();
        assert_eq!((read.body.msg_id, read.body.request.kind()), (7, "cas"));
        assert_eq!(serde_json::to_string(&read).unwrap(), text);
    }

    #[test]
    fn a_message_between_nodes_is_an_envelope_with_a_token() {
        let line = peer_head(NodeId::new(1), NodeId::new(2), "a\"b") + r#"{"type":"ping"}}"#;
        let read: Value = serde_json::from_str(&line).unwrap();
        assert_eq!(
            (&read["src"], &read["dest"], &read["token"]),
            (&"n1".into(), &"n2".into(), &"a\"b".into())
        );
        assert_eq!(read["body"]["type"], "ping");
    }

    #[test]
    fn replies_are_results_or_errors() {
        let written = serde_json::from_str(r#"{"type":"write_ok"}"#).unwrap();
        for (result, text) in [
            (Ok(written), r#"{"in_reply_to":7,"type":"write_ok"}"#),
            (
                Err(ErrorReply::new(ErrorCode::PreconditionFailed, "had 3")),
                r#"{"in_reply_to":7,"type":"error","code":22,"text":"had 3"}"#,
            ),
        ] {
            let body = ReplyBody::new(7, result.clone());
            assert_eq!(serde_json::to_string(&body).unwrap(), text);
            assert_eq!(serde_json::from_str::<ReplyBody>(text).unwrap().result().unwrap(), result);
        }
    }
}
