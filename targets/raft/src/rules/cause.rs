//! A summary of a step's input, captured before the node consumes it.

use ordalia_node::NodeId;

use crate::event::Work;
use crate::message::{
    AppendEntries, AppendResponse, AppendResult, Heartbeat, HeartbeatResponse, InstallResponse,
    InstallSnapshot, Message, Op, RequestVote, VoteResponse,
};
use crate::role::Role;
use crate::{Event, Log, StateMachine, Timer};

/// A step's input, without its payload.
#[derive(Debug)]
pub(super) enum Cause {
    Timer(Timer),
    RequestVote(RequestVote),
    VoteResponse(VoteResponse),
    Append(Append),
    /// `is_current` is true if the response reports a conflict that is still relevant, rather than a late one.
    AppendResponse {
        response: AppendResponse,
        is_current: bool,
    },
    Heartbeat(Heartbeat),
    HeartbeatResponse(HeartbeatResponse),
    Chunk(Chunk),
    InstallResponse(InstallResponse),
    TimeoutNow {
        term: u64,
    },
    ForwardedCommand {
        seq: u64,
    },
    ForwardedRead,
    ForwardedTransfer(Option<NodeId>),
    ForwardedChange,
    /// A leader's membership change action.
    Change,
    /// A request from, or a response to, one of the node's own clients.
    Client,
}

/// A summary of an AppendEntries.
#[derive(Debug)]
pub(super) struct Append {
    pub term: u64,
    pub prev_index: u64,
    /// The index and term of the message's last entry.
    pub end: (u64, u64),
    pub commit: u64,
    /// Whether the log passed the consistency check at `prev_index`.
    pub matches_log: bool,
    /// Whether an existing entry conflicted with a new one (same index, different term).
    pub conflicts: bool,
}

/// A summary of an InstallSnapshot.
#[derive(Debug)]
pub(super) struct Chunk {
    pub term: u64,
    pub index: u64,
    pub offset: usize,
    pub bytes: usize,
    pub done: bool,
    /// Whether the log contained the snapshot's last included entry.
    pub matches_log: bool,
}

impl Cause {
    /// Returns the sender and cause of the step in which node `id` handles this input.
    pub fn new<S: StateMachine>(
        work: &Work<S>,
        id: NodeId,
        log: &Log<S::Command>,
        role: &Role<S>,
    ) -> (NodeId, Self) {
        match work {
            Work::Event(Event::Message(from, message)) => {
                (*from, Self::from_message(*from, message, log, role))
            }
            Work::Event(Event::Timer(timer)) => (id, Self::Timer(*timer)),
            Work::Event(Event::Request(..) | Event::Own(_)) => (id, Self::Client),
            Work::Action(_) => (id, Self::Change),
        }
    }

    fn from_message<S: StateMachine>(
        from: NodeId,
        message: &Message<S>,
        log: &Log<S::Command>,
        role: &Role<S>,
    ) -> Self {
        match message {
            Message::RequestVote(request) => Self::RequestVote(request.clone()),
            Message::VoteResponse(response) => Self::VoteResponse(response.clone()),
            Message::AppendEntries(append) => Self::Append(Append::new(append, log)),
            Message::AppendResponse(response) => Self::AppendResponse {
                response: response.clone(),
                is_current: is_current_conflict(role, from, response),
            },
            Message::Heartbeat(heartbeat) => Self::Heartbeat(heartbeat.clone()),
            Message::HeartbeatResponse(response) => Self::HeartbeatResponse(response.clone()),
            &Message::InstallSnapshot(InstallSnapshot {
                term,
                index,
                index_term,
                offset,
                ref data,
                done,
            }) => {
                let matches_log = log.term(index) == Some(index_term);
                Self::Chunk(Chunk { term, index, offset, bytes: data.len(), done, matches_log })
            }
            Message::InstallResponse(response) => Self::InstallResponse(response.clone()),
            Message::TimeoutNow(now) => Self::TimeoutNow { term: now.term },
            Message::Forward(forward) => match *forward.op {
                Op::Query(_) => Self::ForwardedRead,
                Op::Transfer(to) => Self::ForwardedTransfer(to),
                Op::Reconfigure(_) => Self::ForwardedChange,
                Op::Command(_) => Self::ForwardedCommand { seq: forward.seq },
            },
            Message::Responses(_) => Self::Client,
        }
    }

