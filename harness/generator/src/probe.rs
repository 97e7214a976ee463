//! The probe is the last step of a run. It checks that every node serves every kind of operation again.
//!
//! The final phase cannot show this, because it mostly reads, and some workloads have nothing to read. The
//! probe therefore resumes the load briefly, sending each operation to a node that has not yet served every
//! kind. A healthy cluster needs only a few operations per node, regardless of the load's rate.
//!
//! These operations are counted but not recorded in the history: checkers rely on the final reads being the
//! last operations, and a new write could hide a lost one.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::verdict::{
    LivenessProbeOutcomes, LivenessProbeResults, NodeLivenessResults, probe_kind,
};
use ordalia_history::{Event, EventType, OpError};
use ordalia_node::{ErrorCode, NodeGroup, NodeId};

use crate::{Context, Generator, NextOp, Op, Settle, SuspendedLoad, Thread, Workload};

/// The number of threads that take part. With many of them, operations would fail because they compete.
const THREADS: usize = 3;

/// The maximum number of nodes to probe. Only simulated clusters have more.
pub(crate) const MAX_NODES: usize = 100;

/// The maximum number of consecutive operations that a thread sends to one node. Some threads never invoke
/// every type.
const LONGEST_VISIT: u64 = 30;

/// The shortest time limit, so that a very short limit for liveness leaves time for some operations.
const MIN_LIMIT_NS: u64 = 1_000_000_000;

/// If there are too few failures to be conclusive, the probe continues for this multiple of its time limit.
const OVERTIME: u64 = 3;

/// The pause between operations is this fraction of the time without progress, up to the longest pause.
const PAUSE_DIVISOR: u64 = 50;
const LONGEST_PAUSE_NS: u64 = 100_000_000;

/// How often the clock of the load is put forward to get one operation.
const MAX_SKIPS: usize = 100;

/// How long the probe waits for a load whose pause does not end when its clock is put forward. Such a load waits for a program.
const PROGRAM_PAUSE_NS: u64 = 1_000_000;

/// The operations of one thread at one node. A thread stays while it succeeds, because a lock or a session may belong to
/// the node.
#[derive(Debug, Default)]
struct Visit {
    /// The position of the node in [`LivenessProbe::nodes`].
    node: usize,
    operations: u64,
    succeeded: BTreeSet<&'static str>,
    is_over: bool,
    /// The kind of the operation in progress.
    open: Option<&'static str>,
}

/// Resumes the load until every node has served every kind of operation, or until progress stalls for the
/// time limit. Run it with [`Interpreter::begin_probe`](crate::Interpreter::begin_probe).
pub struct LivenessProbe<'w> {
    workload: &'w dyn Workload,
    load: Box<dyn Generator + 'w>,
    /// How far the load's clock is ahead of the probe's. It is advanced to skip pauses in the load.
    ahead_ns: u64,
    /// The threads that are offered to the load, in ascending order.
    threads: Vec<Thread>,
    nodes: Vec<NodeId>,
    visits: BTreeMap<Thread, Visit>,
    /// The probe makes progress when a kind succeeds at a node for the first time.
    settle: Settle,
    /// When the last operation was invoked.
    invoked_ns: u64,
    results: LivenessProbeResults,
}

