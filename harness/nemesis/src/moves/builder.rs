//! Collects the faults for a sequence of [moves](super::Move), and samples their nodes and durations.

use ordalia_node::NodeId;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::Cluster;
use super::cluster::without;
use crate::{CutMode, Fault, Link, Partition, PartitionShape, TimedFault};

/// A lower limit on the maximum fault duration, in milliseconds. Even if the election timeout is short, some faults
/// must last long enough for sessions and leases to expire.
pub const MIN_LONGEST_MS: u64 = 6_000;

/// A time interval within the load phase.
#[derive(Clone, Copy, Debug)]
pub struct Span {
    /// The start, in milliseconds since the start of the load.
    pub start_ms: u64,
    /// The duration, in milliseconds.
    pub length_ms: u64,
}

impl Span {
    /// Creates a span between two times, or a 1 ms span if they are equal.
    pub fn between(start_ms: u64, end_ms: u64) -> Self {
        Self { start_ms, length_ms: end_ms.saturating_sub(start_ms).max(1) }
    }

    /// Returns the end time, in milliseconds since the start of the load.
    pub fn end_ms(self) -> u64 {
        self.start_ms + self.length_ms
    }

    /// Schedules a fault for this span.
    pub fn with(self, fault: impl Into<Fault>) -> TimedFault {
        TimedFault::new(self.start_ms, self.length_ms.max(1), fault)
    }
}

/// Accumulates the faults for one *burst*: a sequence of consecutive *steps*, in each of which one or more moves run.
pub struct MoveBuilder<'a> {
    pub cluster: &'a Cluster,
    pub rng: ChaCha8Rng,
    /// If set, every move uses this node as its [actor](Self::actor).
    fixed_actor: Option<NodeId>,
    /// A node that is often chosen as the actor, so that several moves hit the same node.
    focus: NodeId,
    /// The node that is expected to be the leader at this point in the burst, or `None` if it is unknown.
    pub leader: Option<NodeId>,
    /// The only node that can be elected during the current step, if one of the step's moves ensures that.
    pub(super) favourite: Option<NodeId>,
    /// Whether this burst's partitions hold messages or reset connections.
    mode: CutMode,
    faults: Vec<TimedFault>,
}

impl<'a> MoveBuilder<'a> {
    pub fn new(seed: u64, cluster: &'a Cluster, leader: Option<NodeId>) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mode = if rng.random() { CutMode::Drop } else { CutMode::Reject };
        let focus = cluster.nodes[rng.random_range(0..cluster.nodes.len())];
        Self { cluster, rng, fixed_actor: None, focus, leader, favourite: None, mode, faults: Vec::new() }
    }

    /// Makes this node the actor for all subsequent moves.
    pub fn fix_actor(&mut self, node: NodeId) {
        self.fixed_actor = Some(node);
    }

    /// Finishes a step that lasted `step_ms`, and updates the probable leader.
    pub fn end_step(&mut self, step_ms: u64) {
        let favourite = self.favourite.take();
        if step_ms <= self.cluster.election_ms * 2 {
            return;
        }
        // The step was long enough for an election, so the leader is unknown unless a move forced the outcome.
        self.leader = favourite;
    }

    /// Returns the faults from all moves, including any that the cluster does not tolerate.
    pub fn into_faults(self) -> Vec<TimedFault> {
        self.faults
    }

    /// Samples a log-uniform number between two bounds. The result is at least 1.
    pub fn log_between(&mut self, min: u64, max: u64) -> u64 {
        let min = min.max(1) as f64;
        let max = min.max(max as f64);
        (min * (max / min).powf(self.rng.random())) as u64
    }

    /// Samples a step duration: shorter than an election, long enough for one, or longer than most timeouts.
    pub fn length_ms(&mut self) -> u64 {
        let election_ms = self.cluster.election_ms;
        // Use more long steps if there are non-voting nodes: they usually hold sessions, which are slow to expire.
        let long_share = if self.cluster.non_voters().is_empty() { 0.04 } else { 0.2 };
        let sampled: f64 = self.rng.random();
        if sampled < 0.25 {
            self.log_between(election_ms / 10, election_ms * 3 / 2)
        } else if sampled < 1.0 - long_share {
            self.log_between(election_ms * 3 / 2, election_ms * 5)
        } else {
            self.log_between(election_ms * 5, MIN_LONGEST_MS.max(election_ms * 10))
        }
    }

    /// Samples one of these nodes. Returns `None` if the list is empty.
    pub(super) fn one_of(&mut self, nodes: &[NodeId]) -> Option<NodeId> {
        (!nodes.is_empty()).then(|| nodes[self.rng.random_range(0..nodes.len())])
    }

    /// Samples the *actor*, the node that a move centres on: the focus node, the leader or a random node.
    pub(super) fn actor(&mut self) -> NodeId {
        if let Some(node) = self.fixed_actor {
            return node;
        }
        let nodes = &self.cluster.nodes;
        let any = nodes[self.rng.random_range(0..nodes.len())];
        match self.rng.random_range(0..4) {
            0 => self.focus,
            1 => self.leader.unwrap_or(any),
            _ => any,
        }
    }

    /// Samples an actor from among the voters. Returns `None` if there are no voters.
    pub(super) fn voter(&mut self) -> Option<NodeId> {
        let actor = self.actor();
        let voters = &self.cluster.voters;
        if voters.contains(&actor) { Some(actor) } else { self.one_of(voters) }
    }

    /// Randomly decides whether a move targets whichever node is the leader at run time, instead of the actor. Always
    /// false if the leader is already known, because the actor can then be the leader itself.
    pub(super) fn targets_leader_role(&mut self) -> bool {
        let is_unknown =
            self.leader.is_none() && self.fixed_actor.is_none() && !self.cluster.voters.is_empty();
        is_unknown && self.rng.random_bool(0.35)
    }

    /// Samples a trigger that fires at a protocol event, such as an election or a restart.
    pub(super) fn step_trigger(&mut self) -> &'a str {
        let mut names = vec![TimedFault::NEW_LEADER];
        names.extend(
            self.cluster.triggers.iter().map(String::as_str).filter(|name| *name != TimedFault::MESSAGE),
        );
        names[self.rng.random_range(0..names.len())]
    }

    /// Returns the voters in random order, starting with the leader if it is known.
    pub(super) fn voters_from_leader(&mut self) -> Vec<NodeId> {
        let mut voters = self.cluster.voters.clone();
        voters.shuffle(&mut self.rng);
        voters.sort_by_key(|voter| Some(*voter) != self.leader);
        voters
    }

    /// Returns all nodes except `node`.
    pub(super) fn others(&self, node: NodeId) -> Vec<NodeId> {
        without(&self.cluster.nodes, &[node])
    }

    pub(super) fn add(&mut self, timed: TimedFault) {
        self.faults.push(timed);
    }

    /// Creates a partition with this burst's cut mode.
    pub(super) fn partition(&self, shape: PartitionShape, links: Vec<Link>) -> Partition {
        Partition { shape, links, mode: self.mode, hub: None }
    }

    /// Adds a partition, unless `links` is empty.
    pub(super) fn cut(&mut self, span: Span, shape: PartitionShape, links: Vec<Link>) {
        if !links.is_empty() {
            self.add(span.with(self.partition(shape, links)));
        }
    }
}
