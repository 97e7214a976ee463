//! Conversion between this project's coordination requests and ZooKeeper's.
//!
//! A value is stored as JSON in the data of a node. The bridge's own nodes and ZooKeeper's own nodes are hidden from
//! clients.

use ordalia_coordination::tree::command::View;
use ordalia_coordination::tree::path;
use ordalia_external::zookeeper::protocol::{Code, NodeStat, Op, Outcome, Part, Write};
use ordalia_external::zookeeper::{MAX_REQUEST, ZkError};
use ordalia_node::{ErrorCode, ErrorReply, Value};
use ordalia_vocabulary::coordination::{
    CoordinationRequest, CoordinationResponse, SessionNumber, Stat, WatchMode, WriteOp,
};

/// The directory for the markers of the bridge.
pub(super) const HIDDEN: &str = "/ordalia";
/// The directory of ZooKeeper itself.
const OWN: &str = "/zookeeper";

/// A reply or a refusal.
pub(super) type BridgeResult = Result<CoordinationResponse, ErrorReply>;

pub(super) fn refuse<T>(code: ErrorCode, text: impl Into<String>) -> Result<T, ErrorReply> {
    Err(ErrorReply::new(code, text))
}

/// The number of a session, as clients see it.
pub(super) fn session_number(id: i64) -> SessionNumber {
    id.cast_unsigned()
}

/// The number of a transaction. It increases with each transaction.
pub(super) fn zxid(zxid: i64) -> u64 {
    u64::try_from(zxid).unwrap_or(0)
}

pub(super) fn stat(stat: &NodeStat) -> Stat {
    let count = |number: i32| u64::try_from(number).unwrap_or(0);
    Stat {
        version: count(stat.version),
        children_version: count(stat.cversion),
        created: zxid(stat.czxid),
        modified: zxid(stat.mzxid),
        owner: (stat.owner != 0).then(|| session_number(stat.owner)),
    }
}

/// Converts an error of ZooKeeper. Unknown errors are indefinite.
pub(super) fn refusal(code: Code, path: &str) -> ErrorReply {
    let (own, text) = match code {
        Code::NO_NODE => (ErrorCode::KeyDoesNotExist, "there is no such node, or no parent"),
        Code::NODE_EXISTS => (ErrorCode::KeyAlreadyExists, "the node exists"),
        Code::BAD_VERSION => (ErrorCode::PreconditionFailed, "it has another version"),
        Code(-111) => (ErrorCode::PreconditionFailed, "it has children"),
        Code(-108) => (ErrorCode::MalformedRequest, "an ephemeral node can have no children"),
        Code(-8) => (ErrorCode::MalformedRequest, "ZooKeeper refused the arguments"),
        _ => (ErrorCode::Crash, "ZooKeeper's error"),
    };
    ErrorReply::new(own, format!("{path}: {text} ({})", code.0))
}

/// The refusal for a request without a reply from ZooKeeper. The client of a session then tries the next member.
pub(super) fn error_reply(error: &ZkError) -> ErrorReply {
    let code = match error {
        ZkError::Unreachable(_) => ErrorCode::TemporarilyUnavailable,
        ZkError::Lost(_) => ErrorCode::Timeout,
        ZkError::Ended => ErrorCode::SessionExpired,
    };
    ErrorReply::new(code, error.to_string())
}

/// Checks that a path is valid and not hidden.
fn check(text: &str) -> Result<(), ErrorReply> {
    path::check(text)?;
    let is_at = |directory: &str| {
        text.strip_prefix(directory).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    if is_at(HIDDEN) || is_at(OWN) {
        return refuse(ErrorCode::MalformedRequest, format!("path: {text} is not for clients"));
    }
    Ok(())
}

/// A request that reads a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ReadRequest {
    pub path: String,
    pub view: View,
    pub watch: Option<WatchMode>,
}

impl ReadRequest {
    /// Converts a request, if it is a read.
    pub fn new(request: &CoordinationRequest) -> Option<Result<Self, ErrorReply>> {
        use CoordinationRequest as Ask;
        let (path, view, watch) = match request {
            Ask::Get { path, watch, .. } => (path, View::Data, *watch),
            Ask::Exists { path, watch, .. } => (path, View::Existence, *watch),
            Ask::Children { path, watch, .. } => (path, View::Children, *watch),
            Ask::SimpleGet { path } => (path, View::Data, None),
            Ask::SimpleList { path } => (path, View::Children, None),
            _ => return None,
        };
        Some(check(path).map(|()| Self { path: path.clone(), view, watch }))
    }

    /// Builds the ZooKeeper request. `watch` sets a one-time watch.
    pub fn op(&self, watch: bool) -> Op {
        let path = self.path.clone();
        match self.view {
            View::Data => Op::Get { path, watch },
            View::Existence => Op::Exists { path, watch },
            View::Children => Op::Children { path, watch },
        }
    }

    pub fn to_response(&self, outcome: Outcome) -> BridgeResult {
        use CoordinationResponse as Response;
        match outcome {
            Outcome::Data(data, found) => {
                Ok(Response::Got { value: value(&self.path, &data)?, stat: stat(&found) })
            }
            Outcome::Stat(found) => Ok(Response::Existence { stat: Some(stat(&found)) }),
            Outcome::Children(mut names, found) => {
                names.retain(|name| self.path != "/" || ![&HIDDEN[1..], &OWN[1..]].contains(&name.as_str()));
                names.sort_unstable();
                Ok(Response::Listing { names, stat: stat(&found) })
            }
            Outcome::Refused(Code::NO_NODE) if self.view == View::Existence => {
                Ok(Response::Existence { stat: None })
            }
            Outcome::Refused(code) | Outcome::RefusedAt(_, code) => Err(refusal(code, &self.path)),
            Outcome::Done | Outcome::Parts(_) => {
                refuse(ErrorCode::Crash, "the reply does not match the request")
            }
        }
    }
}

