//! Server roles and their volatile state.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use ordalia_node::{NodeId, Time};

use crate::StateMachine;
use crate::by_peer::ByPeer;
use crate::message::SessionId;
use crate::progress::Progress;

/// A node's role: one of the server states in Figure 4, or pre-candidate.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "a node has only one, and the leader's is used most")]
pub(crate) enum Role<S: StateMachine> {
    /// Replicates a leader's log.
    Follower,
    /// Checks whether it would win an election. Contains the nodes that have granted a pre-vote.
    PreCandidate(BTreeSet<NodeId>),
    /// Campaigns for leadership. Contains the nodes that have voted for it.
    Candidate(BTreeSet<NodeId>),
    /// Handles client requests and replicates its log.
    Leader(Leader<S>),
}

impl<S: StateMachine> Role<S> {
    pub fn name(&self) -> &'static str {
        match self {
            Role::Follower => "follower",
            Role::PreCandidate(_) => "pre-candidate",
            Role::Candidate(_) => "candidate",
            Role::Leader(_) => "leader",
        }
    }
}

/// The volatile state of a leader, which it discards when it steps down.
#[derive(Debug)]
pub(crate) struct Leader<S: StateMachine> {
    /// All other nodes, including non-members.
    pub peers: ByPeer<Progress>,
    /// The index of this term's no-op. Until the no-op is committed, the leader does not know which entries are
    /// committed.
    pub noop_index: u64,
    /// The most recently sent heartbeat round.
    pub round: u64,
    /// The rounds that a majority has not confirmed yet, and when they were sent.
    pub rounds: VecDeque<(u64, Time)>,
    /// The last round that a majority acknowledged, and when it was sent.
    pub confirmed: Option<(u64, Time)>,
    /// Reads waiting for a heartbeat round to be confirmed.
    pub reads: VecDeque<PendingRead<S::Query>>,
    /// Forwarded commands that have been appended but not yet applied, identified by session and sequence number.
    pub forwarded: BTreeSet<(SessionId, u64)>,
    pub transfer: Option<Transfer>,
    /// Whether lease reads are disabled for the rest of the term. This is set once TimeoutNow has been sent,
    /// because that message may arrive at any time and starts an election that bypasses leader stickiness.
    pub lease_revoked: bool,
    pub change: Option<Change>,
}

impl<S: StateMachine> Leader<S> {
    pub fn new(peers: &[NodeId], next_index: u64, max_in_flight: usize, now: Time) -> Self {
        Self {
            peers: ByPeer::new(peers, || Progress::new(next_index, max_in_flight, now)),
            noop_index: next_index,
            round: 0,
            rounds: VecDeque::new(),
            confirmed: None,
            reads: VecDeque::new(),
            forwarded: BTreeSet::new(),
            transfer: None,
            lease_revoked: false,
            change: None,
        }
    }
}

/// The node and request to respond to.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Requester {
    pub node: NodeId,
    pub session: SessionId,
    pub seq: u64,
}

/// A read queued on the leader.
#[derive(Clone, Debug)]
pub(crate) struct PendingRead<Q> {
    pub requester: Requester,
    pub query: Q,
    /// The round that must be confirmed first: the next one sent after the read arrived, or 0 for a lease read.
    pub round: u64,
    /// The read's position in arrival order.
    pub number: u64,
}

/// Counters for the invariants: how many reads this node has received as leader, and the highest read number
/// that it has served.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ReadCounts {
    pub arrived: u64,
    pub served: u64,
}

/// A leadership transfer in progress.
#[derive(Debug)]
pub(crate) struct Transfer {
    pub to: NodeId,
    pub deadline: Time,
    /// Whether TimeoutNow was sent.
    pub is_sent: bool,
}

/// A membership change in progress.
#[derive(Debug)]
pub(crate) struct Change {
    pub number: u64,
    pub members: BTreeSet<NodeId>,
    /// The requests waiting for this change, keyed by node and sequence number.
    pub requesters: BTreeMap<(NodeId, u64), Requester>,
}