impl<'w> LivenessProbe<'w> {
    /// Creates a probe for the client-facing nodes that are able to run. It covers each kind of operation
    /// that the load invoked and that a checker [requires](ordalia_history::verdict::Checker::requires).
    /// Returns `None` if the load invoked nothing, or if the workload has no checkers.
    pub fn new(
        workload: &'w dyn Workload,
        load: SuspendedLoad<'w>,
        groups: &[NodeGroup],
        can_run: impl Fn(NodeId) -> bool,
        limit_ns: u64,
    ) -> Option<Self> {
        let SuspendedLoad { generator, time_ns, mut kinds } = load;
        let checkers = workload.checkers();
        let is_judged = !kinds.is_empty() && !checkers.is_empty();
        kinds.retain(|_, invoked| checkers.iter().any(|checker| checker.requires(invoked.f)));
        let threads: BTreeSet<Thread> = (0..THREADS).chain(kinds.values().map(|kind| kind.thread)).collect();
        let nodes: Vec<NodeId> = NodeGroup::for_clients(groups)
            .into_iter()
            .filter(|node| can_run(*node))
            .take(MAX_NODES)
            .collect();
        let unasked =
            |node: &NodeId| NodeLivenessResults { name: node.to_string(), attempts: BTreeMap::new() };
        let results = LivenessProbeResults {
            took_ns: 0,
            kinds: kinds.keys().map(|kind| (*kind).to_owned()).collect(),
            followers_refuse: groups.iter().any(|group| group.takes_clients && group.followers_refuse),
            nodes: nodes.iter().map(unasked).collect(),
        };
        (is_judged && !nodes.is_empty()).then(|| Self {
            workload,
            load: generator,
            ahead_ns: time_ns,
            threads: threads.into_iter().collect(),
            nodes,
            visits: BTreeMap::new(),
            settle: Settle::new(0, limit_ns.max(MIN_LIMIT_NS)),
            invoked_ns: 0,
            results,
        })
    }

    /// The node for the operation that was just generated for a thread.
    pub(crate) fn node_of(&self, thread: Thread) -> Option<NodeId> {
        self.visits.get(&thread).map(|visit| self.nodes[visit.node])
    }

    /// `None` if no kind is required and the load had nothing to ask, as at a rate of 0.
    pub(crate) fn into_results(self) -> Option<LivenessProbeResults> {
        Some(self.results).filter(|results| !results.kinds.is_empty() || !self.visits.is_empty())
    }

    fn unconfirmed(&self) -> impl Iterator<Item = &NodeLivenessResults> {
        self.results.nodes.iter().filter(|node| !self.results.is_confirmed(node))
    }

    /// The time at which the probe gives up, unless there is progress before.
    fn deadline_ns(&self) -> u64 {
        let has_failed = |node: &NodeLivenessResults| {
            let fails =
                |kind: &String| node.attempts.get(kind).is_some_and(LivenessProbeOutcomes::always_failed);
            node.total().always_failed() || self.results.kinds.iter().any(fails)
        };
        let factor = if self.unconfirmed().all(has_failed) { 1 } else { OVERTIME };
        self.settle.with_patience(self.settle.patience_ns().saturating_mul(factor)).deadline_ns()
    }

    /// The next operation of the load for one of these threads, without waiting for its time. If there is none, the result says
    /// when to ask again, on the clock of the probe.
    fn generate(&mut self, context: &Context<'_>, free: &[Thread]) -> NextOp {
        let mut is_paused = false;
        for _ in (0..MAX_SKIPS).take_while(|_| !free.is_empty()) {
            let time = context.time.saturating_add(self.ahead_ns);
            let next = self.load.next(&Context { time, free, threads: context.threads });
            is_paused = matches!(next, NextOp::Pending { until: Some(_) });
            match next {
                NextOp::Op { .. } | NextOp::Pending { until: None } => return next,
                NextOp::Pending { until: Some(until) } => self.ahead_ns = until.max(time) - context.time,
                NextOp::Done if context.free.len() < context.threads => break,
                NextOp::Done => (self.load, self.ahead_ns) = (self.workload.load(), 0),
            }
        }
        NextOp::Pending { until: is_paused.then_some(context.time.saturating_add(PROGRAM_PAUSE_NS)) }
    }

    /// The next unconfirmed node after this one, of those with the fewest threads.
    fn node_after(&self, last: usize) -> usize {
        let others = (last + 1..self.nodes.len()).chain(0..last);
        let visitors = |node: &usize| self.visits.values().filter(|visit| visit.node == *node).count();
        let unconfirmed = others.filter(|node| !self.results.is_confirmed(&self.results.nodes[*node]));
        unconfirmed.min_by_key(visitors).unwrap_or(last)
    }

