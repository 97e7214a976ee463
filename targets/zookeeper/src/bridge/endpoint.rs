//! A server's endpoint, which sensors and clients connect to using Ordalia's protocol.

use std::collections::BTreeMap;
use std::net::SocketAddrV4;
use std::sync::Arc;
use std::time::Duration;

use ordalia_coordination::Message;
use ordalia_node::wire::{ReplyBody, RequestBody, StatusBody};
use ordalia_node::{Body, ErrorCode, ErrorReply, NodeId, Value};
use ordalia_runner::placement::ListenerLookup;
use ordalia_runner::target::TargetError;
use ordalia_vocabulary::coordination::CoordinationRequest;
use serde::Deserialize;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, mpsc};
use tokio::time::{sleep, timeout};

use super::hub::Hub;
use super::peers::PeerLink;
use super::request::{BridgeRequest, ClientRoute, Requester, Route};
use crate::target::report;

/// The maximum length of a line in bytes: an escaped value of 1 MiB and the rest of the message.
const MAX_LINE: u64 = 8 << 20;
/// The maximum number of replies that wait for a client.
const WAITING: usize = 256;
/// The maximum number of open connections.
const MAX_CONNECTIONS: usize = 512;
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);
/// The pause after an error in accepting a connection.
const PAUSE: Duration = Duration::from_millis(50);

/// The endpoint of a server.
#[derive(Debug)]
pub(super) struct Endpoint {
    pub me: NodeId,
    pub server: SocketAddrV4,
    pub peers: BTreeMap<NodeId, Arc<PeerLink>>,
    pub token: String,
    pub hub: Arc<Hub>,
    pub listeners: ListenerLookup,
}

/// A line with an unparsed body.
#[derive(Deserialize)]
struct Line {
    #[serde(default)]
    src: String,
    #[serde(default)]
    dest: String,
    #[serde(default)]
    token: String,
    body: Value,
}

impl Endpoint {
    /// Accepts and serves connections forever.
    pub async fn serve(self: Arc<Self>, listener: TcpListener) {
        let room = Arc::new(Semaphore::new(MAX_CONNECTIONS));
        loop {
            let Ok((stream, _)) = listener.accept().await else {
                sleep(PAUSE).await;
                continue;
            };
            // If there are too many connections, the new one is closed.
            let Ok(permit) = Arc::clone(&room).try_acquire_owned() else { continue };
            let endpoint = Arc::clone(&self);
            tokio::spawn(async move {
                endpoint.serve_connection(stream).await;
                drop(permit);
            });
        }
    }

    async fn serve_connection(&self, stream: TcpStream) {
        let _ = stream.set_nodelay(true);
        let (reading, mut writing) = stream.into_split();
        let (lines, mut waiting) = mpsc::channel::<String>(WAITING);
        let responding = async {
            while let Some(mut line) = waiting.recv().await {
                line.push('\n');
                if writing.write_all(line.as_bytes()).await.is_err() {
                    return;
                }
            }
        };
        let mut reading = BufReader::new(reading);
        let reading = async {
            let mut line = Vec::new();
            loop {
                line.clear();
                let read = (&mut reading).take(MAX_LINE).read_until(b'\n', &mut line).await;
                // An incomplete line is dropped.
                if !matches!(read, Ok(1..)) || line.last() != Some(&b'\n') {
                    return;
                }
                self.handle(&line, &lines).await;
            }
        };
        tokio::select! {
            () = responding => {}
            () = reading => {}
        }
    }

    /// Handles a line. Invalid lines are refused or dropped.
    async fn handle(&self, line: &[u8], lines: &mpsc::Sender<String>) {
        let Ok(Line { src, dest, token, body }) = serde_json::from_slice::<Line>(line) else { return };
        match src.parse::<NodeId>() {
            Ok(from) if dest == self.me.to_string() && token == self.token => self.handle_peer(from, body),
            Ok(_) => {}
            Err(_) => self.handle_client(src, &dest, body, lines).await,
        }
    }

    fn handle_peer(&self, from: NodeId, body: Value) {
        let Some(link) = self.peers.get(&from) else { return };
        // Pings and messages between members need no reply.
        if let Ok(Message::Ask { id, request }) = serde_json::from_value(body) {
            let requester = Requester { member: self.me, route: Route::Peer(Arc::clone(link), id) };
            self.hub.handle(BridgeRequest { requester, body: request });
        }
    }

    async fn handle_client(&self, name: String, dest: &str, body: Value, lines: &mpsc::Sender<String>) {
        let Some(msg_id) = body.get("msg_id").and_then(Value::as_u64) else { return };
        let client = ClientRoute { lines: lines.clone(), name, msg_id };
        match body.get("type").and_then(Value::as_str) {
            Some("status") => return self.send_status(&client).await,
            Some("ping") => {
                return client.write(self.me, serde_json::json!({"type": "ping_ok", "in_reply_to": msg_id}));
            }
            _ => {}
        }
        let refusal = match serde_json::from_value::<RequestBody>(body) {
            _ if !dest.is_empty() && dest != self.me.to_string() => {
                ErrorReply::new(ErrorCode::NodeNotFound, format!("this is {}, not {dest}", self.me))
            }
            Ok(RequestBody { request, .. }) => match read(&request) {
                Ok(request) => {
                    let requester = Requester { member: self.me, route: Route::Client(client) };
                    return self.hub.handle(BridgeRequest { requester, body: request });
                }
                Err(refusal) => refusal,
            },
            Err(error) => ErrorReply::new(ErrorCode::MalformedRequest, error.to_string()),
        };
        client.write(self.me, ReplyBody::new(msg_id, Err(refusal)));
    }

    /// Sends the status of the server to a client.
    async fn send_status(&self, client: &ClientRoute) {
        let response = timeout(STATUS_TIMEOUT, report(self.server)).await;
        let status = response.unwrap_or_else(|_| Err(TargetError::Unavailable("no answer".to_owned())));
        match (status, self.listeners.process(self.server)) {
            (Ok(status), Some(pid)) => {
                let body =
                    StatusBody { in_reply_to: client.msg_id, node: self.me, pid, fsyncs: None, status };
                client.write(self.me, body);
            }
            (status, _) => {
                let text =
                    status.err().map_or_else(|| "no process listens".to_owned(), |why| why.to_string());
                let refusal = ErrorReply::new(ErrorCode::TemporarilyUnavailable, text);
                client.write(self.me, ReplyBody::new(client.msg_id, Err(refusal)));
            }
        }
    }
}

fn read(request: &Body) -> Result<CoordinationRequest, ErrorReply> {
    if !CoordinationRequest::TYPES.contains(&request.kind()) {
        let text = "the bridge to ZooKeeper supports only coordination requests";
        return Err(ErrorReply::new(ErrorCode::NotSupported, text));
    }
    request.read().map_err(|error| ErrorReply::new(ErrorCode::MalformedRequest, error.to_string()))
}
