//! Converts between the node's types and the `gateway.proto` types. Errors describe what was expected.

use ordalia_algorithms::gateway::Message;
use ordalia_algorithms::state_machine::{Command, CommandId, Outcome};
use ordalia_node::{ErrorReply, Key, NodeId, Value};
use ordalia_raft::message::{AppendEntries, Heartbeat, Message as Raft, RequestVote};
use ordalia_vocabulary::kv::{KvRequest, KvResponse};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::proto;
use crate::proto::peer_message::Kind;
use crate::proto::request::Operation;

fn json<T: DeserializeOwned>(field: &str, text: &str) -> Result<T, String> {
    serde_json::from_str(text).map_err(|error| format!("{field}: expected JSON: {error}"))
}

pub(crate) fn number(node: Option<NodeId>) -> u32 {
    node.map_or(0, |node| node.number().into())
}

pub(crate) fn node(number: u32) -> Option<NodeId> {
    u16::try_from(number).ok().filter(|number| *number > 0).map(NodeId::new)
}

pub(crate) fn request(request: &KvRequest) -> proto::Request {
    let key = request.key().map(|key| key.0.clone()).unwrap_or_default();
    let of = |operation: Operation| proto::Request { operation: operation.into(), key, ..Default::default() };
    match request {
        KvRequest::Read { .. } => of(Operation::Read),
        KvRequest::Write { value, .. } => proto::Request { value: value.to_string(), ..of(Operation::Write) },
        KvRequest::Cas { from, to, create_if_not_exists: create, .. } => proto::Request {
            value: to.to_string(),
            expected: from.to_string(),
            create: *create,
            ..of(Operation::Cas)
        },
        KvRequest::Delete { .. } => of(Operation::Delete),
        KvRequest::Transfer { .. } => of(Operation::Unspecified),
    }
}

pub(crate) fn kv_request(request: proto::Request) -> Result<KvRequest, String> {
    let operation = request.operation();
    let proto::Request { key, value, expected, create, .. } = request;
    let key = Key(key);
    Ok(match operation {
        Operation::Read => KvRequest::Read { key },
        Operation::Write => KvRequest::Write { key, value: json("value", &value)? },
        Operation::Cas => KvRequest::Cas {
            key,
            from: json("expected", &expected)?,
            to: json("value", &value)?,
            create_if_not_exists: create,
        },
        Operation::Delete => KvRequest::Delete { key },
        Operation::Unspecified => {
            return Err(
                "operation: expected READ, WRITE, CAS or DELETE; was the client generated from a different \
             gateway.proto?"
                    .to_owned(),
            );
        }
    })
}

pub(crate) fn response(outcome: Outcome) -> proto::Response {
    let of = |operation: Operation| proto::Response { operation: operation.into(), ..Default::default() };
    match outcome {
        Ok(KvResponse::ReadOk { value }) => {
            proto::Response { value: value.to_string(), ..of(Operation::Read) }
        }
        Ok(KvResponse::WriteOk) => of(Operation::Write),
        Ok(KvResponse::CasOk) => of(Operation::Cas),
        Ok(KvResponse::DeleteOk) => of(Operation::Delete),
        Ok(KvResponse::TransferOk) => of(Operation::Unspecified),
        Err(ErrorReply { code, text }) => {
            proto::Response { error: Some(proto::Error { code: code.into(), text }), ..Default::default() }
        }
    }
}

pub(crate) fn outcome(response: proto::Response) -> Result<Outcome, String> {
    Ok(match (response.operation(), response.error) {
        (_, Some(error)) => Err(ErrorReply::new(error.code.into(), error.text)),
        (Operation::Read, _) => Ok(KvResponse::ReadOk { value: json("value", &response.value)? }),
        (Operation::Write, _) => Ok(KvResponse::WriteOk),
        (Operation::Cas, _) => Ok(KvResponse::CasOk),
        (Operation::Delete, _) => Ok(KvResponse::DeleteOk),
        (Operation::Unspecified, _) => return Err("expected an operation or an error".to_owned()),
    })
}

