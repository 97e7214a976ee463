//! A ZooKeeper session and its current connection.
//!
//! The session outlives its connections: its ID and password allow it to resume on a new connection to any
//! server. If a call fails or its future is dropped, the connection is also dropped, so a late reply cannot
//! be mistaken for a different one.

use std::collections::VecDeque;
use std::net::SocketAddrV4;
use std::time::Duration;

use thiserror::Error;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::sync::mpsc;
use tokio::task::AbortHandle;

use super::jute::{MalformedMessage, Reader, Writer};
use super::protocol::{self, Code, Message, Op, Outcome, Reply, WatchEvent};

/// The maximum length of a message, in bytes.
const MAX_MESSAGE: usize = 4 << 20;
/// The maximum length of a request. The limit of a server is 1 MiB (`jute.maxbuffer`).
pub const MAX_REQUEST: usize = 1_000_000;
/// The number of messages that may wait to be handled.
const WAITING: usize = 256;

const SESSION_EXPIRED: Code = Code(-112);
const SESSION_MOVED: Code = Code(-118);

/// Why there is no reply.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ZkError {
    /// There is no connection, and nothing was sent.
    #[error("the server cannot be reached: {0}")]
    Unreachable(String),
    /// The request may have been carried out, or not.
    #[error("the connection to the server was lost: {0}")]
    Lost(String),
    /// The session has ended.
    #[error("the session has ended")]
    Ended,
}

impl From<MalformedMessage> for ZkError {
    fn from(malformed: MalformedMessage) -> Self {
        Self::Lost(malformed.to_string())
    }
}

/// A connection. Dropping it closes it.
#[derive(Debug)]
struct ServerConnection {
    server: SocketAddrV4,
    stream: OwnedWriteHalf,
    /// The messages of the server. A separate task reads them, so that no message is read only in part when a future
    /// is dropped.
    messages: mpsc::Receiver<Vec<u8>>,
    reader: AbortHandle,
    last_xid: i32,
}

impl Drop for ServerConnection {
    fn drop(&mut self) {
        self.reader.abort();
    }
}

/// A session with ZooKeeper.
#[derive(Debug)]
pub struct ZkSession {
    id: i64,
    password: Vec<u8>,
    timeout: Duration,
    /// The last transaction that the client has seen.
    last_zxid: i64,
    connection: Option<ServerConnection>,
    /// The watch events that were received, in order.
    watch_events: VecDeque<WatchEvent>,
}

impl ZkSession {
    /// Opens a session.
    pub async fn open(server: SocketAddrV4, timeout: Duration) -> Result<Self, ZkError> {
        let password = vec![0; 16];
        let watch_events = VecDeque::new();
        let mut zk = Self { id: 0, password, timeout, last_zxid: 0, connection: None, watch_events };
        zk.connect(server).await?;
        Ok(zk)
    }

    /// Returns the session ID, which is never 0.
    pub fn id(&self) -> i64 {
        self.id
    }

    /// Returns the last zxid that the session has seen.
    pub fn last_zxid(&self) -> i64 {
        self.last_zxid
    }

    /// Whether the session has a connection to this server that the server has not closed.
    pub fn is_connected_to(&self, server: SocketAddrV4) -> bool {
        self.connection
            .as_ref()
            .is_some_and(|connection| connection.server == server && !connection.messages.is_closed())
    }

    /// Connects the session to a server, if it is not connected to it. Returns true for a new connection, on which no
    /// watches are set yet.
    pub async fn connect(&mut self, server: SocketAddrV4) -> Result<bool, ZkError> {
        if self.is_connected_to(server) {
            return Ok(false);
        }
        self.disconnect();
        let unreachable = |error: std::io::Error| ZkError::Unreachable(error.to_string());
        let stream = TcpStream::connect(server).await.map_err(unreachable)?;
        stream.set_nodelay(true).map_err(unreachable)?;
        let (mut reading, mut stream) = stream.into_split();
        stream.write_all(&self.hello()).await.map_err(unreachable)?;
        // A server closes the connection if it is not in a quorum, or if the client has seen a later transaction.
        let welcome = read_frame(&mut reading).await.map_err(unreachable)?;
        self.on_welcome(&welcome)?;
        let (sender, messages) = mpsc::channel(WAITING);
        let reader = tokio::spawn(read(reading, sender)).abort_handle();
        self.connection = Some(ServerConnection { server, stream, messages, reader, last_xid: 0 });
        Ok(true)
    }

