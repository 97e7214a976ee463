//! A Redis client that sends the commands defined in the target file.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll, ready};

use ordalia_node::{ErrorCode, Value};
use ordalia_runner::target::BoxedFuture;
use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, Cmd, ErrorKind, RedisConnectionInfo, RedisError};
use tokio::io::{AsyncRead, ReadBuf};
use tokio::task::JoinSet;

use super::RawResponse;
use super::call::{Call, Connection, Outcome, refused};
use super::spec::{Connector, Credentials, ProtocolSpec, RequestFormat, RequestKey, Requests, boxed};
use crate::access::Access;
use crate::error::{denied, impossible, malformed};
use crate::lines::MAX_MESSAGE_BYTES;
use crate::{excerpt, plain};

pub(super) const SPEC: ProtocolSpec = ProtocolSpec {
    requests: Requests::Templated(RequestFormat {
        keys: &[RequestKey::Command, RequestKey::Confirm],
        required_key: "command",
        is_valid: |request| request.command.is_some(),
        expected: "expected a command such as \"GET {key}\"",
    }),
    keys: &[],
    credentials: Credentials::OptionalUser,
    connector: Connector::Network(|endpoint| {
        boxed(Redis::connect(endpoint.address(), &endpoint.member.access))
    }),
    status: None,
    set_up: None,
};

/// Errors that Redis returns before executing a command.
const DEFINITE: [&str; 8] =
    ["READONLY", "LOADING", "MASTERDOWN", "CLUSTERDOWN", "TRYAGAIN", "NOREPLICAS", "ASK", "BUSY"];
/// Errors that mean a command can never succeed.
const INVALID_COMMAND: [&str; 4] =
    ["ERR unknown command", "ERR wrong number", "ERR syntax", "ERR Error compiling"];
/// Errors for missing or invalid credentials. Those that start with `ERR` mean that the password was unexpected or
/// wrong.
const DENIED: [&str; 7] =
    ["NOAUTH", "NOPERM", "WRONGPASS", "DENIED", "ERR AUTH", "ERR Client sent AUTH", "ERR invalid password"];

/// A Redis connection, which is closed on drop.
pub(crate) struct Redis {
    connection: MultiplexedConnection,
    access: Arc<Access>,
    /// The number of bytes received since the last command was sent.
    received: Arc<AtomicUsize>,
    /// Drives the connection, and exits when it closes.
    task: JoinSet<()>,
}

/// A reader that fails once its shared byte count exceeds [`MAX_MESSAGE_BYTES`]. Without it, the `redis` crate
/// would buffer a response of any size.
struct LimitedReader<R>(R, Arc<AtomicUsize>);

impl<R: AsyncRead + Unpin> AsyncRead for LimitedReader<R> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.1.load(Relaxed) > MAX_MESSAGE_BYTES {
            return Poll::Ready(Err(io::ErrorKind::InvalidData.into()));
        }
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.0).poll_read(context, buffer))?;
        self.1.fetch_add(buffer.filled().len() - before, Relaxed);
        Poll::Ready(Ok(()))
    }
}

impl Redis {
    pub async fn connect(address: SocketAddr, access: &Arc<Access>) -> io::Result<Self> {
        // Stop the library from sending commands on its own, and leave timeouts to the caller.
        let info = RedisConnectionInfo::default().set_skip_set_lib_name();
        let config = AsyncConnectionConfig::new().set_response_timeout(None);
        let (input, output) = tokio::io::split(access.open(address).await?);
        let received = Arc::default();
        let stream = tokio::io::join(LimitedReader(input, Arc::clone(&received)), output);
        let (connection, driver) =
            MultiplexedConnection::new_with_config(&info, stream, config).await.map_err(to_io_error)?;
        let mut client = Self { connection, access: Arc::clone(access), received, task: JoinSet::new() };
        client.task.spawn(driver);
        if let Some(password) = &access.password {
            let words = ["AUTH"].into_iter().chain(access.user.as_deref()).chain([password.as_str()]);
            let response = client.send(&words.map(str::to_owned).collect::<Vec<_>>()).await?;
            if response.is_error {
                return Err(io::Error::other(response.to_string()));
            }
        }
        Ok(client)
    }

    /// Sends a command. Arrays and nil are rendered as JSON in the response text.
    pub async fn send(&mut self, words: &[String]) -> io::Result<RawResponse> {
        self.received.store(0, Relaxed);
        let reply = self.connection.send_packed_command(Cmd::new().arg(words)).await;
        if self.received.load(Relaxed) > MAX_MESSAGE_BYTES {
            return Err(malformed("the response is longer than 16 MB"));
        }
        let reply = reply.map_err(to_io_error)?;
        let is_error = matches!(reply, redis::Value::ServerError(_));
        let value = to_json(reply)?;
        if !is_error {
            return Ok(RawResponse { number: value.as_i64(), ..RawResponse::text(plain(&value)) });
        }
        let text = plain(&value);
        let is_denied = DENIED.iter().any(|start| text.starts_with(start));
        let response = RawResponse::error(self.access.redact(text));
        if is_denied { Err(denied(response.to_string())) } else { Ok(response) }
    }
}

fn to_io_error(error: RedisError) -> io::Error {
    match error.kind() {
        // A killed node may have sent only part of its response, so treat this as a lost connection.
        ErrorKind::Parse if error.to_string().to_lowercase().contains("end of input") => {
            io::Error::other("the connection closed in the middle of a response")
        }
        ErrorKind::Parse => malformed(format!("the response is not RESP: {}", excerpt(&error.to_string()))),
        _ => io::Error::other(error),
    }
}

