//! The roles of a node, and the state of each.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use ordalia_node::{NodeId, Time};

use crate::StateMachine;
use crate::message::SessionId;
use crate::progress::Progress;

/// The role of a node.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "a node has only one, and the leader's is used most")]
pub(crate) enum Role<S: StateMachine> {
    /// Replicates a leader's log.
    Follower,
    /// Asks whether it would win an election. Holds the nodes that granted the pre-vote.
    PreCandidate(BTreeSet<NodeId>),
    /// Runs for leader. Holds the nodes that voted for it.
    Candidate(BTreeSet<NodeId>),
    /// The leader.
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
    pub peers: BTreeMap<NodeId, Progress>,
    /// The index of the no-op, the first entry of the term. Until it is committed, the leader does not know which
    /// entries are committed.
    pub noop_index: u64,
    /// The last round of heartbeats sent.
    pub round: u64,
    /// The rounds that a majority has not confirmed yet, and when they were sent.
    pub rounds: VecDeque<(u64, Time)>,
    /// The last round that a majority acknowledged, and when it was sent.
    pub confirmed: Option<(u64, Time)>,
    /// Reads that wait for a round.
    pub reads: VecDeque<Waiting<S::Query>>,
    /// The forwarded commands that it has appended and not applied yet, by their sessions and numbers.
    pub forwarded: BTreeSet<(SessionId, u64)>,
    pub transfer: Option<Transfer>,
    /// Set for the rest of the term once a TimeoutNow was sent: it may arrive at any time, and the election that it
    /// starts ignores leader stickiness.
    pub lease_void: bool,
    pub change: Option<Change>,
}

impl<S: StateMachine> Leader<S> {
    pub fn new(peers: &[NodeId], next_index: u64, max_in_flight: usize, now: Time) -> Self {
        let progress = |peer: &NodeId| (*peer, Progress::new(next_index, max_in_flight, now));
        Self {
            peers: peers.iter().map(progress).collect(),
            noop_index: next_index,
            round: 0,
            rounds: VecDeque::new(),
            confirmed: None,
            reads: VecDeque::new(),
            forwarded: BTreeSet::new(),
            transfer: None,
            lease_void: false,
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

/// A read that waits for a round.
#[derive(Clone, Debug)]
pub(crate) struct Waiting<Q> {
    pub requester: Requester,
    pub query: Q,
    /// The first round that is sent after the read arrived.
    pub round: u64,
    /// The number of the read, in order of arrival.
    pub number: u64,
}

/// Counters for the invariants: how many reads this node has received as leader, and the highest read number
/// that it has served.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ReadCounts {
    pub arrived: u64,
    pub served: u64,
}

/// A transfer that has started.
#[derive(Debug)]
pub(crate) struct Transfer {
    pub to: NodeId,
    pub deadline: Time,
    /// Whether TimeoutNow was sent.
    pub is_sent: bool,
}

/// A change that the leader works on.
#[derive(Debug)]
pub(crate) struct Change {
    pub number: u64,
    pub members: BTreeSet<NodeId>,
    /// The requests that wait for this change, by node and request number.
    pub requesters: BTreeMap<(NodeId, u64), Requester>,
}