    fn hello(&self) -> Vec<u8> {
        let timeout_ms = i32::try_from(self.timeout.as_millis()).unwrap_or(i32::MAX);
        let mut hello = Writer::default();
        hello.int(0).long(self.last_zxid).int(timeout_ms).long(self.id).bytes(&self.password).flag(false);
        hello.frame()
    }

    fn on_welcome(&mut self, welcome: &[u8]) -> Result<(), ZkError> {
        let malformed_welcome = |malformed: MalformedMessage| ZkError::Unreachable(malformed.to_string());
        let mut reader = Reader(welcome);
        let _protocol = reader.int().map_err(malformed_welcome)?;
        let granted_ms = reader.int().map_err(malformed_welcome)?;
        let id = reader.long().map_err(malformed_welcome)?;
        let password = reader.bytes().map_err(malformed_welcome)?;
        if granted_ms <= 0 || id == 0 {
            // The server does not know the session.
            return Err(match self.id {
                0 => ZkError::Unreachable("the server opened no session".to_owned()),
                _ => ZkError::Ended,
            });
        }
        self.id = id;
        self.password = password.to_vec();
        Ok(())
    }

    /// Drops the connection. The session continues until its timeout. Watch events that were received are kept,
    /// because the client may have seen later replies. Events that were not received are sent again when the watches
    /// are set again.
    pub fn disconnect(&mut self) {
        self.connection = None;
    }

    /// Sends all requests at once, and waits for all replies. The connection is dropped if this fails, or if the
    /// future is dropped.
    pub async fn call(&mut self, ops: &[Op]) -> Result<Vec<Reply>, ZkError> {
        let not_connected = || ZkError::Unreachable("there is no connection".to_owned());
        let mut connection = self.connection.take().ok_or_else(not_connected)?;
        let mut frames = Vec::new();
        let mut xids = Vec::new();
        for op in ops {
            // Negative numbers have special meanings.
            connection.last_xid = connection.last_xid.checked_add(1).unwrap_or(1);
            xids.push(connection.last_xid);
            frames.extend(op.frame(connection.last_xid));
        }
        connection.stream.write_all(&frames).await.map_err(|error| ZkError::Lost(error.to_string()))?;
        let mut replies = Vec::new();
        for (op, xid) in ops.iter().zip(xids) {
            replies.push(self.reply(&mut connection, op, xid).await?);
        }
        self.connection = Some(connection);
        Ok(replies)
    }

    /// Like [`call`](Self::call), for one request.
    pub async fn call_one(&mut self, op: Op) -> Result<Reply, ZkError> {
        let replies = self.call(&[op]).await?;
        replies.into_iter().next().ok_or_else(|| MalformedMessage.into())
    }

    async fn reply(
        &mut self,
        connection: &mut ServerConnection,
        op: &Op,
        xid: i32,
    ) -> Result<Reply, ZkError> {
        loop {
            let frame = connection.messages.recv().await;
            let frame = frame.ok_or_else(|| ZkError::Lost("the server closed it".to_owned()))?;
            match Message::read(&frame)? {
                Message::Watch(event) => self.watch_events.push_back(event),
                Message::Other => {}
                Message::Reply { .. } => {
                    let reply = protocol::reply(op, xid, &frame)?;
                    return match reply.outcome {
                        Outcome::Refused(SESSION_EXPIRED) | Outcome::RefusedAt(_, SESSION_EXPIRED) => {
                            Err(ZkError::Ended)
                        }
                        Outcome::Refused(SESSION_MOVED) | Outcome::RefusedAt(_, SESSION_MOVED) => {
                            Err(ZkError::Lost("the session has moved to another server".to_owned()))
                        }
                        _ => {
                            self.last_zxid = self.last_zxid.max(reply.zxid);
                            Ok(reply)
                        }
                    };
                }
            }
        }
    }

