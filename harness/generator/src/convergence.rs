//! Sends a workload's final reads to each serving node, and retries them until the nodes converge.
//!
//! Late data is not lost data, so a read that fails or is missing acknowledged data is retried on the same
//! node. The wait ends when nothing is missing, or when no node has made progress for `patience_ns`. Each
//! node then gets one last pass, so that any missing data has had the full time to arrive. The checkers
//! interpret the results.
//!
//! Each node's outstanding reads are sent in *passes*, independently of the other nodes, so a hung node does
//! not delay the rest. A healthy node needs a single pass.
//!
//! A system that is merely slow shows its writes in order. If the latest write is visible from the start and no
//! data ever arrives late, the missing writes were *overtaken*, and a shorter patience may apply to them.
//!
//! A read that has caught up is confirmed a few more times. Otherwise, a node that returns its data only
//! intermittently would pass as soon as each read had been lucky once.

mod node;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use node::{NodeState, Readiness};
use ordalia_history::verdict::text::{duration, many};
use ordalia_history::verdict::{FinalReadResults, NodeFinalReads, ReplicaDivergence};
use ordalia_history::{Event, EventType, Process, Value, nanos};
use ordalia_node::{NodeGroup, NodeId};

use crate::probe::{MAX_NODES, is_from_node};
use crate::{Context, FinalReadBacklog, Generator, NextOp, Op, ReplicaAgreement, Settle, Thread, Workload};

/// Each read goes to all nodes, unless there are more nodes than this and more than `MAX_READS` reads in total.
pub const MAX_COPIES: usize = 9;
const MAX_READS: usize = 10_000;

/// The shortest time for which a drain continues although nothing that it returns was missing.
const MIN_DRAIN_NS: u64 = 20_000_000_000;

/// The wait is explained once there was no progress for the first of these times, or once it has lasted for the second.
const SILENT_STALL_NS: u64 = 2_000_000_000;
const SILENT_WAIT_NS: u64 = 10_000_000_000;

/// A result that returns to an earlier value is flapping, unless it has had more values than this, as a counter does.
const MAX_FLAPPING_STATES: usize = 8;

/// One final read at one node.
#[derive(Debug, Default)]
struct Slot {
    /// The position of the node in [`ConvergenceReads::nodes`].
    node: usize,
    /// The operation to send instead of the original read, once that has been continued.
    continued: Option<Box<Op>>,
    status: Status,
    /// Whether the slot is in its node's queue, or in progress.
    is_queued: bool,
    /// Whether the slot has ever been behind.
    is_late: bool,
    /// The smallest backlog so far; `None` until the read is served.
    least_missing: Option<u64>,
    /// The hash of the last result, if results are compared and the last attempt had one.
    state: Option<u64>,
    /// The largest backlog so far.
    most_missing: u64,
    /// The hashes of the results that a different result has replaced.
    earlier_states: BTreeSet<u64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Status {
    /// The read was not sent yet, or its last attempt failed.
    #[default]
    Unread,
    /// The node refused the read, as its target allows.
    Refused,
    /// The result lacks data, differs from another node's, or must be continued.
    Behind,
    Complete,
}

impl Status {
    fn is_served(self) -> bool {
        matches!(self, Self::Behind | Self::Complete)
    }
}

/// A workload's final reads on each serving node. Run them with
/// [`Interpreter::begin_final_reads`](crate::Interpreter::begin_final_reads).
pub struct ConvergenceReads<'w> {
    workload: &'w dyn Workload,
    agreement: ReplicaAgreement,
    /// A read makes progress when it is served for the first time, or shows data that had been missing.
    settle: Settle,
    /// The patience with writes that were overtaken.
    overtaken_patience_ns: u64,
    /// Whether a read has returned the latest write at its first attempt.
    has_latest_write: bool,
    /// Whether a repeated read has shown data that was missing before.
    has_late_data: bool,
    is_explained: bool,
    reads: Vec<Op>,
    /// The number of nodes that get each read.
    copies: usize,
    /// `copies` consecutive slots per read.
    slots: Vec<Slot>,
    nodes: Vec<NodeState>,
    /// The slot of each thread that has a read in progress.
    open: BTreeMap<Thread, usize>,
    /// The number of reads that no node has served.
    unserved: usize,
    is_finished: bool,
}

