//! Raft messages and log entries.
//!
//! Entries use short field names on the wire, because they account for most of the bytes sent and stored.

use std::fmt;
use std::sync::Arc;

use ordalia_node::{ErrorReply, MessagePurpose, NodeId, ReconfigureRequest};
use serde::{Deserialize, Serialize};

use crate::{Configuration, StateMachine};

/// A log entry. Its index is implied by its position.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry<C> {
    /// The term of the leader that appended the entry.
    #[serde(rename = "t")]
    pub term: u64,
    /// The client command. `None` for a configuration, or for the no-op that a leader appends at the start of its
    /// term (§8).
    #[serde(rename = "p", default = "none", skip_serializing_if = "Option::is_none")]
    pub proposal: Option<Proposal<C>>,
    /// The new membership, if this entry changes it (Ongaro's dissertation §4.1).
    #[serde(rename = "m", default, skip_serializing_if = "Option::is_none")]
    pub configuration: Option<Box<Configuration>>,
}

impl<C> Entry<C> {
    /// Creates an entry with neither a command nor a configuration.
    pub const fn noop(term: u64) -> Self {
        Self { term, proposal: None, configuration: None }
    }
}

/// Omits `configuration` when it is `None`, as it almost always is, to keep traces short.
impl<C: fmt::Debug> fmt::Debug for Entry<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut entry = f.debug_struct("Entry");
        entry.field("term", &self.term).field("proposal", &self.proposal);
        if let Some(configuration) = &self.configuration {
            entry.field("configuration", configuration);
        }
        entry.finish()
    }
}

/// A serde default that avoids a `C: Default` bound.
fn none<T>() -> Option<T> {
    None
}

/// Identifies a command's session by the node that received it from the client and that node's incarnation. A
/// restart begins a new session, because the node forgets its requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SessionId {
    /// The node's number.
    #[serde(rename = "n")]
    pub node: u16,
    /// A random number generated when the node starts. It has 53 bits, so every JSON parser represents it
    /// exactly.
    #[serde(rename = "l")]
    pub incarnation: u64,
}

/// A command with a unique identifier, which ensures that it is applied only once however often it is retried
/// (Ongaro's dissertation §6.3).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proposal<C> {
    /// The session that proposed the command.
    #[serde(rename = "i")]
    pub session: SessionId,
    /// The command's sequence number within its session.
    #[serde(rename = "s")]
    pub seq: u64,
    /// The session's lowest pending sequence number. Responses to earlier commands can be discarded.
    #[serde(rename = "o")]
    pub oldest: u64,
    /// The command for the state machine.
    #[serde(rename = "c")]
    pub command: C,
}

/// A message between Raft nodes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case", bound = "")]
pub enum Message<S: StateMachine> {
    /// RequestVote or PreVote.
    RequestVote(RequestVote),
    /// The response to a RequestVote or a PreVote.
    VoteResponse(VoteResponse),
    /// AppendEntries, which either carries entries or probes for the point where the logs match.
    AppendEntries(AppendEntries<S::Command>),
    /// The response to an AppendEntries, or to the last chunk of a snapshot.
    AppendResponse(AppendResponse),
    /// Keeps followers from starting an election. The responses confirm that the sender is still the leader.
    Heartbeat(Heartbeat),
    /// The response to a heartbeat.
    HeartbeatResponse(HeartbeatResponse),
    /// InstallSnapshot, with one chunk of the snapshot.
    InstallSnapshot(InstallSnapshot),
    /// The response to a snapshot chunk that does not complete the snapshot.
    InstallResponse(InstallResponse),
    /// The leader asks the receiver to start an election immediately (Ongaro's dissertation §3.10).
    TimeoutNow(TimeoutNow),
    /// A client's request, forwarded to the leader.
    Forward(Forward<S>),
    /// The leader's responses to forwarded requests.
    #[serde(rename = "answers")]
    Responses(ForwardResponses<S::Response>),
}

impl<S: StateMachine> Message<S> {
    /// Returns the message's purpose. All heartbeats are classified as maintenance, including those that
    /// confirm reads.
    pub fn purpose(&self) -> MessagePurpose {
        match self {
            Self::RequestVote(_) | Self::VoteResponse(_) | Self::TimeoutNow(_) => MessagePurpose::Election,
            Self::Heartbeat(_) | Self::HeartbeatResponse(_) => MessagePurpose::Maintenance,
            _ => MessagePurpose::Operation,
        }
    }
}

impl<S: StateMachine> Message<S> {
    /// Returns the message's term. Forwarded requests and their responses have none.
    pub(crate) fn term(&self) -> Option<u64> {
        match self {
            Message::RequestVote(RequestVote { term, .. })
            | Message::VoteResponse(VoteResponse { term, .. })
            | Message::AppendEntries(AppendEntries { term, .. })
            | Message::AppendResponse(AppendResponse { term, .. })
            | Message::Heartbeat(Heartbeat { term, .. })
            | Message::HeartbeatResponse(HeartbeatResponse { term, .. })
            | Message::InstallSnapshot(InstallSnapshot { term, .. })
            | Message::InstallResponse(InstallResponse { term, .. })
            | Message::TimeoutNow(TimeoutNow { term }) => Some(*term),
            Message::Forward(_) | Message::Responses(_) => None,
        }
    }
}