    /// Removes and returns the watch events that were received during calls, in order.
    pub fn take_watch_events(&mut self) -> Vec<WatchEvent> {
        self.watch_events.drain(..).collect()
    }

    /// Waits for a watch event while there is no call. Waits forever if there is no connection.
    pub async fn listen(&mut self) -> WatchEvent {
        loop {
            if let Some(event) = self.watch_events.pop_front() {
                return event;
            }
            let Some(connection) = &mut self.connection else { return std::future::pending().await };
            match connection.messages.recv().await.as_deref().map(Message::read) {
                Some(Ok(Message::Watch(event))) => return event,
                Some(Ok(Message::Other)) => {}
                // The connection was closed, or there is a reply without a request.
                None | Some(Ok(Message::Reply { .. }) | Err(MalformedMessage)) => self.connection = None,
            }
        }
    }
}

/// Forwards messages until the connection ends.
async fn read(mut stream: OwnedReadHalf, messages: mpsc::Sender<Vec<u8>>) {
    while let Ok(frame) = read_frame(&mut stream).await {
        if messages.send(frame).await.is_err() {
            return;
        }
    }
}

async fn read_frame(stream: &mut (impl AsyncRead + Unpin)) -> std::io::Result<Vec<u8>> {
    let length = stream.read_u32().await? as usize;
    if length > MAX_MESSAGE {
        return Err(std::io::Error::other(MalformedMessage));
    }
    let mut frame = vec![0; length];
    stream.read_exact(&mut frame).await?;
    Ok(frame)
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, SocketAddr};

    use tokio::net::TcpListener;

    use super::protocol::NodeStat;
    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(20);

    /// Reads from a fake server that grants a session timeout of `granted_ms` and responds with `response`.
    async fn read(granted_ms: i32, response: &[u8]) -> Result<Outcome, ZkError> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let SocketAddr::V4(address) = listener.local_addr().unwrap() else { panic!("expected IPv4") };
        let server = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            read_frame(&mut stream).await.unwrap();
            let mut welcome = Writer::default();
            welcome.int(0).int(granted_ms).long(7).bytes(&[0; 16]).flag(false);
            stream.write_all(&welcome.frame()).await.unwrap();
            // If the server granted no session, the client has disconnected.
            if read_frame(&mut stream).await.is_ok() {
                stream.write_all(response).await.unwrap();
            }
        };
        let client = async {
            let mut session = ZkSession::open(address, TIMEOUT).await?;
            Ok(session.call_one(Op::Get { path: "/k".to_owned(), watch: false }).await?.outcome)
        };
        tokio::join!(server, client).1
    }

    fn reply(xid: i32, code: i32) -> Writer {
        let mut writer = Writer::default();
        writer.int(xid).long(9).int(code);
        writer
    }

    #[tokio::test]
    async fn data_and_error_replies_are_parsed() {
        let mut found = reply(1, 0);
        found.bytes(b"5").long(1).long(2).long(3).long(4).int(6).int(0).int(0).long(0).int(1).int(0).long(0);
        let stat = NodeStat { czxid: 1, mzxid: 2, version: 6, ..NodeStat::default() };
        assert_eq!(read(4000, &found.frame()).await.unwrap(), Outcome::Data(b"5".to_vec(), stat));
        let refused = read(4000, &reply(1, -101).frame()).await.unwrap();
        assert_eq!(refused, Outcome::Refused(Code::NO_NODE));
    }

    #[tokio::test]
    async fn only_handshake_errors_are_definite() {
        let error = read(0, &[]).await.unwrap_err();
        assert!(matches!(error, ZkError::Unreachable(_)), "{error}");
        for response in
            [Vec::new(), reply(2, 0).frame(), reply(1, 0).frame(), vec![0xff; 8], vec![0, 0, 0, 9, 1]]
        {
            let error = read(4000, &response).await.unwrap_err();
            assert!(matches!(error, ZkError::Lost(_)), "{error}");
        }
    }
}