    /// Returns the message's term if the cause is a request from a leader.
    pub fn leader_term(&self) -> Option<u64> {
        match self {
            Self::Append(Append { term, .. })
            | Self::Heartbeat(Heartbeat { term, .. })
            | Self::Chunk(Chunk { term, .. }) => Some(*term),
            _ => None,
        }
    }

    /// Returns the message's term if the cause is a response from a follower.
    pub fn follower_term(&self) -> Option<u64> {
        match self {
            Self::AppendResponse { response: AppendResponse { term, .. }, .. }
            | Self::HeartbeatResponse(HeartbeatResponse { term, .. })
            | Self::InstallResponse(InstallResponse { term, .. }) => Some(*term),
            _ => None,
        }
    }

    /// Describes the cause for use in a sentence, such as `a heartbeat for term 3 from n2`.
    pub fn describe(&self, from: NodeId) -> String {
        let (what, term) = match self {
            Self::Timer(timer) => return format!("its {timer:?} timer").to_lowercase(),
            Self::ForwardedCommand { .. } => return format!("a command from {from}"),
            Self::ForwardedRead => return format!("a read from {from}"),
            Self::ForwardedTransfer(_) => return format!("a leadership transfer request from {from}"),
            Self::ForwardedChange => return format!("a membership change request from {from}"),
            Self::Change => return "a membership change".to_owned(),
            Self::Client => return "a client's request".to_owned(),
            Self::RequestVote(vote) => (if vote.pre { "a PreVote" } else { "a RequestVote" }, vote.term),
            Self::VoteResponse(vote) if !vote.granted => ("a denied vote", vote.term),
            Self::VoteResponse(vote) => (if vote.pre { "a pre-vote" } else { "a vote" }, vote.term),
            Self::Append(append) => ("an AppendEntries", append.term),
            Self::AppendResponse { response, .. } => ("an AppendEntries response", response.term),
            Self::Heartbeat(heartbeat) => ("a heartbeat", heartbeat.term),
            Self::HeartbeatResponse(response) => ("a heartbeat response", response.term),
            Self::Chunk(chunk) => ("an InstallSnapshot", chunk.term),
            Self::InstallResponse(response) => ("an InstallSnapshot response", response.term),
            Self::TimeoutNow { term } => ("a TimeoutNow", *term),
        };
        format!("{what} for term {term} from {from}")
    }
}

impl Append {
    fn new<C>(append: &AppendEntries<C>, log: &Log<C>) -> Self {
        let AppendEntries { term, prev_index, prev_term, commit, ref entries } = *append;
        let end_term = entries.last().map_or(prev_term, |entry| entry.term);
        let mut overlap = entries.iter().zip(prev_index.saturating_add(1)..=log.last_index());
        Self {
            term,
            prev_index,
            end: (prev_index.saturating_add(entries.len() as u64), end_term),
            commit,
            matches_log: prev_index < log.base_index() || log.term(prev_index) == Some(prev_term),
            conflicts: overlap.any(|(entry, index)| log.term(index).is_some_and(|term| term != entry.term)),
        }
    }
}

fn is_current_conflict<S: StateMachine>(role: &Role<S>, from: NodeId, response: &AppendResponse) -> bool {
    let (Role::Leader(leader), AppendResult::Conflict { prev_index, .. }) = (role, response.result) else {
        return false;
    };
    leader.peers.get(&from).is_some_and(|progress| progress.is_current_conflict(prev_index))
}