/// Converts a RESP2 value to JSON. An error is converted to its message.
fn to_json(reply: redis::Value) -> io::Result<Value> {
    Ok(match reply {
        redis::Value::Nil => Value::Null,
        redis::Value::Okay => "OK".into(),
        redis::Value::Int(number) => number.into(),
        redis::Value::SimpleString(text) => text.into(),
        redis::Value::BulkString(bytes) => String::from_utf8_lossy(&bytes).into(),
        redis::Value::Array(elements) => elements.into_iter().map(to_json).collect::<io::Result<_>>()?,
        redis::Value::ServerError(error) => {
            format!("{} {}", error.code(), error.details().unwrap_or_default()).trim_end().into()
        }
        other => {
            return Err(malformed(format!("the response is not RESP2: {}", excerpt(&format!("{other:?}")))));
        }
    })
}

impl Connection for Redis {
    fn is_open(&mut self) -> BoxedFuture<'_, bool> {
        Box::pin(async { self.task.try_join_next().is_none() && !self.task.is_empty() })
    }

    fn call<'a>(&'a mut self, call: Call<'a>) -> BoxedFuture<'a, io::Result<Outcome>> {
        Box::pin(async move {
            let (spec, values) = call.definition()?;
            let response = self
                .send(&spec.command.as_ref().map(|command| command.render(&values)).unwrap_or_default())
                .await?;
            if response.is_error {
                let mut unknown = spec.errors.unknown.iter().chain(&call.file.errors.unknown);
                match response.text.split(' ').collect::<Vec<_>>()[..] {
                    // The target file's `unknown` patterns take precedence over the built-in lists.
                    _ if unknown.any(|pattern| response.matches(pattern)) => {}
                    ["MOVED", _, address] => return Ok(Outcome::Redirect(address.to_owned())),
                    [code, ..] if DEFINITE.contains(&code) => {
                        return Ok(Outcome::Reply(refused(
                            ErrorCode::TemporarilyUnavailable,
                            response.to_string(),
                        )));
                    }
                    _ if INVALID_COMMAND.iter().any(|start| response.text.starts_with(start)) => {
                        return Err(impossible(response.to_string()));
                    }
                    _ => {}
                }
            } else if let Some(confirm) = &spec.confirm {
                let confirmed = self.send(&confirm.command.render(&values)).await?;
                if confirmed.number < Some(confirm.at_least) {
                    return Ok(Outcome::Reply(refused(
                        ErrorCode::Timeout,
                        format!("not confirmed: {confirmed}"),
                    )));
                }
            }
            response.outcome(call.request.kind(), spec, &call.file.errors, &values)
        })
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;
    use crate::error::ProtocolError;

    /// Sends a command to a server that responds with `reply` and disconnects. Returns the response text or the error
    /// kind.
    async fn classify(reply: &str) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut redis = Redis::connect(listener.local_addr().unwrap(), &Arc::default()).await.unwrap();
        let command = ["PING".to_owned()];
        let expected = b"*1\r\n$4\r\nPING\r\n";
        let serve = async {
            let mut stream = listener.accept().await.unwrap().0;
            let mut found = [0; 14];
            stream.read_exact(&mut found).await.unwrap();
            assert_eq!(&found, expected, "the library sent an unexpected command");
            stream.write_all(reply.as_bytes()).await.unwrap();
        };
        match tokio::join!(redis.send(&command), serve).0 {
            Ok(response) => response.text,
            Err(error) => ProtocolError::find_in(&error).map_or("lost", ProtocolError::kind).to_owned(),
        }
    }

    #[tokio::test]
    async fn size_limit_applies_per_response() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut redis = Redis::connect(listener.local_addr().unwrap(), &Arc::default()).await.unwrap();
        let mut stream = listener.accept().await.unwrap().0;
        let part = "x".repeat(MAX_MESSAGE_BYTES / 4 * 3);
        let command = ["PING".to_owned()];
        let length = part.len();
        let server = tokio::spawn(async move {
            for announced in [length, length, 1 << 40] {
                stream.read_exact(&mut [0; 14]).await?;
                stream.write_all(format!("${announced}\r\n{part}\r\n").as_bytes()).await?;
            }
            // Without the limit, the client would read all of this before it saw the connection close.
            for _ in 0..8 {
                stream.write_all(part.as_bytes()).await?;
            }
            Ok::<(), io::Error>(())
        });
        for _ in 0..2 {
            assert_eq!(redis.send(&command).await.unwrap().text.len(), length);
        }
        let error = redis.send(&command).await.unwrap_err();
        assert_eq!(error.to_string(), "the response is longer than 16 MB");
        drop(redis);
        assert!(server.await.unwrap().is_err(), "the client read the whole response");
    }

    #[tokio::test]
    async fn lost_connection_is_distinguished_from_malformed_response() {
        for (reply, expected) in [
            ("*3\r\n+OK\r\n:7\r\n$-1\r\n", r#"["OK",7,null]"#),
            ("-MOVED 7 127.0.0.1:1\r\n", "MOVED 7 127.0.0.1:1"),
            ("-NOAUTH Authentication required.\r\n", "access-denied"),
            ("HTTP/1.1 400 Bad Request\r\n", "malformed-response"),
            ("$5\r\nab", "lost"),
            ("*99999999999\r\n:1\r\n", "lost"),
            ("", "lost"),
        ] {
            assert_eq!(classify(reply).await, expected, "{reply:?}");
        }
    }
}
