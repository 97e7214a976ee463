//! A ZooKeeper session over a single connection.
//!
//! ZooKeeper processes a session's requests in order, so several can be in flight and their replies arrive in the
//! same order (ZooKeeper Programmer's Guide, "Consistency Guarantees"). After an error, the connection and its
//! session are dropped, so a late reply cannot be matched to the wrong request.

use std::io;
use std::net::SocketAddrV4;
use std::time::Duration;

use thiserror::Error;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};

use super::jute::{MalformedMessage, Reader, Writer};

/// The maximum message size in bytes, which leaves ample room for 1 MiB of znode data.
const MAX_MESSAGE: usize = 4 << 20;

/// The reason a request received no reply.
#[derive(Debug, Error)]
pub enum ConnectionError {
    /// The session could not be opened, and no request was sent.
    #[error("no session: {0}")]
    NotOpened(io::Error),
    /// The connection broke.
    #[error("the connection broke: {0}")]
    Broken(#[from] io::Error),
    /// The server sent a malformed message.
    #[error(transparent)]
    Malformed(#[from] MalformedMessage),
    /// The reply belongs to another request.
    #[error("expected the reply to request {expected}, found one to {found}")]
    OutOfOrder {
        /// The ID of the request whose reply was expected.
        expected: i32,
        /// The request ID found in the reply.
        found: i32,
    },
}

impl ConnectionError {
    /// Returns whether the error is definite, meaning that nothing was sent.
    pub fn is_definite(&self) -> bool {
        matches!(self, Self::NotOpened(_))
    }
}

/// A ZooKeeper error code (`KeeperException.Code`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Code(pub i32);

impl Code {
    /// The znode does not exist.
    pub const NO_NODE: Code = Code(-101);
    /// The znode's version does not match the expected version.
    pub const BAD_VERSION: Code = Code(-103);
    /// The znode already exists.
    pub const NODE_EXISTS: Code = Code(-110);
}

/// A ZooKeeper request.
#[derive(Clone, Copy, Debug)]
pub enum Op<'a> {
    /// Creates a persistent znode with an open ACL.
    Create {
        /// The znode's absolute path.
        path: &'a str,
        /// The znode's initial data.
        data: &'a [u8],
    },
    /// Deletes a znode, regardless of its version.
    Delete {
        /// The znode's absolute path.
        path: &'a str,
    },
    /// Reads a znode's data and version.
    Get {
        /// The znode's absolute path.
        path: &'a str,
    },
    /// Replaces a znode's data.
    Set {
        /// The znode's absolute path.
        path: &'a str,
        /// The new data.
        data: &'a [u8],
        /// The expected version, or `None` to write unconditionally.
        version: Option<i32>,
    },
}

/// The result of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Success without data.
    Done,
    /// A znode's data and version.
    Data(Vec<u8>, i32),
    /// The server rejected the operation with this error code.
    Refused(Code),
}

impl Op<'_> {
    fn frame(&self, xid: i32) -> Vec<u8> {
        let mut writer = Writer::default();
        writer.int(xid);
        match self {
            Op::Create { path, data } => {
                writer.int(1).bytes(path.as_bytes()).bytes(data);
                // A single ACL entry that grants all permissions to world:anyone, then flags 0 (persistent).
                writer.int(1).int(31).bytes(b"world").bytes(b"anyone").int(0)
            }
            Op::Delete { path } => writer.int(2).bytes(path.as_bytes()).int(-1),
            Op::Get { path } => writer.int(4).bytes(path.as_bytes()).flag(false),
            Op::Set { path, data, version } => {
                writer.int(5).bytes(path.as_bytes()).bytes(data).int(version.unwrap_or(-1))
            }
        };
        writer.frame()
    }

    fn outcome(&self, mut reader: Reader<'_>) -> Result<Outcome, MalformedMessage> {
        let Op::Get { .. } = self else { return Ok(Outcome::Done) };
        let data = reader.bytes()?.to_vec();
        // In the stat, the version follows two zxids and two timestamps.
        for _ in 0..4 {
            reader.long()?;
        }
        Ok(Outcome::Data(data, reader.int()?))
    }
}

/// A session and its connection.
#[derive(Debug)]
pub struct Connection {
    stream: TcpStream,
    last_xid: i32,
    session_timeout: Duration,
    last_used: Instant,
}

impl Connection {
    /// Connects to a server and opens a session.
    ///
    /// # Errors
    /// Fails with [`ConnectionError::NotOpened`] if no session is established.
    pub async fn open(
        server: SocketAddrV4,
        session_timeout: Duration,
        time_limit: Duration,
    ) -> Result<Self, ConnectionError> {
        let opened = timeout(time_limit, Self::handshake(server, session_timeout)).await;
        let timed_out =
            || io::Error::new(io::ErrorKind::TimedOut, format!("no response within {time_limit:?}"));
        opened.unwrap_or_else(|_| Err(timed_out().into())).map_err(|error| match error {
            ConnectionError::Broken(error) => ConnectionError::NotOpened(error),
            other => ConnectionError::NotOpened(io::Error::other(other)),
        })
    }

