//! A client that sends requests to a node. Every error is classified as definite or indeterminate.
//!
//! A request that timed out may still take effect, and its reply may still arrive. After any failure, the
//! caller must therefore create a new client, whose new connection cannot receive late replies. A `msg_id` is
//! never reused within a connection.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use ordalia_node::wire::{InspectBody, ReplyBody, StatusBody};
use ordalia_node::{Body, ErrorReply, NodeId, ReplicaDump};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use thiserror::Error;
use tokio::io::AsyncWriteExt;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::time::timeout;

use crate::connect::connect;
use crate::network::lines::{LONGEST_LINE, Lines};

/// The reason a request to a node did not succeed.
#[derive(Debug, Error)]
pub enum ClientError {
    /// The node rejected the request. The error code determines whether the error is definite.
    #[error("refused: {0}")]
    Refused(ErrorReply),
    /// The client could not connect, so nothing was sent. This error is definite.
    #[error("cannot connect: {0}")]
    ConnectFailed(io::Error),
    /// The request timed out. The outcome is indeterminate.
    #[error("no reply within {0:?}")]
    TimedOut(Duration),
    /// The node closed the connection without replying. The outcome is indeterminate.
    #[error("the connection was closed before the reply came")]
    Closed,
    /// The connection failed during or after sending the request. The outcome is indeterminate.
    #[error("the connection broke before the reply came: {0}")]
    Io(io::Error),
    /// The reply was malformed. The outcome is indeterminate.
    #[error("expected a reply, found {0}")]
    Malformed(String),
}

impl ClientError {
    /// Returns whether the request definitely did not take effect and never will.
    pub fn is_definite(&self) -> bool {
        match self {
            ClientError::Refused(refusal) => refusal.code.is_definite(),
            ClientError::ConnectFailed(_) => true,
            ClientError::TimedOut(_)
            | ClientError::Closed
            | ClientError::Io(_)
            | ClientError::Malformed(_) => false,
        }
    }

    /// Returns a stable error name for histories: `timeout`, `connection-refused`, `connect-timeout`,
    /// `connect-failed`, `connection-closed`, `malformed-reply`, or the name of the node's error code.
    pub fn kind(&self) -> &'static str {
        match self {
            ClientError::Refused(refusal) => refusal.code.name(),
            ClientError::ConnectFailed(error) => match error.kind() {
                io::ErrorKind::ConnectionRefused => "connection-refused",
                io::ErrorKind::TimedOut => "connect-timeout",
                _ => "connect-failed",
            },
            ClientError::TimedOut(_) => "timeout",
            ClientError::Closed | ClientError::Io(_) => "connection-closed",
            ClientError::Malformed(_) => "malformed-reply",
        }
    }
}

/// A client that is connected to one node, with at most one request in flight.
#[derive(Debug)]
pub struct WireClient {
    lines: Lines<OwnedReadHalf>,
    stream: OwnedWriteHalf,
    /// The part of each line before the body.
    head: Vec<u8>,
    line: Vec<u8>,
    last_msg_id: u64,
    /// Set while a request is in flight, and permanently after a failure.
    unusable: bool,
}

/// The body of a request with its `msg_id`.
#[derive(Serialize)]
struct BodyWithId<'a> {
    msg_id: u64,
    #[serde(flatten)]
    request: &'a Body,
}

/// A reply with an unparsed body.
#[derive(Deserialize)]
struct RawReply<'a> {
    #[serde(borrow)]
    body: &'a RawValue,
}

/// The field of a reply that identifies the request.
#[derive(Deserialize)]
struct ReplyId {
    in_reply_to: Option<u64>,
}