/// RequestVote (Figure 2) and PreVote (Ongaro's dissertation §9.6).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestVote {
    /// The term of the election.
    pub term: u64,
    /// Whether this is a PreVote.
    pub pre: bool,
    /// Whether the leader requested this election as part of a leadership transfer, which overrides leader
    /// stickiness.
    pub transfer: bool,
    /// The index of the candidate's last entry.
    pub last_index: u64,
    /// The term of the candidate's last entry.
    pub last_term: u64,
}

/// The response to [`RequestVote`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct VoteResponse {
    /// The request's term if the vote was granted; otherwise, the voter's current term.
    pub term: u64,
    /// Whether this is a response to a PreVote.
    pub pre: bool,
    /// Whether the vote was granted.
    pub granted: bool,
}

/// AppendEntries (Figure 2).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AppendEntries<C> {
    /// The leader's term.
    pub term: u64,
    /// The index of the entry immediately preceding the new ones (`prevLogIndex`).
    #[serde(rename = "pi")]
    pub prev_index: u64,
    /// The term of the entry at `prev_index`.
    #[serde(rename = "pt")]
    pub prev_term: u64,
    /// The leader's commit index.
    #[serde(rename = "c")]
    pub commit: u64,
    /// The entries after `prev_index`.
    #[serde(rename = "e")]
    pub entries: Vec<Arc<Entry<C>>>,
}

/// The response to [`AppendEntries`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AppendResponse {
    /// The follower's term.
    pub term: u64,
    /// The index up to which the follower's log matches and is durable, or the reason for rejecting the
    /// entries.
    #[serde(rename = "r")]
    pub result: AppendResult,
}

/// The result of an AppendEntries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AppendResult {
    /// The logs match up to this index.
    #[serde(rename = "ok")]
    Match(u64),
    /// The logs do not match at `prev_index`.
    #[serde(rename = "no")]
    Conflict {
        /// The rejected request's `prev_index`.
        prev_index: u64,
        /// The term of the follower's entry at `prev_index`, if it has one.
        conflict_term: Option<u64>,
        /// The first index with `conflict_term`, or the index after the follower's last entry if its log is too
        /// short.
        conflict_index: u64,
    },
    /// The sender's term is older than the follower's.
    #[serde(rename = "stale")]
    Stale,
}

/// A heartbeat from the leader.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Heartbeat {
    /// The leader's term.
    pub term: u64,
    /// The leader's heartbeat round number.
    pub round: u64,
    /// The highest index up to which the follower's log is known to match the leader's.
    pub match_index: u64,
    /// The leader's commit index.
    pub commit: u64,
}

/// The response to [`Heartbeat`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct HeartbeatResponse {
    /// The follower's term.
    pub term: u64,
    /// The heartbeat round being acknowledged.
    pub round: u64,
}

/// InstallSnapshot (Figure 13): one chunk of a snapshot.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InstallSnapshot {
    /// The leader's term.
    pub term: u64,
    /// The last index that the snapshot covers.
    pub index: u64,
    /// The term of the entry at `index` (`lastIncludedTerm`).
    pub index_term: u64,
    /// The chunk's byte offset within the snapshot.
    pub offset: usize,
    /// The part of the serialized snapshot that begins at `offset`.
    pub data: String,
    /// Whether this is the last chunk.
    pub done: bool,
}

/// The response to [`InstallSnapshot`] while the follower still needs more chunks.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InstallResponse {
    /// The follower's term.
    pub term: u64,
    /// The last index that the snapshot covers.
    pub index: u64,
    /// How many bytes of the snapshot the follower has received.
    pub offset: usize,
}

/// Requests an immediate election to transfer leadership.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TimeoutNow {
    /// The leader's term.
    pub term: u64,
}

/// A client's request, forwarded to the leader.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(bound = "")]
pub struct Forward<S: StateMachine> {
    /// The sender's incarnation.
    pub incarnation: u64,
    /// The request's sequence number within the sender's session.
    pub seq: u64,
    /// The sequence number of the sender's oldest pending command.
    pub oldest: u64,
    /// The request. It is boxed because it can be much larger than any other message.
    pub op: Box<Op<S>>,
}

/// A client's request to the leader.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(bound = "")]
pub enum Op<S: StateMachine> {
    /// Changes the state.
    #[serde(rename = "c")]
    Command(S::Command),
    /// Reads the state.
    #[serde(rename = "q")]
    Query(S::Query),
    /// Transfers leadership to the given node, or to the most up-to-date follower if none is given.
    #[serde(rename = "t")]
    Transfer(Option<NodeId>),
    /// Changes the membership.
    #[serde(rename = "m")]
    Reconfigure(ReconfigureRequest),
}

/// The leader's responses to forwarded requests.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ForwardResponses<R> {
    /// The incarnation of the node that forwarded the requests.
    pub incarnation: u64,
    /// Each request's sequence number and outcome.
    #[serde(rename = "a")]
    pub list: Vec<(u64, Outcome<R>)>,
}

/// The outcome of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome<R> {
    /// The state machine's response.
    #[serde(rename = "r")]
    Response(R),
    /// The leader has started the transfer.
    #[serde(rename = "t")]
    Transferring,
    /// The requested membership is committed.
    #[serde(rename = "m")]
    Reconfigured,
    /// The request was rejected.
    #[serde(rename = "no")]
    Refused(ErrorReply),
}
