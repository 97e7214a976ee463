//! Routes incoming lines to the core, and outgoing messages and replies to their connections.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::SocketAddr;
use std::rc::Rc;

use ordalia_node::process::Program;
use ordalia_node::wire::{Envelope, ReplyBody, RequestBody, StatusBody};
use ordalia_node::{Body, ErrorCode, ErrorReply, NodeConfig, NodeId, RequestHandle, Status};
use serde::Serialize;
use tokio::net::tcp::OwnedWriteHalf;

use super::connection::Connection;
use super::handles::{PendingRequest, PendingRequests};
use super::inbound::{self, Line};
use super::link::Link;
use super::outbox::EnqueueError;
use crate::driver::{Inbound, Outbound};
use crate::inbox::Inbox;
use crate::throttle::Throttle;

/// The body of a ping between peers.
const PING: &str = r#"{"type":"ping"}"#;

/// The connections of a node, and the inbox of its core.
pub(super) struct Router {
    program: &'static dyn Program,
    me: NodeId,
    name: String,
    peers: BTreeSet<NodeId>,
    links: BTreeMap<NodeId, Rc<Link>>,
    inbox: Inbox,
    /// Connections with new lines to write.
    unwritten: RefCell<Vec<Rc<Connection>>>,
    connections: RefCell<HashMap<u32, Rc<Connection>>>,
    last_number: Cell<u32>,
    overflow: Throttle,
    token: String,
    strangers: Throttle,
}

/// The reply to a ping.
#[derive(Serialize)]
struct PingBody {
    #[serde(rename = "type")]
    kind: &'static str,
    in_reply_to: u64,
}

