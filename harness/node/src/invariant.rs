//! Invariants over the state of all nodes in a cluster.

use std::fmt;
use std::time::Duration;

use crate::NodeId;

/// The description of an invariant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InvariantInfo {
    /// The invariant's name in the literature, formatted like a checker name: `election-safety`.
    pub name: &'static str,
    /// The paper and its section: `Raft §5.2`.
    pub source: &'static str,
    /// What always holds, in one line.
    pub about: &'static str,
    /// What breaks if the invariant does not hold, in one line.
    pub otherwise: &'static str,
}

/// A violated invariant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvariantViolation {
    /// The invariant that does not hold.
    pub invariant: InvariantInfo,
    /// A sentence that states the two contradictory facts.
    pub facts: String,
}

impl fmt::Display for InvariantViolation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; expected that {}", self.facts, self.invariant.rule())
    }
}

impl InvariantInfo {
    /// Describes the invariant in one sentence: what always holds, its source, and what breaks otherwise.
    pub fn rule(&self) -> String {
        let Self { source, about, otherwise, .. } = self;
        format!("{about} ({source}); otherwise, {otherwise}")
    }

    /// Fails with a violation of this invariant. `facts` is a sentence with the two facts that contradict each other.
    ///
    /// # Errors
    /// Always returns an error, so that a check can end with this call.
    pub fn violated<T>(self, facts: impl Into<String>) -> Result<T, InvariantViolation> {
        Err(InvariantViolation { invariant: self, facts: facts.into() })
    }
}

/// The state of all nodes in a cluster at one instant.
///
/// Only durable state is visible. A running node is hidden while it writes to disk, because its in-memory
/// state is ahead of the disk. A crashed node appears with the state that it would recover.
pub trait GlobalClusterState<N: ?Sized> {
    /// Returns the number of nodes, including hidden ones.
    fn size(&self) -> u16;

    /// Returns a node's state, or `None` if the node is writing, has never started, or has a damaged disk.
    fn node(&self, id: NodeId) -> Option<&N>;

    /// Returns true if the node's process is running or paused.
    fn is_up(&self, id: NodeId) -> bool;

    /// Returns the global time since the start of the simulation, which nodes cannot observe.
    fn now(&self) -> Duration;
}

impl<N> dyn GlobalClusterState<N> + '_ {
    /// Iterates over the visible nodes in order.
    pub fn nodes(&self) -> impl Iterator<Item = (NodeId, &N)> {
        NodeId::all(self.size()).into_iter().filter_map(|id| Some((id, self.node(id)?)))
    }
}

/// The nodes inside a cluster of processes.
struct Nodes<'a, P: ?Sized, F> {
    processes: &'a dyn GlobalClusterState<P>,
    node_of: F,
}

impl<N, P: ?Sized, F: Fn(&P) -> Option<&N>> GlobalClusterState<N> for Nodes<'_, P, F> {
    fn size(&self) -> u16 {
        self.processes.size()
    }

    fn node(&self, id: NodeId) -> Option<&N> {
        (self.node_of)(self.processes.node(id)?)
    }

    fn is_up(&self, id: NodeId) -> bool {
        self.processes.is_up(id)
    }

    fn now(&self) -> Duration {
        self.processes.now()
    }
}

/// Checks a cluster after a step that changed one node.
type StepCheck<N> = dyn FnMut(&dyn GlobalClusterState<N>, NodeId) -> Result<(), InvariantViolation>;

/// Checks a cluster whose faults are healed.
type EndCheck<N> = dyn FnMut(&dyn GlobalClusterState<N>) -> Result<(), InvariantViolation>;

/// When a predicate is checked.
enum Check<N: ?Sized> {
    Always(Box<StepCheck<N>>),
    Eventually(Box<EndCheck<N>>),
    Asserted,
}

/// A predicate over all nodes of a cluster, or several that are checked together. It may keep state between checks: an
/// entry that was once committed must stay committed.
///
/// ```
/// use std::collections::BTreeMap;
/// use ordalia_node::{GlobalClusterState, Invariant, InvariantInfo};
///
/// struct Candidate { term: u64, leads: bool }
///
/// fn election_safety() -> Invariant<Candidate> {
///     let info = InvariantInfo {
///         name: "election-safety",
///         source: "Raft §5.2",
///         about: "at most one leader is elected in a term",
///         otherwise: "two leaders write different entries at one index of the log",
///     };
///     let mut leaders = BTreeMap::new();
///     Invariant::new(info, move |cluster: &dyn GlobalClusterState<Candidate>, changed| {
///         let Some(node) = cluster.node(changed).filter(|node| node.leads) else { return Ok(()) };
///         let leader = *leaders.entry(node.term).or_insert(changed);
///         if leader == changed { return Ok(()) }
///         Err(format!("{leader} and {changed} were both elected in term {}", node.term))
///     })
/// }
/// # election_safety();
/// ```
pub struct Invariant<N: ?Sized> {
    /// Descriptions of the properties that this invariant checks.
    pub infos: Vec<InvariantInfo>,
    check: Check<N>,
}

