//! Registers on ZooKeeper. Key `k` is stored in the znode `/k`, with its value as JSON.
//!
//! A delete empties the znode instead of removing it. A cas compares the znode's version, which would start again at 0
//! in a new znode, so it could overwrite a value that it has not read.

use std::net::SocketAddrV4;
use std::time::Duration;

use ordalia_generator::Reply;
use ordalia_history::OpError;
use ordalia_node::{Body, ErrorCode, ErrorReply, Key, Value};
use ordalia_runner::target::{BoxedFuture, Client};
use ordalia_vocabulary::coordination::CreateMode;
use ordalia_vocabulary::kv::{KvRequest, KvResponse};
use tokio::time::{Instant, timeout_at};

use super::protocol::{Code, Op, Outcome, Write};
use super::session::{ZkError, ZkSession};
use crate::clients::call::{KvResult, refused};

/// The requested session timeout. Its value is not important, because each register is a persistent znode.
const SESSION_TIMEOUT: Duration = Duration::from_secs(10);

/// A znode that never exists, because keys cannot contain slashes. Deleting it changes nothing, but the failed delete
/// is still committed by a quorum, so it acts as a read barrier. ZooKeeper's `sync` is not sufficient: it involves no
/// quorum, and on the leader it does not even wait for earlier commits to be applied.
const BARRIER: &str = "/ordalia/barrier";

/// Creates a client that stores each register in a znode. If `confirms_reads` is set, each read is preceded by a
/// no-op quorum write, which makes the read linearizable.
pub fn client(server: SocketAddrV4, confirms_reads: bool) -> Box<dyn Client> {
    Box::new(Registers { server, confirms_reads, session: None })
}

/// A register client for one server.
#[derive(Debug)]
pub(crate) struct Registers {
    pub(crate) server: SocketAddrV4,
    /// Whether each read is preceded by a delete of [`BARRIER`], which makes the read linearizable.
    pub(crate) confirms_reads: bool,
    pub(crate) session: Option<ZkSession>,
}

impl Client for Registers {
    fn call<'a>(&'a mut self, request: &'a Body, time_limit: Duration) -> BoxedFuture<'a, Reply> {
        Box::pin(async move {
            let request = match request.read() {
                Ok(request) => request,
                Err(error) => return refused(ErrorCode::MalformedRequest, error.to_string()),
            };
            let deadline = Instant::now() + time_limit;
            let live = self.session.take().filter(|session| session.is_connected_to(self.server));
            let mut session = match live {
                Some(session) => session,
                None => match timeout_at(deadline, ZkSession::open(self.server, SESSION_TIMEOUT)).await {
                    Ok(Ok(session)) => session,
                    Ok(Err(error)) => return not_sent(error.to_string()),
                    Err(_) => return not_sent(format!("no session within {time_limit:?}")),
                },
            };
            // After an error, the session is dropped, so that a late reply cannot be matched to the wrong request.
            match timeout_at(deadline, self.execute(&mut session, &request)).await {
                Ok(Ok(result)) => {
                    self.session = Some(session);
                    result.map_or_else(Reply::Refused, |response| Reply::Response(Body::new(&response)))
                }
                Ok(Err(error)) => Reply::Lost(OpError::with_text("connection-lost", error.to_string())),
                Err(_) => {
                    Reply::Lost(OpError::with_text("timeout", format!("no reply within {time_limit:?}")))
                }
            }
        })
    }
}

fn not_sent(why: String) -> Reply {
    Reply::NotSent(OpError::with_text("connect-failed", why))
}

fn set(path: &str, data: Vec<u8>, version: Option<u64>) -> Op {
    Op::Write(Write::Set { path: path.to_owned(), data, version })
}

fn create(path: &str, data: Vec<u8>) -> Op {
    Op::Write(Write::Create { path: path.to_owned(), data, mode: CreateMode::Persistent })
}

impl Registers {
    async fn execute(&self, session: &mut ZkSession, request: &KvRequest) -> Result<KvResult, ZkError> {
        let key = match request {
            KvRequest::Read { key } | KvRequest::Write { key, .. } => key,
            KvRequest::Cas { key, .. } | KvRequest::Delete { key } => key,
            KvRequest::Transfer { .. } => {
                return Ok(refuse(ErrorCode::NotSupported, "ZooKeeper does not support choosing the leader"));
            }
        };
        let path = match path_of(key) {
            Ok(path) => path,
            Err(refusal) => return Ok(Err(refusal)),
        };
        match request {
            KvRequest::Read { .. } => {
                let value = self.read(session, &path).await?.and_then(|(value, _)| value.ok_or_else(deleted));
                Ok(value.map(|value| KvResponse::ReadOk { value }))
            }
            KvRequest::Write { value, .. } => write(session, &path, value).await,
            KvRequest::Cas { from, to, create_if_not_exists, .. } => {
                self.cas(session, &path, from, to, *create_if_not_exists).await
            }
            _ => Ok(match session.call_one(set(&path, Vec::new(), None)).await?.outcome {
                Outcome::Refused(code) => Err(refusal(code)),
                _ => Ok(KvResponse::DeleteOk),
            }),
        }
    }