    async fn handshake(server: SocketAddrV4, session_timeout: Duration) -> Result<Self, ConnectionError> {
        let mut stream = TcpStream::connect(server).await?;
        stream.set_nodelay(true)?;
        let requested_ms = i32::try_from(session_timeout.as_millis()).unwrap_or(i32::MAX);
        let mut hello = Writer::default();
        // Protocol version 0, last zxid 0, the timeout, no session ID, an empty password, and not read-only.
        hello.int(0).long(0).int(requested_ms).long(0).bytes(&[0; 16]).flag(false);
        stream.write_all(&hello.frame()).await?;
        let response = read_frame(&mut stream).await?;
        let mut reader = Reader(&response);
        let _protocol = reader.int()?;
        let granted_ms = reader.int()?;
        let granted_ms = u64::try_from(granted_ms).ok().filter(|ms| *ms > 0);
        let granted_ms = granted_ms.ok_or_else(|| io::Error::other("the server opened no session"))?;
        let session_timeout = Duration::from_millis(granted_ms);
        Ok(Self { stream, last_xid: 0, session_timeout, last_used: Instant::now() })
    }

    /// Returns whether the session has been idle for long enough that it may have expired.
    pub fn is_stale(&self) -> bool {
        self.last_used.elapsed() > self.session_timeout / 2
    }

    /// Pipelines the requests and waits for all replies.
    ///
    /// # Errors
    /// Fails if there is no valid reply. After an error, or if the future is dropped, the connection must be dropped.
    pub async fn call<const N: usize>(&mut self, ops: [Op<'_>; N]) -> Result<[Outcome; N], ConnectionError> {
        let first = self.last_xid;
        let mut frames = Vec::new();
        for op in &ops {
            // Negative xids are reserved.
            self.last_xid = self.last_xid.checked_add(1).unwrap_or(1);
            frames.extend(op.frame(self.last_xid));
        }
        self.stream.write_all(&frames).await?;
        let mut xid = first;
        let mut outcomes = [const { Outcome::Done }; N];
        for (op, outcome) in ops.iter().zip(&mut outcomes) {
            xid = xid.checked_add(1).unwrap_or(1);
            *outcome = self.reply(op, xid).await?;
        }
        self.last_used = Instant::now();
        Ok(outcomes)
    }

    async fn reply(&mut self, op: &Op<'_>, expected: i32) -> Result<Outcome, ConnectionError> {
        let frame = read_frame(&mut self.stream).await?;
        let mut reader = Reader(&frame);
        let found = reader.int()?;
        let _zxid = reader.long()?;
        let code = reader.int()?;
        if found != expected {
            return Err(ConnectionError::OutOfOrder { expected, found });
        }
        if code != 0 { Ok(Outcome::Refused(Code(code))) } else { Ok(op.outcome(reader)?) }
    }
}

async fn read_frame(stream: &mut TcpStream) -> Result<Vec<u8>, ConnectionError> {
    let length = stream.read_u32().await? as usize;
    if length > MAX_MESSAGE {
        return Err(MalformedMessage.into());
    }
    let mut frame = vec![0; length];
    stream.read_exact(&mut frame).await?;
    Ok(frame)
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, SocketAddr};

    use tokio::net::TcpListener;

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(20);

    /// Reads from a fake server that grants a session timeout of `granted_ms` and responds with `response`.
    async fn read(granted_ms: i32, response: &[u8]) -> Result<Outcome, ConnectionError> {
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
            let mut connection = Connection::open(address, TIMEOUT, TIMEOUT).await?;
            let [outcome] = connection.call([Op::Get { path: "/k" }]).await?;
            Ok(outcome)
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
        found.bytes(b"5").long(1).long(2).long(3).long(4).int(6);
        assert_eq!(read(4000, &found.frame()).await.unwrap(), Outcome::Data(b"5".to_vec(), 6));
        let refused = read(4000, &reply(1, -101).frame()).await.unwrap();
        assert_eq!(refused, Outcome::Refused(Code::NO_NODE));
    }

    #[tokio::test]
    async fn only_handshake_errors_are_definite() {
        let error = read(0, &[]).await.unwrap_err();
        assert!(error.is_definite(), "{error}");
        for (response, message) in [
            (Vec::new(), "broke"),
            (reply(2, 0).frame(), "expected the reply to request 1, found one to 2"),
            (reply(1, 0).frame(), "too long or truncated"),
            (vec![0xff; 8], "too long or truncated"),
            (vec![0, 0, 0, 9, 1], "broke"),
        ] {
            let error = read(4000, &response).await.unwrap_err();
            assert!(!error.is_definite() && error.to_string().contains(message), "{error}");
        }
    }
}