fn value(path: &str, data: &[u8]) -> Result<Value, ErrorReply> {
    if data.is_empty() {
        return Ok(Value::Null);
    }
    let text = |_| ErrorReply::new(ErrorCode::NotSupported, format!("the data of {path} is not JSON"));
    serde_json::from_slice(data).map_err(text)
}

/// A request with one or several writes.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct WriteRequest {
    pub ops: Vec<WriteOp>,
    pub seq: Option<u64>,
    /// Whether there is one reply for several writes.
    is_multi: bool,
}

impl WriteRequest {
    /// Converts a request, if it is a write.
    pub fn new(request: &CoordinationRequest) -> Option<Result<Self, ErrorReply>> {
        use CoordinationRequest as Ask;
        let (ops, seq, session, is_multi) = match request.clone() {
            Ask::Create { path, value, mode, session, seq } => {
                (vec![WriteOp::Create { path, value, mode }], seq, session, false)
            }
            Ask::Set { path, value, version, session, seq } => {
                (vec![WriteOp::Set { path, value, version }], seq, session, false)
            }
            Ask::Remove { path, version, session, seq } => {
                (vec![WriteOp::Remove { path, version }], seq, session, false)
            }
            Ask::SimpleDelete { path } => (vec![WriteOp::Remove { path, version: None }], None, None, false),
            Ask::Multi { ops, session, seq } => (ops, seq, session, true),
            _ => return None,
        };
        Some(Self { ops, seq, is_multi }.checked(session))
    }

    fn checked(self, session: Option<SessionNumber>) -> Result<Self, ErrorReply> {
        if self.seq.is_some() && session.is_none() {
            return refuse(ErrorCode::MalformedRequest, "seq: expected a session");
        }
        for op in &self.ops {
            match op {
                WriteOp::Create { mode, .. } if mode.is_ephemeral() && session.is_none() => {
                    return refuse(ErrorCode::MalformedRequest, "an ephemeral node needs a session");
                }
                // The number is appended to the path, which may end in a slash.
                WriteOp::Create { path, mode, .. } if mode.is_sequential() => check(&format!("{path}0"))?,
                WriteOp::Create { path, .. }
                | WriteOp::Set { path, .. }
                | WriteOp::Remove { path, .. }
                | WriteOp::Check { path, .. } => check(path)?,
            }
        }
        Ok(self)
    }

    /// Builds the ZooKeeper transaction, placing the writes in `ahead` before the request's own.
    pub fn op(&self, ahead: Vec<Write>) -> Result<Op, ErrorReply> {
        let mut writes = ahead;
        writes.extend(self.ops.iter().cloned().map(write));
        let op = Op::Multi(writes);
        match op.frame(0).len() {
            0..=MAX_REQUEST => Ok(op),
            bytes => refuse(
                ErrorCode::MalformedRequest,
                format!("expected at most {MAX_REQUEST} bytes, found {bytes}"),
            ),
        }
    }

    /// Builds the reply from the results of all writes.
    pub fn to_response(&self, mut results: Vec<CoordinationResponse>) -> BridgeResult {
        match (self.is_multi, results.len()) {
            (true, _) => Ok(CoordinationResponse::MultiDone { results }),
            (false, 1) => Ok(results.remove(0)),
            _ => refuse(ErrorCode::Crash, "the reply does not match the request"),
        }
    }

    /// Derives each write's result from the results of this session's transaction `done`.
    pub fn results(&self, parts: &[Part], done: i64, session: i64) -> Vec<CoordinationResponse> {
        let result = |(op, part): (&WriteOp, &Part)| match (op, part) {
            (WriteOp::Create { mode, .. }, Part::Path(path)) => {
                created(path.clone(), done, mode.is_ephemeral().then_some(session))
            }
            (_, Part::Stat(found)) => CoordinationResponse::SetDone { stat: stat(found) },
            (WriteOp::Remove { .. }, _) => CoordinationResponse::Removed,
            _ => CoordinationResponse::Checked,
        };
        self.ops.iter().zip(parts).map(result).collect()
    }

    /// Returns the error to report when the write at `index` is rejected.
    pub fn refused(&self, index: usize, code: Code) -> ErrorReply {
        let path = self.ops.get(index).map_or("", |op| match op {
            WriteOp::Create { path, .. }
            | WriteOp::Set { path, .. }
            | WriteOp::Remove { path, .. }
            | WriteOp::Check { path, .. } => path.as_str(),
        });
        let ErrorReply { code, text } = refusal(code, path);
        ErrorReply::new(code, if self.is_multi { format!("write {index}: {text}") } else { text })
    }
}

/// The result of creating a node in the transaction `done`.
pub(super) fn created(path: String, done: i64, owner: Option<i64>) -> CoordinationResponse {
    let found = NodeStat { czxid: done, mzxid: done, version: 0, cversion: 0, owner: owner.unwrap_or(0) };
    CoordinationResponse::Created { path, stat: stat(&found) }
}

fn write(op: WriteOp) -> Write {
    match op {
        WriteOp::Create { path, value, mode } => {
            Write::Create { path, data: value.to_string().into_bytes(), mode }
        }
        WriteOp::Set { path, value, version } => {
            Write::Set { path, data: value.to_string().into_bytes(), version }
        }
        WriteOp::Remove { path, version } => Write::Delete { path, version },
        WriteOp::Check { path, version } => Write::Check { path, version },
    }
}