impl<N> Invariant<N> {
    /// Creates an invariant that is checked after every step. `check` receives the node that changed, and
    /// should examine only what may have changed. Its error should state the two contradictory facts.
    pub fn new<E: fmt::Display>(
        info: InvariantInfo,
        mut check: impl FnMut(&dyn GlobalClusterState<N>, NodeId) -> Result<(), E> + 'static,
    ) -> Self {
        Self::together(&[info], move |cluster: &dyn GlobalClusterState<N>, changed: NodeId| {
            check(cluster, changed).or_else(|facts| info.violated(facts.to_string()))
        })
    }

    /// Creates several invariants that share one check, so that changes only need to be detected once.
    pub fn together(
        infos: &[InvariantInfo],
        check: impl FnMut(&dyn GlobalClusterState<N>, NodeId) -> Result<(), InvariantViolation> + 'static,
    ) -> Self {
        Self { infos: infos.to_vec(), check: Check::Always(Box::new(check)) }
    }

    /// Creates a condition that the cluster must eventually satisfy once all faults are healed. After the
    /// final phase, the check is retried until it passes or the liveness limit expires. Nodes are visible to
    /// it even while they write.
    pub fn eventually<E: fmt::Display>(
        info: InvariantInfo,
        mut check: impl FnMut(&dyn GlobalClusterState<N>) -> Result<(), E> + 'static,
    ) -> Self {
        let check = move |cluster: &dyn GlobalClusterState<N>| {
            check(cluster).or_else(|facts| info.violated(facts.to_string()))
        };
        Self { infos: vec![info], check: Check::Eventually(Box::new(check)) }
    }

    /// Declares invariants that each node checks locally and reports with
    /// [`Env::violated`](crate::Env::violated).
    pub fn asserted(infos: &[InvariantInfo]) -> Self {
        Self { infos: infos.to_vec(), check: Check::Asserted }
    }

    /// The same invariant over a cluster of processes. `node_of` finds the node in a process.
    pub(crate) fn over<P: ?Sized + 'static>(
        self,
        node_of: impl Fn(&P) -> Option<&N> + Copy + 'static,
    ) -> Invariant<P>
    where
        N: 'static,
    {
        let check = match self.check {
            Check::Always(mut check) => {
                Check::Always(Box::new(move |processes: &dyn GlobalClusterState<P>, changed| {
                    check(&Nodes { processes, node_of }, changed)
                }))
            }
            Check::Eventually(mut check) => {
                Check::Eventually(Box::new(move |processes: &dyn GlobalClusterState<P>| {
                    check(&Nodes { processes, node_of })
                }))
            }
            Check::Asserted => Check::Asserted,
        };
        Invariant { infos: self.infos, check }
    }
}

impl<N: ?Sized> Invariant<N> {
    /// Checks the cluster after a node changed.
    ///
    /// # Errors
    /// Fails if the state of the cluster violates an invariant.
    pub fn check(
        &mut self,
        cluster: &dyn GlobalClusterState<N>,
        changed: NodeId,
    ) -> Result<(), InvariantViolation> {
        match &mut self.check {
            Check::Always(check) => check(cluster, changed),
            Check::Eventually(_) | Check::Asserted => Ok(()),
        }
    }

    /// Returns true if the invariant is checked only at the end of a run.
    pub fn is_eventual(&self) -> bool {
        matches!(self.check, Check::Eventually(_))
    }

    /// Checks the cluster at the end of a run.
    ///
    /// # Errors
    /// Fails if the cluster has not yet reached a state that it must reach [eventually](Self::eventually).
    pub fn check_end(&mut self, cluster: &dyn GlobalClusterState<N>) -> Result<(), InvariantViolation> {
        match &mut self.check {
            Check::Eventually(check) => check(cluster),
            Check::Always(_) | Check::Asserted => Ok(()),
        }
    }
}

impl<N: ?Sized> fmt::Debug for Invariant<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.infos.fmt(f)
    }
}