impl WireClient {
    /// Connects to a node. `name` must not look like a node name.
    ///
    /// # Errors
    /// Fails with [`ClientError::ConnectFailed`] if no connection is established in time.
    pub async fn connect(
        address: SocketAddr,
        node: NodeId,
        name: String,
        within: Duration,
    ) -> Result<WireClient, ClientError> {
        // The caller chooses the name, so it is escaped as JSON.
        let src = serde_json::Value::String(name);
        let head = format!(r#"{{"src":{src},"dest":"{node}","body":"#);
        Self::open(address, head, within).await
    }

    /// Connects to whichever node listens at an address.
    ///
    /// # Errors
    /// Fails like [`connect`](Self::connect).
    pub async fn to_any_node(address: SocketAddr, within: Duration) -> Result<WireClient, ClientError> {
        // Without a `dest`, any node responds.
        Self::open(address, r#"{"src":"c0","body":"#.to_owned(), within).await
    }

    async fn open(address: SocketAddr, head: String, within: Duration) -> Result<WireClient, ClientError> {
        let stream = connect(address, within).await.map_err(ClientError::ConnectFailed)?;
        let (reading, stream) = stream.into_split();
        let lines = Lines::new(reading, LONGEST_LINE);
        Ok(Self { lines, stream, head: head.into_bytes(), line: Vec::new(), last_msg_id: 0, unusable: false })
    }

    /// Sends a request and waits for the reply.
    ///
    /// # Errors
    /// Fails if no successful reply arrives in time. After any error except [`ClientError::Refused`], or if the future is
    /// dropped before it ends, the client is unusable: further calls fail without sending anything.
    pub async fn call(&mut self, request: &Body, within: Duration) -> Result<Body, ClientError> {
        let msg_id = self.last_msg_id + 1;
        let body = self.exchange(&BodyWithId { msg_id, request }, msg_id, within).await?;
        let result = read_reply(&body);
        self.unusable = result.is_err();
        result?.map_err(ClientError::Refused)
    }

    /// Requests the status of the node.
    ///
    /// # Errors
    /// Fails like [`call`](Self::call).
    pub async fn status(&mut self, within: Duration) -> Result<StatusBody, ClientError> {
        let msg_id = self.last_msg_id + 1;
        let body =
            self.exchange(&serde_json::json!({"type": "status", "msg_id": msg_id}), msg_id, within).await?;
        read_reply(&body)?.map_err(ClientError::Refused)?;
        serde_json::from_str(body.get()).map_err(|_| ClientError::Malformed(excerpt(body.get().as_bytes())))
    }

    /// Sends a body and waits for the body of its reply.
    async fn exchange<B: Serialize>(
        &mut self,
        body: &B,
        msg_id: u64,
        within: Duration,
    ) -> Result<Box<RawValue>, ClientError> {
        if self.unusable {
            let error = io::Error::new(io::ErrorKind::NotConnected, "an earlier request failed");
            return Err(ClientError::ConnectFailed(error));
        }
        self.last_msg_id = msg_id;
        self.line.clear();
        self.line.extend_from_slice(&self.head);
        let written = serde_json::to_writer(&mut self.line, body);
        written.map_err(|error| ClientError::ConnectFailed(error.into()))?;
        self.line.extend_from_slice(b"}\n");
        self.unusable = true;
        let replied = timeout(within, self.send_and_receive(msg_id)).await;
        let body = replied.unwrap_or(Err(ClientError::TimedOut(within)))?;
        self.unusable = false;
        Ok(body)
    }

    async fn send_and_receive(&mut self, msg_id: u64) -> Result<Box<RawValue>, ClientError> {
        self.stream.write_all(&self.line).await.map_err(ClientError::Io)?;
        loop {
            let line = self.lines.next().await.map_err(ClientError::Io)?.ok_or(ClientError::Closed)?;
            let malformed = |_| ClientError::Malformed(excerpt(line));
            let reply = serde_json::from_slice::<RawReply<'_>>(line).map_err(malformed)?;
            let id = serde_json::from_str::<ReplyId>(reply.body.get()).map_err(malformed)?;
            if id.in_reply_to == Some(msg_id) {
                return Ok(reply.body.to_owned());
            }
        }
    }
}

/// Requests the status of the node that listens at an address.
///
/// # Errors
/// Fails if no valid reply arrives in time.
pub async fn status(address: SocketAddr, within: Duration) -> Result<StatusBody, ClientError> {
    WireClient::to_any_node(address, within).await?.status(within).await
}

/// Requests the state machine and log length from the node at `address`. Returns `None` if the node does not
/// expose them.
///
/// # Errors
/// Fails if the request times out or the reply is malformed.
pub async fn inspect(address: SocketAddr, within: Duration) -> Result<Option<ReplicaDump>, ClientError> {
    let request = Body::new(&serde_json::json!({"type": "inspect"}));
    let reply = WireClient::to_any_node(address, within).await?.call(&request, within).await?;
    let body = reply.read::<InspectBody>().map_err(|error| ClientError::Malformed(error.to_string()))?;
    Ok(body.inspection)
}

/// Parses a reply: a result or a refusal.
fn read_reply(body: &RawValue) -> Result<Result<Body, ErrorReply>, ClientError> {
    let malformed =
        |error: String| ClientError::Malformed(format!("{} ({error})", excerpt(body.get().as_bytes())));
    let reply: ReplyBody = serde_json::from_str(body.get()).map_err(|error| malformed(error.to_string()))?;
    reply.result().map_err(|error| malformed(error.to_string()))
}

/// The beginning of a line, for messages.
fn excerpt(line: &[u8]) -> String {
    const SHOWN: usize = 200;
    let cut = if line.len() > SHOWN { "…" } else { "" };
    format!("{:?}{cut}", String::from_utf8_lossy(&line[..line.len().min(SHOWN)]))
}