    /// Reads a register's value, which is `None` after a delete, and its version.
    async fn read(
        &self,
        session: &mut ZkSession,
        path: &str,
    ) -> Result<Result<(Option<Value>, u64), ErrorReply>, ZkError> {
        let get = Op::Get { path: path.to_owned(), watch: false };
        let outcome = if self.confirms_reads {
            // The server executes a session's requests in order, so the read follows the barrier.
            let barrier = Op::Write(Write::Delete { path: BARRIER.to_owned(), version: None });
            let mut replies = session.call(&[barrier, get]).await?;
            match replies[0].outcome {
                Outcome::Refused(code) if code != Code::NO_NODE => Outcome::Refused(code),
                _ => replies.remove(1).outcome,
            }
        } else {
            session.call_one(get).await?.outcome
        };
        Ok(match outcome {
            Outcome::Refused(code) => Err(refusal(code)),
            Outcome::Data(data, stat) if data.is_empty() => Ok((None, stat.version as u64)),
            Outcome::Data(data, stat) => match serde_json::from_slice(&data) {
                Ok(value) => Ok((Some(value), stat.version as u64)),
                Err(_) => Err(ErrorReply::new(ErrorCode::Crash, format!("the data of {path} is not JSON"))),
            },
            _ => Err(ErrorReply::new(ErrorCode::Crash, "the reply to a read has no data")),
        })
    }

    /// Reads the register and then writes it conditionally on the version that was read.
    async fn cas(
        &self,
        session: &mut ZkSession,
        path: &str,
        from: &Value,
        to: &Value,
        creates: bool,
    ) -> Result<KvResult, ZkError> {
        let data = to.to_string().into_bytes();
        let op = match self.read(session, path).await? {
            Ok((value, version)) if value.as_ref().map_or(creates, |value| value == from) => {
                set(path, data, Some(version))
            }
            Ok((None, _)) => return Ok(Err(deleted())),
            Ok((Some(value), _)) => {
                return Ok(refuse(ErrorCode::PreconditionFailed, &format!("expected {from}, found {value}")));
            }
            Err(refusal) if creates && refusal.code == ErrorCode::KeyDoesNotExist => create(path, data),
            Err(refusal) => return Ok(Err(refusal)),
        };
        Ok(match session.call_one(op).await?.outcome {
            // The current value is unknown, so report a conflict instead of a failed precondition.
            Outcome::Refused(Code::BAD_VERSION | Code::NODE_EXISTS) => {
                refuse(ErrorCode::TxnConflict, "the value was changed at the same time")
            }
            Outcome::Refused(code) => Err(refusal(code)),
            _ => Ok(KvResponse::CasOk),
        })
    }
}

/// Sets a register, or creates it if it does not exist.
async fn write(session: &mut ZkSession, path: &str, value: &Value) -> Result<KvResult, ZkError> {
    let data = value.to_string().into_bytes();
    let mut outcome = session.call_one(set(path, data.clone(), None)).await?.outcome;
    if outcome == Outcome::Refused(Code::NO_NODE) {
        outcome = session.call_one(create(path, data.clone())).await?.outcome;
    }
    if outcome == Outcome::Refused(Code::NODE_EXISTS) {
        outcome = session.call_one(set(path, data, None)).await?.outcome;
    }
    Ok(match outcome {
        Outcome::Refused(code) => Err(refusal(code)),
        _ => Ok(KvResponse::WriteOk),
    })
}

fn deleted() -> ErrorReply {
    ErrorReply::new(ErrorCode::KeyDoesNotExist, "the value was deleted")
}

fn path_of(key: &Key) -> Result<String, ErrorReply> {
    let Key(name) = key;
    let plain = !name.is_empty() && !matches!(name.as_str(), "." | ".." | "zookeeper");
    if plain && name.chars().all(|c| c.is_ascii_graphic() && c != '/') {
        return Ok(format!("/{name}"));
    }
    Err(ErrorReply::new(ErrorCode::MalformedRequest, format!("{name:?} is not a valid name of a node")))
}

fn refuse(code: ErrorCode, text: &str) -> KvResult {
    Err(ErrorReply::new(code, text))
}

/// Converts a ZooKeeper error code. Unknown errors are indefinite.
fn refusal(code: Code) -> ErrorReply {
    let (mapped, text) = match code {
        Code::NO_NODE => (ErrorCode::KeyDoesNotExist, "no node"),
        Code::BAD_VERSION => (ErrorCode::PreconditionFailed, "another version"),
        Code::NODE_EXISTS => (ErrorCode::KeyAlreadyExists, "the node exists"),
        Code(-8) => (ErrorCode::MalformedRequest, "bad arguments"),
        Code(_) => (ErrorCode::Crash, "ZooKeeper's error"),
    };
    ErrorReply::new(mapped, format!("{text} ({})", code.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_znode_names_are_rejected() {
        assert_eq!(path_of(&Key::new("k7")), Ok("/k7".to_owned()));
        for invalid in ["", "a/b", ".", "..", "zookeeper", "a b", "\u{0}", "é"] {
            assert_eq!(
                path_of(&Key::new(invalid)).unwrap_err().code,
                ErrorCode::MalformedRequest,
                "{invalid:?}"
            );
        }
    }

    #[test]
    fn unknown_errors_are_indefinite() {
        for (code, definite) in
            [(-101, true), (-103, true), (-110, true), (-8, true), (-4, false), (-112, false)]
        {
            assert_eq!(refusal(Code(code)).code.is_definite(), definite, "{code}");
        }
    }
}