impl Router {
    /// Handles a line. Invalid lines are refused or dropped.
    pub(super) fn handle(&self, connection: &Connection, line: &[u8]) {
        let read = match serde_json::from_slice::<Line<'_>>(line) {
            Ok(read) => read,
            Err(error) => return self.reject_line(connection, line, &error),
        };
        if let Ok(from) = read.src.parse::<NodeId>() {
            if read.token != self.token {
                return self.turn_away(connection, from);
            }
            self.handle_peer(connection, from, &read);
        } else {
            self.handle_client(connection, &read);
        }
    }

    /// Closes a connection that speaks as a node, but does not have the token of the run.
    fn turn_away(&self, connection: &Connection, from: NodeId) {
        if let Some(count) = self.strangers.occur() {
            let node = self.me;
            let remote = connection.remote;
            tracing::warn!(%node, %remote, count, "rejected a message from {from}: the run's token is missing");
        }
        connection.close();
    }

    fn handle_peer(&self, connection: &Connection, from: NodeId, line: &Line<'_>) {
        let body = line.body.get();
        if body == PING {
            return;
        }
        if line.dest != self.name || !self.peers.contains(&from) {
            return self
                .warn(connection, &format!("{from} is not a peer, or the message is for {:?}", line.dest));
        }
        match self.program.read_message(body) {
            Ok(message) => drop(self.push(Inbound::Message { from, message })),
            Err(_) if inbound::is_ping(body) => {}
            Err(error) => self.warn(connection, &format!("{from} sent an invalid message: {error}")),
        }
    }

    fn handle_client(&self, connection: &Connection, line: &Line<'_>) {
        let client = line.src.as_ref();
        let RequestBody { msg_id, request } = match serde_json::from_str(line.body.get()) {
            Ok(body) => body,
            Err(error) => return self.reject_body(connection, client, line.body.get(), &error),
        };
        match request.kind() {
            "status" => self.ask_core(connection, client, msg_id, |handle| Inbound::Status { handle }),
            "inspect" => self.ask_core(connection, client, msg_id, |handle| Inbound::Inspect { handle }),
            "ping" => {
                self.write(connection, client, PingBody { kind: "ping_ok", in_reply_to: msg_id });
                connection.outbox.wake();
            }
            _ if inbound::is_too_deep(line.body.get()) => {
                let text = format!("expected values that are nested at most {} deep", inbound::DEEPEST);
                self.refuse(connection, client, msg_id, ErrorReply::new(ErrorCode::MalformedRequest, text));
            }
            _ if !line.dest.is_empty() && line.dest != self.name => {
                let text = format!("this is {}, not {}", self.name, line.dest);
                self.refuse(connection, client, msg_id, ErrorReply::new(ErrorCode::NodeNotFound, text));
            }
            _ => self.ask_core(connection, client, msg_id, |handle| Inbound::Request { handle, request }),
        }
    }

    /// Handles an invalid request: it is refused if it has a `msg_id`, and dropped otherwise.
    fn reject_body(&self, connection: &Connection, client: &str, body: &str, error: &serde_json::Error) {
        match inbound::message_id(body) {
            Some(msg_id) => {
                let refusal = ErrorReply::new(ErrorCode::MalformedRequest, error.to_string());
                self.refuse(connection, client, msg_id, refusal);
            }
            None if inbound::is_ping(body) => {}
            None => self.warn(connection, &format!("a request without a msg_id: {error}")),
        }
    }

    /// Adds a request to the inbox of the core, with a new handle.
    fn ask_core(
        &self,
        connection: &Connection,
        client: &str,
        msg_id: u64,
        inbound: impl FnOnce(RequestHandle) -> Inbound,
    ) {
        let Some(handle) = connection.handle(client, msg_id) else {
            self.warn(connection, "too many pending requests; closing the connection");
            return connection.close();
        };
        if self.push(inbound(handle)).is_err()
            && let Some(pending) = connection.handles.redeem(handle)
        {
            let refusal = ErrorReply::new(ErrorCode::TemporarilyUnavailable, "too many inputs are waiting");
            self.refuse(connection, &pending.client, pending.msg_id, refusal);
        }
    }

    /// Adds an input to the inbox of the core, if there is room.
    fn push(&self, inbound: Inbound) -> Result<(), ()> {
        if self.inbox.push(inbound) {
            return Ok(());
        }
        if let Some(count) = self.overflow.occur() {
            tracing::warn!(node = %self.me, count, "inputs were dropped, because the inbox is full");
        }
        Err(())
    }

    fn reject_line(&self, connection: &Connection, line: &[u8], error: &serde_json::Error) {
        match inbound::rescue_id(line) {
            Some(msg_id) => {
                let refusal = ErrorReply::new(ErrorCode::MalformedRequest, error.to_string());
                self.refuse(connection, "", msg_id, refusal);
            }
            None => self.warn(connection, &format!("a line is not a message: {error}")),
        }
    }
    pub(super) fn new(
        program: &'static dyn Program,
        config: &NodeConfig,
        links: BTreeMap<NodeId, Rc<Link>>,
        inbox: Inbox,
        token: String,
    ) -> Self {
        Self {
            program,
            me: config.id,
            name: config.id.to_string(),
            peers: config.peers().collect(),
            links,
            inbox,
            unwritten: RefCell::default(),
            connections: RefCell::default(),
            last_number: Cell::new(0),
            overflow: Throttle::default(),
            token,
            strangers: Throttle::default(),
        }
    }

    /// Adds a new connection.
    pub(super) fn enter(&self, remote: SocketAddr, stream: OwnedWriteHalf) -> Rc<Connection> {
        let number = self.last_number.get().wrapping_add(1);
        self.last_number.set(number);
        let connection = Rc::new(Connection::new(number, remote, stream));
        self.connections.borrow_mut().insert(number, connection.clone());
        connection
    }

    /// The inbox of the core.
    pub(super) fn inbox(&self) -> &Inbox {
        &self.inbox
    }

    /// Writes all dispatched lines, as far as the sockets accept them now.
    pub(super) fn flush(&self) {
        for link in self.links.values() {
            link.flush();
        }
        for connection in self.unwritten.borrow_mut().drain(..) {
            connection.flush();
        }
    }

    /// Removes a connection and its pending requests.
    pub(super) fn leave(&self, number: u32) {
        self.connections.borrow_mut().remove(&number);
    }

    fn warn(&self, connection: &Connection, what: &str) {
        if let Some(count) = connection.warnings.occur() {
            tracing::warn!(node = %self.me, remote = %connection.remote, count, "{what}");
        }
    }

    /// Sends an effect of the core to its connection.
    pub(super) fn dispatch(&self, outbound: Outbound) {
        match outbound {
            Outbound::Send { to, message } => {
                if let Some(link) = self.links.get(&to) {
                    link.send(&message);
                }
            }
            Outbound::Reply { handle, result } => self.respond(handle, |connection, pending| {
                self.reply(connection, pending, result);
            }),
            Outbound::Status { handle, status, fsyncs } => self.respond(handle, |connection, pending| {
                self.reply_status(connection, pending, status, fsyncs);
            }),
            // The core handles these itself.
            Outbound::NodeEvent(_) | Outbound::HttpCall { .. } => {}
        }
    }

    /// Finds the connection and the request of a handle. Nothing happens if the client has disconnected.
    fn respond(&self, handle: RequestHandle, write: impl FnOnce(&Connection, &PendingRequest)) {
        let connection = self.connections.borrow().get(&PendingRequests::connection_of(handle)).cloned();
        let Some(connection) = connection else { return };
        if let Some(pending) = connection.handles.redeem(handle) {
            write(&connection, &pending);
            self.unwritten.borrow_mut().push(connection);
        }
    }

    fn reply(&self, connection: &Connection, pending: &PendingRequest, result: Result<Body, ErrorReply>) {
        self.write(connection, &pending.client, ReplyBody::new(pending.msg_id, result));
    }

    /// Refuses a request without asking the core.
    fn refuse(&self, connection: &Connection, client: &str, msg_id: u64, refusal: ErrorReply) {
        self.write(connection, client, ReplyBody::new(msg_id, Err(refusal)));
        connection.outbox.wake();
    }

    fn reply_status(&self, connection: &Connection, pending: &PendingRequest, status: Status, fsyncs: u64) {
        let in_reply_to = pending.msg_id;
        let node = self.me;
        let pid = std::process::id();
        let body = StatusBody { in_reply_to, node, pid, fsyncs: Some(fsyncs), status };
        self.write(connection, &pending.client, body);
    }

    fn write<B: Serialize>(&self, connection: &Connection, client: &str, body: B) {
        let envelope = Envelope { src: self.name.clone(), dest: client.to_owned(), body };
        match connection.outbox.push(|bytes| serde_json::to_writer(bytes, &envelope)) {
            Ok(()) | Err(EnqueueError::Down) => {}
            Err(EnqueueError::Full) => {
                self.warn(connection, "the client is not reading its replies; closing the connection");
                connection.close();
            }
            Err(EnqueueError::Unwritable(error)) => {
                self.warn(connection, &format!("cannot serialize a reply as JSON: {error}"));
            }
            Err(EnqueueError::TooLong(bytes)) => {
                self.warn(connection, &format!("a reply is too long: {bytes} bytes"));
            }
        }
    }
}