impl<'w> ConvergenceReads<'w> {
    /// Prepares `reads` for the client-facing nodes selected by `is_read`. `threads` is the number of client
    /// threads, and `patience_ns` is the maximum time to wait without progress. Returns `None` if there are
    /// no reads or no nodes.
    pub fn new(
        workload: &'w dyn Workload,
        reads: Vec<Op>,
        groups: &[NodeGroup],
        is_read: impl Fn(NodeId) -> bool,
        threads: usize,
        patience_ns: u64,
    ) -> Option<Self> {
        let mut nodes = NodeState::all(groups, threads);
        nodes.retain(|node| is_read(node.id));
        nodes.truncate(MAX_NODES.max(threads));
        if reads.is_empty() || nodes.is_empty() || threads == 0 {
            return None;
        }

        // If a read does not go to all nodes, consecutive reads go to consecutive ranges of them.
        let copies = MAX_COPIES.max(MAX_READS / reads.len()).min(nodes.len());
        let mut slots = Vec::new();
        for slot in 0..reads.len() * copies {
            let node = slot % nodes.len();
            nodes[node].queue.push_back(slot);
            slots.push(Slot { node, is_queued: true, ..Slot::default() });
        }
        if nodes.len() <= MAX_COPIES {
            nodes.iter_mut().for_each(NodeState::repeat_if_few);
        }
        Some(Self {
            workload,
            agreement: ReplicaAgreement::Ignored,
            settle: Settle::new(0, patience_ns),
            overtaken_patience_ns: patience_ns,
            has_latest_write: false,
            has_late_data: false,
            is_explained: false,
            unserved: reads.len(),
            reads,
            copies,
            slots,
            nodes,
            open: BTreeMap::new(),
            is_finished: false,
        })
    }

    /// Sets whether the nodes must agree. By default their results are not compared.
    #[must_use]
    pub fn with_agreement(self, agreement: ReplicaAgreement) -> Self {
        Self { agreement, ..self }
    }

    /// Shortens the wait for writes that a later write has overtaken. By default they get the full patience.
    #[must_use]
    pub fn with_overtaken_patience(self, patience: Duration) -> Self {
        Self { overtaken_patience_ns: self.settle.patience_ns().min(nanos(patience)), ..self }
    }

    /// Sends each read only once to a node that is up to date. By default, a short list of reads is sent several times.
    #[must_use]
    pub fn without_extra_reads(mut self) -> Self {
        for node in &mut self.nodes {
            node.cancel_confirmations();
        }
        self
    }

    /// The node for the read that was just generated for a thread, and whether that thread prefers another node.
    pub(crate) fn node_of(&self, thread: Thread) -> Option<(NodeId, bool)> {
        let node = &self.nodes[self.slots[*self.open.get(&thread)?].node];
        Some((node.id, node.has_guest))
    }

    /// The wait, with the patience that suits what the reads have shown so far.
    fn current_wait(&self) -> Settle {
        let is_overtaken = self.has_latest_write && !self.has_late_data && self.unserved == 0;
        if is_overtaken { self.settle.with_patience(self.overtaken_patience_ns) } else { self.settle }
    }

    /// Says what the reads are waiting for. Returns that only once, and only if the wait is long enough to need a reason.
    pub(crate) fn take_explanation(&mut self, now_ns: u64) -> Option<String> {
        let is_stalled = self.settle.stalled_ns(now_ns) >= SILENT_STALL_NS;
        if self.is_explained || !(is_stalled || now_ns >= SILENT_WAIT_NS) {
            return None;
        }
        self.is_explained = true;

        let patience = duration(self.current_wait().patience_ns());
        let is_behind = |slot: &Slot| slot.status == Status::Behind && slot.least_missing > Some(0);
        let Some(first) = self.slots.iter().position(is_behind) else {
            return Some(format!("reading until all data is present or there is no progress for {patience}"));
        };
        let count = many(self.slots.iter().filter(|slot| is_behind(slot)).count(), "read");
        let example = describe(&self.reads[first / self.copies]);
        let node = self.nodes[self.slots[first].node].id;
        Some(format!(
            "provisional finding: acknowledged data is missing from {count}, such as the {example} at {node}; \
             it counts as lost if nothing arrives for {patience}"
        ))
    }

    fn op(&self, slot: usize) -> &Op {
        self.slots[slot].continued.as_deref().unwrap_or(&self.reads[slot / self.copies])
    }

    /// The slots of the same read as this one, including itself.
    fn peers(&self, slot: usize) -> std::ops::Range<usize> {
        let first = slot - slot % self.copies;
        first..first + self.copies
    }

    fn is_served_anywhere(&self, slot: usize) -> bool {
        self.slots[self.peers(slot)].iter().any(|peer| peer.status.is_served())
    }

    fn set_status(&mut self, slot: usize, status: Status) {
        self.unserved += usize::from(self.is_served_anywhere(slot));
        self.slots[slot].status = status;
        self.unserved -= usize::from(self.is_served_anywhere(slot));
    }