    /// Chooses the node of an operation. A thread begins at the node that it preferred during the load.
    fn route(&mut self, op: &Op, thread: Thread) {
        let first = Visit { node: thread % self.nodes.len(), ..Visit::default() };
        let mut visit = self.visits.remove(&thread).unwrap_or(first);
        // Each node has its own client program.
        let must_stay = self.workload.keeps_node(op) || self.workload.keeps_client_program(op);
        if visit.is_over && !must_stay {
            visit = Visit { node: self.node_after(visit.node), ..Visit::default() };
        }
        visit.operations += 1;
        visit.open = Some(probe_kind(op.f, &op.value));
        self.visits.insert(thread, visit);
    }

    /// Counts the completion of a thread's operation, at this time since the start of the probe.
    pub(crate) fn count(&mut self, time_ns: u64, thread: Thread, completion: &Event) {
        let Some(visit) = self.visits.get_mut(&thread) else { return };
        let Some(kind) = visit.open.take() else { return };
        let attempts = self.results.nodes[visit.node].attempts.entry(kind.to_owned()).or_default();
        match completion.kind {
            EventType::Ok => attempts.ok += 1,
            EventType::Fail if completion.error.as_ref().is_some_and(is_from_node) => attempts.refused += 1,
            _ => attempts.unanswered += 1,
        }
        if completion.kind == EventType::Ok {
            if attempts.ok == 1 {
                self.settle.note_progress(time_ns);
            }
            visit.succeeded.insert(kind);
        } else {
            attempts.last_error.clone_from(&completion.error);
        }
        let has_all = self.results.kinds.iter().all(|kind| visit.succeeded.contains(kind.as_str()));
        visit.is_over = completion.kind != EventType::Ok || has_all || visit.operations >= LONGEST_VISIT;
        self.results.took_ns = time_ns;
    }
}

/// Whether the error of a failed operation is a refusal by the node, and not a timeout or a connection that failed.
pub(crate) fn is_from_node(error: &OpError) -> bool {
    let unable = [ErrorCode::TemporarilyUnavailable, ErrorCode::Abort, ErrorCode::NodeNotFound];
    OpError::is_refusal(&error.kind) || unable.iter().any(|code| code.name() == error.kind)
}

impl Generator for LivenessProbe<'_> {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        if self.unconfirmed().next().is_none() {
            return NextOp::Done;
        }
        let is_idle = context.free.len() == context.threads;
        let deadline_ns = self.deadline_ns();
        if context.time >= deadline_ns {
            // An operation in progress may still succeed.
            return if is_idle { NextOp::Done } else { NextOp::Pending { until: None } };
        }
        let pause_ns = self.settle.stalled_ns(self.invoked_ns) / PAUSE_DIVISOR;
        let due_ns = self.invoked_ns.saturating_add(pause_ns.clamp(1_000, LONGEST_PAUSE_NS));
        if context.time < due_ns {
            return NextOp::Pending { until: Some(due_ns) };
        }
        let free: Vec<Thread> =
            context.free.iter().copied().filter(|free| self.threads.contains(free)).collect();
        let mut next = self.generate(context, &free);
        if is_idle && !matches!(next, NextOp::Op { .. }) {
            // The load may wait for all of its threads.
            next = self.generate(context, context.free);
        }
        if is_idle && next == (NextOp::Pending { until: None }) {
            return NextOp::Done;
        }
        let NextOp::Op { op, thread, .. } = next else { return next };
        self.route(&op, thread);
        self.invoked_ns = context.time;
        NextOp::Op { op, thread, intended: context.time }
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        self.load.update(&Context { time: context.time.saturating_add(self.ahead_ns), ..*context }, event);
    }
}

#[cfg(test)]
mod tests;
