//! A node's step, as observed by the invariants.

use ordalia_node::NodeId;

use super::committed::CommittedEntries;
use super::configurations::Configurations;
use crate::role::Role;
use crate::{Configuration, Log, Raft, StateMachine};

/// A summary of a node's state. It contains only scalars, so irrelevant steps can be skipped with a cheap
/// comparison. A node is checked only when its state is durable, so its disk holds at least what its summary shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct NodeSummary {
    /// Changes each time the node starts.
    pub incarnation: u64,
    pub term: u64,
    pub vote: Option<NodeId>,
    pub is_leader: bool,
    /// The last compacted index.
    pub base: u64,
    pub snapshot: u64,
    pub applied: u64,
    pub commit: u64,
    pub last: u64,
    pub last_term: u64,
    /// The sum of the leader's match indices, used to detect a change in any of them.
    pub matched: u64,
    /// The sequence number of the last command that this node acknowledged to one of its clients.
    pub acknowledged: u64,
    /// The number of reads that the node has received as leader.
    pub reads_arrived: u64,
    /// The highest read number that the node has served. Reads are numbered in arrival order.
    pub read_served: u64,
}

impl NodeSummary {
    pub fn new<S: StateMachine>(raft: &Raft<S>) -> Self {
        let matched = match &raft.role {
            Role::Leader(leader) => leader.peers.values().map(|peer| peer.match_index).sum::<u64>(),
            _ => 0,
        };
        Self {
            incarnation: raft.gateway.session().incarnation,
            term: raft.term,
            vote: raft.voted_for,
            is_leader: raft.is_leader(),
            base: raft.log.base_index(),
            snapshot: raft.snapshot.index,
            applied: raft.applied_index,
            commit: raft.commit_index,
            last: raft.log.last_index(),
            last_term: raft.log.last_term(),
            matched,
            acknowledged: raft.gateway.acknowledged(),
            reads_arrived: raft.read_counts.arrived,
            read_served: raft.read_counts.served,
        }
    }

    /// Returns an index, no lower than the base, up to which the log is unchanged since an earlier check.
    pub fn unchanged_since<C>(&self, before: &Self, log: &Log<C>) -> u64 {
        match log.term(before.last) {
            // A restart reloads the whole log from disk.
            _ if before.incarnation != self.incarnation => self.base,
            Some(term) if term == before.last_term => before.last,
            // The log was truncated or compacted. Fall back to the previous commit index, because committed entries
            // are never replaced.
            _ => before.commit.max(self.base),
        }
    }

    /// Returns whether the node's disk holds the entry with this index and term, assuming that the entry is or will
    /// be committed. A log that reaches `index` and ends in a later term also counts, because the leader of that
    /// term must have had the entry (Leader Completeness).
    pub fn holds(&self, index: u64, term: u64) -> bool {
        self.last >= index && self.last_term >= term
    }
}

/// A node's state before and after a step.
pub(super) struct Step<'a, S: StateMachine> {
    pub id: NodeId,
    pub raft: &'a Raft<S>,
    pub before: NodeSummary,
    pub now: NodeSummary,
    /// The latest summary of every node.
    pub nodes: &'a [NodeSummary],
    /// The actual cluster size, regardless of what any node believes.
    pub members: usize,
    pub configurations: &'a Configurations,
}

impl<S: StateMachine> Step<'_, S> {
    /// Returns whether the node crashed or started since its last check, in which case only its durable state
    /// carries over.
    pub fn restarted(&self) -> bool {
        self.before.incarnation != self.now.incarnation
    }

    /// Returns whether the node became leader in this step.
    pub fn is_elected(&self) -> bool {
        let was_leader = self.before.is_leader && self.before.term == self.now.term && !self.restarted();
        self.now.is_leader && !was_leader
    }

    /// Returns whether the step changed the node's log.
    pub fn log_changed(&self) -> bool {
        self.restarted() || (self.before.last, self.before.last_term) != (self.now.last, self.now.last_term)
    }

    /// Returns the nodes whose disks hold an entry.
    pub fn holders(&self, index: u64, term: u64) -> impl Iterator<Item = NodeId> {
        let holders = (1..).zip(self.nodes).filter(move |(_, node)| node.holds(index, term));
        holders.map(|(number, _)| NodeId::new(number))
    }

    /// Returns whether an entry is durable on a majority of a configuration's members.
    pub fn is_on_majority_of(&self, configuration: &Configuration, index: u64, term: u64) -> bool {
        let voters = &configuration.voters;
        self.holders(index, term).filter(|node| voters.contains(node)).count() > voters.len() / 2
    }

    /// Returns whether an entry not yet known to be committed is durable on a majority of any configuration under
    /// which it could have been committed. This node's own configuration is not enough, because a follower that
    /// learns of the commit may be several configurations behind the leader.
    pub fn is_on_quorum(&self, index: u64, term: u64, committed: &CommittedEntries) -> bool {
        // Also try the last configuration that this node appended. Between two checks, a leader may append a
        // configuration, commit under it, and then compact or lose that entry, so that no check ever observes it.
        let later = self.raft.appended.as_ref().filter(|configuration| configuration.index > index);
        let own = self.raft.log.configuration_at(index).into_iter().chain(later).map(Some);
        self.configurations.current(committed).chain(own).any(|configuration| match configuration {
            Some(configuration) => self.is_on_majority_of(configuration, index, term),
            None => self.holders(index, term).count() > self.members / 2,
        })
    }
}