/// The body of a line as a message of gRPC.
pub(crate) fn peer_message(body: &Value) -> proto::PeerMessage {
    let name = |id: CommandId| Some(proto::Id { gateway: number(Some(id.0)), number: id.1 });
    let kind = match Message::deserialize(body) {
        Ok(Message::WriteRequest(it)) => Kind::WriteRequest(proto::WriteRequest {
            id: name(it.id),
            oldest: it.oldest,
            request: Some(request(&it.request)),
        }),
        Ok(Message::ReadRequest(id, Key(key), position)) => {
            Kind::ReadRequest(proto::ReadRequest { id: name(id), key, position })
        }
        Ok(Message::Response(id, outcome, position)) => {
            Kind::Answer(proto::Answer { id: name(id), response: Some(response(outcome)), position })
        }
        Ok(Message::LeaderInfo(term, leader, position)) => {
            Kind::LeaderInfo(proto::LeaderInfo { term, leader: number(leader), position })
        }
        Ok(Message::Raft(Raft::AppendEntries(AppendEntries {
            term,
            prev_index,
            prev_term,
            commit,
            entries,
        }))) => {
            let entries =
                entries.iter().map(|entry| serde_json::to_string(entry).unwrap_or_default()).collect();
            Kind::AppendEntries(proto::AppendEntries { term, prev_index, prev_term, commit, entries })
        }
        Ok(Message::Raft(Raft::Heartbeat(Heartbeat { term, round, match_index, commit }))) => {
            Kind::Heartbeat(proto::Heartbeat { term, round, match_index, commit })
        }
        Ok(Message::Raft(Raft::RequestVote(RequestVote { term, pre, transfer, last_index, last_term }))) => {
            Kind::VoteRequest(proto::VoteRequest { term, last_index, last_term, pre, transfer })
        }
        Ok(Message::Raft(_)) | Err(_) => Kind::Other(body.to_string()),
    };
    proto::PeerMessage { kind: Some(kind) }
}

/// The reverse of [`peer_message`].
pub(crate) fn peer_body(message: proto::PeerMessage) -> Result<String, String> {
    let name = |id: Option<proto::Id>| {
        id.and_then(|id| Some(CommandId(node(id.gateway)?, id.number))).ok_or("expected an id")
    };
    let message = match message.kind.ok_or("expected a known PeerMessage kind")? {
        Kind::WriteRequest(it) => Message::WriteRequest(Command {
            id: name(it.id)?,
            oldest: it.oldest,
            request: kv_request(it.request.unwrap_or_default())?,
        }),
        Kind::ReadRequest(it) => Message::ReadRequest(name(it.id)?, Key(it.key), it.position),
        Kind::Answer(it) => {
            Message::Response(name(it.id)?, outcome(it.response.unwrap_or_default())?, it.position)
        }
        Kind::LeaderInfo(it) => Message::LeaderInfo(it.term, node(it.leader), it.position),
        Kind::AppendEntries(proto::AppendEntries { term, prev_index, prev_term, commit, entries }) => {
            let entries = entries.iter().map(|entry| json("entries", entry)).collect::<Result<_, _>>()?;
            Message::Raft(Raft::AppendEntries(AppendEntries { term, prev_index, prev_term, commit, entries }))
        }
        Kind::Heartbeat(proto::Heartbeat { term, round, match_index, commit }) => {
            Message::Raft(Raft::Heartbeat(Heartbeat { term, round, match_index, commit }))
        }
        Kind::VoteRequest(proto::VoteRequest { term, last_index, last_term, pre, transfer }) => {
            Message::Raft(Raft::RequestVote(RequestVote { term, pre, transfer, last_index, last_term }))
        }
        Kind::Other(body) => return Ok(body),
    };
    serde_json::to_string(&message).map_err(|error| error.to_string())
}
