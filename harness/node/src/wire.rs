//! The JSON format of messages between clients and nodes, and between nodes: Maelstrom's.
//!
//! One object a line: `{"src": "c1", "dest": "n1", "body": {"type": "read", "msg_id": 7, "key": "x"}}`.
//! The body of the reply has `in_reply_to` with the `msg_id` of the request. The `src` distinguishes messages
//! of peers from requests of clients: peers are called `n1`, `n2`, …
//!
//! Each message of a peer also has the `token` of the run, so that no other process can speak as a node. It is not sent
//! once for each connection, because the links may drop, repeat or reorder any line.
//!
//! The driver itself answers three requests, for every node: `status` with a [`StatusBody`], `inspect` with an
//! [`InspectBody`], and `ping`. Peers also send each other pings that get no reply, so that there is traffic on idle links.
//!
//! # The status includes the number of fsyncs
//! A killed process cannot report it at its end. So each status has the number so far, and the total of a killed node is a
//! lower bound.

use serde::{Deserialize, Serialize};

use crate::{Body, BodyError, Inspection, Key, NodeEvent, NodeEventKind, NodeId, Refusal, Status, Value};

/// A message with its sender and receiver.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Envelope<B> {
    /// The name of the sender: a node such as `n1`, or a client such as `c1`.
    pub src: String,
    /// The name of the receiver, in the same form as that of the sender.
    pub dest: String,
    /// The content of the message.
    pub body: B,
}

/// The text of a message between nodes up to its body. The caller appends the body and a closing `}`.
pub fn peer_head(from: NodeId, to: NodeId, token: &str) -> String {
    // The token may come from a user, so it is escaped as JSON.
    let token = Value::from(token);
    format!(r#"{{"src":"{from}","dest":"{to}","token":{token},"body":"#)
}

/// The body of a client's request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestBody {
    /// Chosen by the client; repeated in the reply.
    pub msg_id: u64,
    /// The type and the fields of the request, which are written beside `msg_id`.
    #[serde(flatten)]
    pub request: Body,
}

/// The body of a node's reply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplyBody {
    /// The request's `msg_id`.
    pub in_reply_to: u64,
    /// The reply. A refusal has the type `error`: `{"type": "error", "code": 22, "text": "…"}`
    #[serde(flatten)]
    pub reply: Body,
}

/// The type of a refusal.
const ERROR: &str = "error";

impl ReplyBody {
    /// The reply to the request with this `msg_id`.
    pub fn new(in_reply_to: u64, result: Result<Body, Refusal>) -> Self {
        #[derive(Serialize)]
        struct Error {
            r#type: &'static str,
            #[serde(flatten)]
            refusal: Refusal,
        }
        let reply = result.unwrap_or_else(|refusal| Body::new(&Error { r#type: ERROR, refusal }));
        Self { in_reply_to, reply }
    }

    /// The reply or the refusal.
    ///
    /// # Errors
    /// Fails if the reply has the type `error`, but not the fields of a refusal.
    pub fn result(self) -> Result<Result<Body, Refusal>, BodyError> {
        if self.reply.kind() == ERROR { self.reply.read().map(Err) } else { Ok(Ok(self.reply)) }
    }
}

/// The body of the reply to `{"type": "status", "msg_id": …}`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", rename = "status_ok")]
pub struct StatusBody {
    /// The request's `msg_id`.
    pub in_reply_to: u64,
    /// The node that answers.
    pub node: NodeId,
    /// The process id of the node. It tells the node from an orphan of an earlier run.
    pub pid: u32,
    /// The number of fsync calls of this process, if its host counts them.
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
    /// The data of the node; `None` if it does not show any.
    pub inspection: Option<Inspection>,
}

/// A line of a node's `events.jsonl`. Times are those of the system's monotonic clock, in nanoseconds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum NodeEventLine {
    /// An event that the node added to the history.
    NodeEvent {
        /// When the event was written, which is before any later effect of the node was carried out.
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
        /// The kind of error and an explanation, if the operation failed or its outcome is unknown.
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
                Err(Refusal::new(ErrorCode::PreconditionFailed, "had 3")),
                r#"{"in_reply_to":7,"type":"error","code":22,"text":"had 3"}"#,
            ),
        ] {
            let body = ReplyBody::new(7, result.clone());
            assert_eq!(serde_json::to_string(&body).unwrap(), text);
            assert_eq!(serde_json::from_str::<ReplyBody>(text).unwrap().result().unwrap(), result);
        }
    }
}