    /// Adds a slot to the next pass of its node.
    fn enqueue(&mut self, slot: usize) {
        if !std::mem::replace(&mut self.slots[slot].is_queued, true) {
            self.nodes[self.slots[slot].node].queue.push_back(slot);
        }
    }

    /// Starts the next pass of a node if that is due, and returns whether the node has a read to send.
    fn advance(&mut self, node: usize, now_ns: u64) -> Readiness {
        if self.nodes[node].only_refuses() && self.unserved == 0 {
            return Readiness::Finished;
        }
        for slot in self.nodes[node].take_confirmations(now_ns) {
            self.enqueue(slot);
        }
        let wait = self.current_wait();
        self.nodes[node].advance(now_ns, wait)
    }

    /// Takes the next slot of a node's pass. A refused read is dropped if another node has served it since.
    fn take_slot(&mut self, node: usize) -> Option<usize> {
        let slot = self.nodes[node].pop()?;
        if self.slots[slot].status == Status::Refused && self.is_served_anywhere(slot) {
            self.slots[slot].is_queued = false;
            return None;
        }
        Some(slot)
    }

    fn note_failure(&mut self, slot: usize, completion: &Event, now_ns: u64) {
        let is_overdue = now_ns >= self.current_wait().deadline_ns();
        let node = &mut self.nodes[self.slots[slot].node];
        let is_refusal = node.may_refuse && completion.error.as_ref().is_some_and(is_from_node);
        node.note_failure(completion, is_refusal, is_overdue);

        // A failed repetition does not undo what the node has shown.
        if self.slots[slot].status == Status::Complete {
            return;
        }
        self.slots[slot].state = None;
        self.set_status(slot, if is_refusal { Status::Refused } else { Status::Unread });
        if !is_refusal || !self.is_served_anywhere(slot) {
            self.enqueue(slot);
        }
        // If this node was the only one to serve the read, its successor must do so now.
        for peer in self.peers(slot) {
            if self.slots[peer].status == Status::Refused && !self.is_served_anywhere(slot) {
                self.enqueue(peer);
            }
        }
    }

    fn note_result(&mut self, slot: usize, result: &Value, now_ns: u64) {
        let FinalReadBacklog { missing, next, state, has_latest_write } =
            self.workload.backlog(self.op(slot), result);
        let is_compared = self.agreement != ReplicaAgreement::Ignored && next.is_none();
        let state = is_compared.then(|| hash(state.as_ref().unwrap_or(result)));
        let is_first = self.slots[slot].least_missing.is_none();
        let has_progress = self.slots[slot].note_result(missing, state);
        if has_progress {
            self.settle.note_progress(now_ns);
        }
        self.has_latest_write |= has_latest_write && is_first;
        self.has_late_data |= has_progress && !is_first;

        let node = self.slots[slot].node;
        self.nodes[node].note_result(is_first);
        if let Some(next) = next {
            self.continue_with(slot, next, now_ns);
            return;
        }

        // It is not known which of two different results is the stale one, so both reads are repeated.
        let mut is_behind = missing > 0;
        for peer in self.peers(slot) {
            if state.zip(self.slots[peer].state).is_some_and(|(own, other)| own != other) {
                self.mark_behind(peer);
                is_behind = true;
            }
        }
        if is_behind {
            self.mark_behind(slot);
        } else {
            self.set_status(slot, Status::Complete);
        }
        self.nodes[node].note_usefulness(has_progress || !is_behind);
    }

    /// Sends `next` in the current pass, unless the drain has been fruitless for too long: a broken queue may never be empty.
    fn continue_with(&mut self, slot: usize, next: Op, now_ns: u64) {
        self.slots[slot].continued = Some(Box::new(next));
        self.set_status(slot, Status::Behind);
        if self.settle.stalled_ns(now_ns) >= self.settle.patience_ns().max(MIN_DRAIN_NS) {
            self.enqueue(slot);
            return;
        }
        self.slots[slot].is_queued = true;
        self.nodes[self.slots[slot].node].push_into_pass(slot);
    }

    fn mark_behind(&mut self, slot: usize) {
        self.set_status(slot, Status::Behind);
        self.enqueue(slot);
        let is_new = !std::mem::replace(&mut self.slots[slot].is_late, true);
        self.nodes[self.slots[slot].node].note_late(is_new.then_some(slot));
    }

