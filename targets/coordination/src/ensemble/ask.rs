//! Translates client requests into commands and queries, and their results into client responses.

use ordalia_node::{ErrorCode, ErrorReply, Key};
use ordalia_raft::message::Op;
use ordalia_raft::{MAX_COMMAND_BYTES, StateMachine};
use ordalia_vocabulary::coordination::{
    CoordinationRequest, CoordinationResponse, SessionNumber, WatchMode, WriteOp,
};
use ordalia_vocabulary::kv::{KvRequest, KvResponse};
use ordalia_vocabulary::leader::LeaderRequest;

use crate::bugs::Bugs;
use crate::tree::command::{Action, Command, Query, Reply, View, Writer};
use crate::tree::{TIMEOUTS_MS, path};
use crate::{Request, ServiceResponse, Tree};

/// The maximum of writes in one `multi`.
const MAX_MULTI: usize = 1000;
/// The longest time that a request may wait for an event, in ms.
const MAX_WAIT_MS: u64 = 30_000;
/// The parent node of the keys of the key-value vocabulary.
const KEYS: &str = "/kv";

/// How a request is executed.
#[derive(Clone, Debug)]
pub(super) enum Plan {
    /// The request is executed as a command or query of the Raft core.
    Ask(Op<Tree>, Form),
    /// Waits for a change of this path, for at most so many ms.
    AwaitChange(String, u64),
    /// Served from this node's knowledge of the leader.
    Leader,
}

/// How the response is converted for the requester.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    /// The response is returned unchanged.
    Plain,
    /// Unchanged, but only when this node has caught up.
    Sync,
    /// Unchanged; from now on this node pushes the session's events.
    Heartbeat(SessionNumber, u64),
    /// Unchanged, but if there are no events it waits for some, for at most so many ms.
    Poll(SessionNumber, u64, u64),
    /// Unchanged; a planted defect remembers the write's number at this node.
    Remembered(SessionNumber, u64),
    Read,
    Write,
    Cas,
    Delete,
}

fn malformed<T>(text: impl Into<String>) -> Result<T, ErrorReply> {
    Err(ErrorReply::new(ErrorCode::MalformedRequest, text))
}

/// Decides how a request is executed.
///
/// # Errors
/// Fails if the request is malformed, or if members do not support it.
pub(super) fn plan(request: Request, bugs: Bugs) -> Result<Plan, ErrorReply> {
    match request {
        Request::Kv(request) => plan_kv(request, bugs),
        Request::Leader(LeaderRequest::ClusterLeader) => Ok(Plan::Leader),
        Request::Coordination(request) => plan_coordination(request, bugs),
        Request::Recipe(_) => {
            Err(ErrorReply::new(ErrorCode::NotSupported, "recipes are supported by agents, not by members"))
        }
    }
}

fn plan_kv(request: KvRequest, bugs: Bugs) -> Result<Plan, ErrorReply> {
    let command = |action| Op::Command(Command { action, bugs });
    let (op, form) = match request {
        KvRequest::Transfer { to } => (Op::Transfer(to), Form::Plain),
        KvRequest::Read { key } => (Op::Query(Query::Read(View::Data, path_of(&key)?)), Form::Read),
        KvRequest::Write { key, value } => (command(Action::Put(path_of(&key)?, value)), Form::Write),
        KvRequest::Cas { key, from, to, create_if_not_exists } => {
            (command(Action::Swap(path_of(&key)?, from, to, create_if_not_exists)), Form::Cas)
        }
        KvRequest::Delete { key } => {
            let remove = WriteOp::Remove { path: path_of(&key)?, version: None };
            (command(Action::Write(remove, Writer::default())), Form::Delete)
        }
    };
    bounded(op).map(|op| Plan::Ask(op, form))
}

fn path_of(key: &Key) -> Result<String, ErrorReply> {
    if key.0.contains('/') {
        return malformed(format!("key: expected a name without slashes, found {key}"));
    }
    let path = format!("{KEYS}/{key}");
    path::check(&path)?;
    Ok(path)
}

