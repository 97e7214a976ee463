//! A node's step, as observed by the rules.

use ordalia_node::{Effect, NodeId, Time};

use super::cause::Cause;
use crate::message::{AppendResult, Message};
use crate::role::Role;
use crate::{Configuration, Raft, StateMachine, Timer};

ordalia_node::named! {
    /// A role without its state.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(super) enum RoleKind {
        Follower = "a follower",
        PreCandidate = "a pre-candidate",
        Candidate = "a candidate",
        Leader = "the leader",
    }
}

/// The node state that the rules compare before and after a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct State {
    pub term: u64,
    pub vote: Option<NodeId>,
    pub role: RoleKind,
    pub leader: Option<NodeId>,
    pub is_transferring: bool,
    pub election_deadline: Time,
    /// The last compacted index.
    pub base: u64,
    pub snapshot: u64,
    pub commit: u64,
    pub last: u64,
    pub last_term: u64,
    /// The index of the latest configuration, or 0.
    pub configuration: u64,
    /// Whether the latest configuration is committed and excludes this node.
    pub is_removed: bool,
    /// The number of reads that the node received as leader.
    pub reads: u64,
}

impl State {
    #[inline(always)]
    pub fn new<S: StateMachine>(raft: &Raft<S>) -> Self {
        let latest = raft.log.configuration();
        Self {
            term: raft.term,
            vote: raft.voted_for,
            role: match raft.role {
                Role::Follower => RoleKind::Follower,
                Role::PreCandidate(_) => RoleKind::PreCandidate,
                Role::Candidate(_) => RoleKind::Candidate,
                Role::Leader(_) => RoleKind::Leader,
            },
            leader: raft.leader,
            is_transferring: matches!(&raft.role, Role::Leader(leader) if leader.transfer.is_some()),
            election_deadline: raft.election_deadline,
            base: raft.log.base_index(),
            snapshot: raft.snapshot.index,
            commit: raft.commit_index,
            last: raft.log.last_index(),
            last_term: raft.log.last_term(),
            configuration: raft.log.configuration_index(),
            is_removed: latest
                .is_some_and(|latest| latest.index <= raft.commit_index && !latest.voters.contains(&raft.id)),
            reads: raft.read_counts.arrived,
        }
    }
}

/// A step's cause and effects, with the node's state before and after it.
pub(super) struct Step<'a, S: StateMachine> {
    /// The node after the step.
    pub raft: &'a Raft<S>,
    pub now: Time,
    /// The message's sender, or the node itself if the cause is not a message.
    pub from: NodeId,
    pub cause: Cause,
    pub before: State,
    pub after: State,
    pub effects: &'a [Effect<Raft<S>>],
}

impl<S: StateMachine> Step<'_, S> {
    /// Returns whether the node and these peers form a majority of its latest configuration.
    pub fn is_majority_with(&self, peers: impl IntoIterator<Item = NodeId>) -> bool {
        match self.raft.log.configuration() {
            Some(Configuration { voters, .. }) => {
                let nodes = peers.into_iter().chain([self.raft.id]);
                2 * nodes.filter(|node| voters.contains(node)).count() > voters.len()
            }
            None => 2 * (peers.into_iter().count() + 1) > self.raft.peers.len() + 1,
        }
    }

    /// Returns whether the step handled a client request or a current-term response without changing the
    /// state. Such steps are common, and most rules can skip them.
    pub fn is_routine(&self) -> bool {
        let is_from_client = matches!(self.cause, Cause::Client | Cause::Timer(Timer::Gateway));
        (is_from_client || self.cause.follower_term() == Some(self.before.term)) && self.before == self.after
    }

    /// Returns whether the step handled a leader's request whose term is not stale.
    pub fn is_from_leader(&self) -> bool {
        self.cause.leader_term().is_some_and(|term| term >= self.before.term)
    }

    /// Returns the messages that the node sent, each with its recipient.
    pub fn sent(&self) -> impl Iterator<Item = (NodeId, &Message<S>)> {
        self.effects.iter().filter_map(|effect| match effect {
            Effect::Send { to, message } => Some((*to, message)),
            _ => None,
        })
    }

    /// Returns the messages sent back to the node that caused the step.
    pub fn responses(&self) -> impl Iterator<Item = &Message<S>> {
        self.sent().filter(|(to, _)| *to == self.from).map(|(_, message)| message)
    }

    /// Returns the result of the AppendResponse that the node sent back in this step, provided that the response
    /// carries the node's current term.
    pub fn append_result(&self) -> Option<AppendResult> {
        self.responses().find_map(|message| match message {
            Message::AppendResponse(response) if response.term == self.after.term => Some(response.result),
            _ => None,
        })
    }

    pub fn sets_timer(&self, name: Timer) -> bool {
        self.effects.iter().any(|effect| matches!(effect, Effect::SetTimer { timer, .. } if *timer == name))
    }
}

/// Formats an optional node for a violation message.
pub(super) fn name(node: Option<NodeId>) -> String {
    node.map_or("nobody".to_owned(), |node| node.to_string())
}