    /// Summarises the reads after the phase has ended.
    pub(crate) fn into_results(self) -> FinalReadResults {
        let mut nodes: Vec<NodeFinalReads> = self.nodes.iter().map(NodeState::empty_results).collect();
        for (index, slot) in self.slots.iter().enumerate() {
            let node = &mut nodes[slot.node];
            let is_refused = slot.status == Status::Refused || self.nodes[slot.node].only_refuses();
            if slot.status.is_served() {
                node.served += 1;
                node.behind += u64::from(slot.status == Status::Behind);
            } else if is_refused && self.is_served_anywhere(index) {
                node.refused += 1;
            } else {
                node.unread += 1;
            }
        }
        let was_cut_off = !self.is_finished && nodes.iter().any(|node| node.behind + node.unread > 0);
        let is_judged = self.agreement == ReplicaAgreement::Required && self.is_finished;
        let divergence = if is_judged { self.divergence() } else { None };
        let patience_ns =
            Some(self.current_wait().patience_ns()).filter(|used_ns| *used_ns < self.settle.patience_ns());
        FinalReadResults { divergence, nodes, was_cut_off, patience_ns }
    }

    fn divergence(&self) -> Option<ReplicaDivergence> {
        let mut divergence: Option<ReplicaDivergence> = None;
        for (read, slots) in self.reads.iter().zip(self.slots.chunks(self.copies)) {
            let mut by_state: BTreeMap<u64, Vec<String>> = BTreeMap::new();
            for slot in slots {
                let Some(state) = slot.state else { continue };
                by_state.entry(state).or_default().push(self.nodes[slot.node].id.to_string());
            }
            if by_state.len() < 2 {
                continue;
            }
            let mut groups = Vec::from_iter(by_state.into_values());
            groups.sort_by(|first, second| first.len().cmp(&second.len()).then(first.cmp(second)));
            divergence
                .get_or_insert_with(|| ReplicaDivergence { reads: 0, example: describe(read), groups })
                .reads += 1;
        }
        divergence
    }
}

impl Slot {
    /// Records a result, and returns whether it counts as progress.
    fn note_result(&mut self, missing: u64, state: Option<u64>) -> bool {
        let is_least = self.least_missing.is_none_or(|least| missing < least);
        if is_least {
            self.least_missing = Some(missing);
        }

        // A replica that applies its backlog passes through many states, which need not come closer to the last one. A result that
        // flaps or only drifts further away makes no progress.
        let mut is_advancing = false;
        if let Some((old, new)) = self.state.zip(state).filter(|(old, new)| old != new) {
            let is_drifting = missing > self.most_missing && !self.earlier_states.is_empty();
            let is_flapping =
                self.earlier_states.len() <= MAX_FLAPPING_STATES && self.earlier_states.contains(&new);
            is_advancing = !is_drifting && !is_flapping;
            self.earlier_states.insert(old);
        }
        self.most_missing = self.most_missing.max(missing);
        self.state = state;
        is_least || is_advancing
    }
}

fn hash(state: &Value) -> u64 {
    let mut hasher = DefaultHasher::new();
    state.hash(&mut hasher);
    hasher.finish()
}

fn describe(read: &Op) -> String {
    match read.key.as_ref().unwrap_or(&read.value) {
        Value::Null => read.f.to_owned(),
        object => format!("{} of {object}", read.f),
    }
}

impl Generator for ConvergenceReads<'_> {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        let mut is_finished = self.open.is_empty();
        let mut until: Option<u64> = None;
        for node in 0..self.nodes.len() {
            let mut readiness = self.advance(node, context.time);
            while readiness == Readiness::Ready
                && let Some(thread) = self.nodes[node].free_thread(context)
            {
                if let Some(slot) = self.take_slot(node) {
                    self.open.insert(thread, slot);
                    self.nodes[node].open += 1;
                    return NextOp::Op { op: self.op(slot).clone(), thread, intended: context.time };
                }
                readiness = self.advance(node, context.time);
            }
            is_finished &= readiness == Readiness::Finished;
            if let Readiness::Paused { until_ns } = readiness {
                until = Some(until.map_or(until_ns, |earliest| earliest.min(until_ns)));
            }
        }
        self.is_finished = is_finished;
        if is_finished { NextOp::Done } else { NextOp::Pending { until } }
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        let Process::Client(process) = event.process else { return };
        if event.kind == EventType::Invoke {
            return;
        }
        let Some(slot) = self.open.remove(&(process as Thread % context.threads)) else { return };
        self.slots[slot].is_queued = false;
        self.nodes[self.slots[slot].node].note_completion(context.time);

        // A refusal can say that a key is absent, but an aborted transaction shows nothing.
        if event.kind == EventType::Ok {
            self.note_result(slot, &event.value, context.time);
        } else if event.is_response() && event.f != "txn" {
            self.note_result(slot, &Value::Null, context.time);
        } else {
            self.note_failure(slot, event, context.time);
        }
    }
}
