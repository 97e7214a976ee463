//! Raft's invariants, with one property or group of properties per file. They cover Figure 3, its
//! corollaries, and the assumptions that leaders and clients rely on.
//!
//! The simulator checks them after every node step. Most steps leave the node's [`NodeSummary`] unchanged and are
//! skipped. For the other steps, each check looks only at what has changed, and compares it with what has been
//! observed on all nodes so far. Only durable state is considered, because an entry that a crashed leader had not
//! persisted was never acknowledged.

mod catch_up;
mod committed;
mod committed_on_quorum;
mod configurations;
mod election_safety;
mod exactly_once;
mod immutable;
mod leader_completeness;
mod log_matching;
mod match_index;
mod monotonic;
mod read_index;
mod replica_consistency;
mod state_machine_safety;
mod step;

use committed::CommittedEntries;
use configurations::Configurations;
use election_safety::Leaders;
use log_matching::Entries;
use ordalia_node::{GlobalClusterState, Invariant, InvariantInfo, InvariantViolation, NodeId};
use read_index::ReadTracker;
use replica_consistency::Replicas;
use step::{NodeSummary, Step};

use crate::{Raft, StateMachine};

const INFOS: &[InvariantInfo] = &[
    election_safety::INFO,
    immutable::LEADER,
    log_matching::INFO,
    leader_completeness::INFO,
    state_machine_safety::INFO,
    committed_on_quorum::COMMITTED,
    committed_on_quorum::ACKNOWLEDGED,
    immutable::COMMITTED,
    monotonic::TERM,
    monotonic::VOTE,
    monotonic::COMMIT,
    monotonic::APPLIED,
    monotonic::ORDER,
    match_index::INFO,
    read_index::INFO,
    exactly_once::INFO,
    replica_consistency::INFO,
    configurations::LATEST,
    configurations::ONE_CHANGE,
];

/// Returns the invariants for a node that embeds a Raft server. `raft` extracts the server from the node.
pub fn invariants<N: 'static, S: StateMachine>(
    raft: impl Fn(&N) -> Option<&Raft<S>> + Copy + 'static,
) -> Vec<Invariant<N>> {
    let mut history = History::default();
    let check = move |cluster: &dyn GlobalClusterState<N>, changed: NodeId| {
        let lookup = move |id| cluster.node(id).and_then(raft);
        lookup(changed).map_or(Ok(()), |node| history.check(changed, node, &lookup))
    };
    vec![
        Invariant::together(INFOS, check),
        catch_up::invariant(raft),
        Invariant::asserted(crate::rules::INFOS),
    ]
}

/// Everything observed on the nodes so far.
#[derive(Debug, Default)]
struct History {
    nodes: Vec<NodeSummary>,
    reads: Vec<ReadTracker>,
    members: usize,
    leaders: Leaders,
    entries: Entries,
    committed: CommittedEntries,
    replicas: Replicas,
    configurations: Configurations,
}

impl History {
    /// Checks a node after it has taken a step. `lookup` returns a node if its state is currently observable.
    fn check<'a, S: StateMachine>(
        &mut self,
        id: NodeId,
        raft: &Raft<S>,
        lookup: &dyn Fn(NodeId) -> Option<&'a Raft<S>>,
    ) -> Result<(), InvariantViolation> {
        let position = id.index();
        if position >= self.nodes.len() {
            self.nodes.resize(position + 1, NodeSummary::default());
            self.reads.resize(position + 1, ReadTracker::default());
        }
        let committed_before = self.reads[position].update_committed(self.committed.last());
        let now = NodeSummary::new(raft);
        if now == self.nodes[position] {
            return Ok(());
        }
        let before = std::mem::replace(&mut self.nodes[position], now);
        self.members = self.members.max(raft.peers.len() + 1);
        self.configurations.add_new(raft, &before, &now);
        let nodes = &self.nodes;
        let configurations = &self.configurations;
        let step = Step { id, raft, before, now, nodes, members: self.members, configurations };
        monotonic::check(&step)?;
        immutable::check(&step, &self.committed)?;
        election_safety::check(&step, &mut self.leaders)?;
        log_matching::check(&step, &mut self.entries)?;
        match_index::check(&step)?;
        committed_on_quorum::check(&step, &self.committed, &self.entries)?;
        state_machine_safety::check(&step, &mut self.committed)?;
        configurations::check(&step, &self.committed)?;
        leader_completeness::check(&step, &self.committed, &self.leaders, lookup)?;
        read_index::check(&step, &mut self.reads[position], committed_before)?;
        exactly_once::check(&step)?;
        replica_consistency::check(&step, &mut self.replicas, lookup)
    }
}