fn plan_coordination(request: CoordinationRequest, bugs: Bugs) -> Result<Plan, ErrorReply> {
    use CoordinationRequest as Ask;
    let (action, form) = match request {
        // Heartbeats, reads and waits have plans of their own, so these arms return early.
        Ask::Heartbeat { session, seen } => {
            let form = Form::Heartbeat(session, seen);
            return Ok(Plan::Ask(Op::Query(Query::Heartbeat(session, seen)), form));
        }
        Ask::Events { session, after, wait_ms } => {
            let form = Form::Poll(session, after, wait_ms.min(MAX_WAIT_MS));
            return Ok(Plan::Ask(Op::Query(Query::Heartbeat(session, after)), form));
        }
        Ask::Sync {} => return Ok(Plan::Ask(Op::Query(Query::Zxid), Form::Sync)),
        Ask::Get { path, watch, session } => return plan_read(View::Data, path, watch, session, bugs),
        Ask::Exists { path, watch, session } => {
            return plan_read(View::Existence, path, watch, session, bugs);
        }
        Ask::Children { path, watch, session } => {
            return plan_read(View::Children, path, watch, session, bugs);
        }
        Ask::SimpleGet { path } => return plan_read(View::Data, path, None, None, bugs),
        Ask::SimpleList { path } => return plan_read(View::Children, path, None, None, bugs),
        Ask::SimpleWatch { path, wait_ms } => {
            path::check(&path)?;
            return Ok(Plan::AwaitChange(path, wait_ms.unwrap_or(MAX_WAIT_MS).min(MAX_WAIT_MS)));
        }

        // All other requests change the tree, so they become a command for the log.
        Ask::OpenSession { timeout_ms } if !TIMEOUTS_MS.contains(&timeout_ms) => {
            return malformed(format!("timeout_ms: expected 200 to 600000, found {timeout_ms}"));
        }
        Ask::OpenSession { timeout_ms } => (Action::Open(timeout_ms), Form::Plain),
        Ask::CloseSession { session } => (Action::Close(session), Form::Plain),
        Ask::Unwatch { session, path } => {
            path::check(&path)?;
            (Action::Unwatch(session, path), Form::Plain)
        }
        Ask::SimpleSet { path, value } => {
            path::check(&path)?;
            (Action::Put(path, value), Form::Plain)
        }
        write => plan_write(write)?,
    };
    bounded(Op::Command(Command { action, bugs })).map(|op| Plan::Ask(op, form))
}

fn plan_write(request: CoordinationRequest) -> Result<(Action, Form), ErrorReply> {
    use CoordinationRequest as Ask;
    let (action, writer) = match request {
        Ask::Create { path, value, mode, session, seq } => {
            // A sequential name is checked later, together with its number.
            if !mode.is_sequential() {
                path::check(&path)?;
            }
            let writer = Writer { session, seq };
            (Action::Write(WriteOp::Create { path, value, mode }, writer), writer)
        }
        Ask::Set { path, value, version, session, seq } => {
            path::check(&path)?;
            let writer = Writer { session, seq };
            (Action::Write(WriteOp::Set { path, value, version }, writer), writer)
        }
        Ask::Remove { path, version, session, seq } => {
            path::check(&path)?;
            let writer = Writer { session, seq };
            (Action::Write(WriteOp::Remove { path, version }, writer), writer)
        }
        Ask::SimpleDelete { path } => {
            path::check(&path)?;
            let writer = Writer::default();
            (Action::Write(WriteOp::Remove { path, version: None }, writer), writer)
        }
        Ask::Multi { ops, .. } if ops.len() > MAX_MULTI => {
            return malformed(format!("ops: expected at most {MAX_MULTI}, found {}", ops.len()));
        }
        Ask::Multi { ops, session, seq } => {
            let writer = Writer { session, seq };
            (Action::Multi(ops, writer), writer)
        }
        _ => return malformed("this is not a write"),
    };
    if writer.seq.is_some() && writer.session.is_none() {
        return malformed("seq: it is a number within a session, expected a session");
    }
    Ok((action, Form::Plain))
}

fn plan_read(
    view: View,
    path: String,
    watch: Option<WatchMode>,
    session: Option<SessionNumber>,
    bugs: Bugs,
) -> Result<Plan, ErrorReply> {
    path::check(&path)?;
    let op = match (watch, session) {
        (None, _) => Op::Query(Query::Read(view, path)),
        (Some(_), None) => return malformed("session: a watch needs one"),
        (Some(mode), Some(session)) => {
            Op::Command(Command { action: Action::Watch { session, path, view, mode }, bugs })
        }
    };
    Ok(Plan::Ask(op, Form::Plain))
}

fn bounded(op: Op<Tree>) -> Result<Op<Tree>, ErrorReply> {
    match &op {
        Op::Command(command) if Tree::weight(command) > MAX_COMMAND_BYTES => {
            let weight = Tree::weight(command);
            malformed(format!("expected at most {MAX_COMMAND_BYTES} bytes, found about {weight}"))
        }
        _ => Ok(op),
    }
}

/// Translates the response into the request's vocabulary.
pub(super) fn convert(form: Form, reply: Reply) -> Result<ServiceResponse, ErrorReply> {
    let response = reply?;
    Ok(match (form, response) {
        (Form::Read, CoordinationResponse::Got { value, .. }) => {
            ServiceResponse::Kv(KvResponse::ReadOk { value })
        }
        (Form::Write, _) => ServiceResponse::Kv(KvResponse::WriteOk),
        (Form::Cas, _) => ServiceResponse::Kv(KvResponse::CasOk),
        (Form::Delete, _) => ServiceResponse::Kv(KvResponse::DeleteOk),
        (_, response) => ServiceResponse::Coordination(response),
    })
}
