//! Schedules one node's outstanding final reads.

use std::collections::VecDeque;

use ordalia_history::verdict::NodeFinalReads;
use ordalia_history::{Event, OpError};
use ordalia_node::{NodeGroup, NodeId};

use crate::{Context, Settle, Thread};

/// A pass ends after this many consecutive reads that show nothing new, so that lost data does not flood the history. The next
/// pass resumes there. The last pass is complete.
const MAX_FUTILE_READS: u32 = 10;

/// After the deadline, a node is given up once this many consecutive reads have failed.
const MAX_OVERDUE_FAILURES: u32 = 3;

/// Reads that were late must be complete in this many further passes, or in as many passes as have [`CONFIRMING_READS`] reads.
const CONFIRMING_PASSES: usize = 20;
const CONFIRMING_READS: usize = 200;

/// A node with fewer reads than this gets them repeatedly, but only during the first [`EXTRA_READS_NS`] of the phase.
const MIN_READS: usize = 8;
const EXTRA_READS_NS: u64 = 100_000_000;

/// Whether a node has a read to send.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Readiness {
    Ready,
    /// The pass ends when the reads in progress complete.
    Waiting,
    Paused {
        until_ns: u64,
    },
    /// No read is left, or the node was given up. Progress at another node can change that.
    Finished,
}

/// One pass over the outstanding reads of a node.
#[derive(Debug, Default)]
struct Pass {
    /// The number of slots at the front of the queue that belong to this pass.
    left: usize,
    /// Whether the pass began after the deadline.
    is_last: bool,
    /// The start of the pass; `None` before the first one.
    begun_ns: Option<u64>,
    /// The last completion, or else the start.
    ended_ns: u64,
    /// The number of consecutive reads that showed nothing new.
    futile: u32,
    /// Whether a read was served for the first time.
    has_first_results: bool,
}

/// The final reads of one node. Slots are identified by their position in the list of all slots.
#[derive(Debug)]
pub(super) struct NodeState {
    pub id: NodeId,
    /// Whether the target allows the node to refuse what another node serves.
    pub may_refuse: bool,
    /// The threads that read from the node. They are those that prefer it, so that no session moves between replicas.
    threads: Vec<Thread>,
    /// Whether no thread prefers the node, so that it borrows one.
    pub has_guest: bool,
    /// The slots to send, in order.
    pub queue: VecDeque<usize>,
    /// The number of reads in progress.
    pub open: usize,
    pass: Pass,
    /// The slots that are repeated to confirm that they are complete.
    to_confirm: Vec<usize>,
    /// The number of confirming passes that are still due.
    confirmations: usize,
    was_late: bool,
    has_served: bool,
    is_refusing: bool,
    /// The number of consecutive reads that failed.
    failures: u32,
    last_error: Option<OpError>,
}

impl NodeState {
    /// Creates the state of each node that takes clients. Threads prefer the same nodes as in [`ClientRouting`](crate::ClientRouting).
    pub fn all(groups: &[NodeGroup], threads: usize) -> Vec<Self> {
        let ids = NodeGroup::for_clients(groups);
        let mut nodes = Vec::new();
        for (position, &id) in ids.iter().enumerate() {
            let has_guest = position >= threads;
            let own_threads = (position..threads).step_by(ids.len()).collect();
            nodes.push(Self {
                id,
                may_refuse: groups.iter().any(|group| group.followers_refuse && group.nodes.contains(&id)),
                threads: if has_guest { vec![position % threads.max(1)] } else { own_threads },
                has_guest,
                queue: VecDeque::new(),
                open: 0,
                pass: Pass::default(),
                to_confirm: Vec::new(),
                confirmations: 0,
                was_late: false,
                has_served: false,
                is_refusing: false,
                failures: 0,
                last_error: None,
            });
        }
        nodes
    }

    /// Plans to repeat the queued reads if there are few. A single read says little about a node that is only sometimes wrong.
    pub fn repeat_if_few(&mut self) {
        if (1..MIN_READS).contains(&self.queue.len()) {
            self.to_confirm = self.queue.iter().copied().collect();
            self.confirmations = MIN_READS.div_ceil(self.queue.len()) - 1;
        }
    }

    /// Cancels the confirming passes that are planned so far.
    pub fn cancel_confirmations(&mut self) {
        self.confirmations = 0;
    }

    /// Whether the node behaves like a follower that serves no reads.
    pub fn only_refuses(&self) -> bool {
        self.is_refusing && !self.has_served
    }

    pub fn free_thread(&self, context: &Context<'_>) -> Option<Thread> {
        self.threads.iter().copied().find(|thread| context.free.binary_search(thread).is_ok())
    }

    /// Returns the slots of the next confirming pass, and starts that pass, if nothing else is left to read.
    pub fn take_confirmations(&mut self, now_ns: u64) -> Vec<usize> {
        let is_due = self.confirmations > 0 && (self.was_late || now_ns < EXTRA_READS_NS);
        if !is_due || self.open > 0 || !self.queue.is_empty() {
            return Vec::new();
        }
        self.confirmations -= 1;
        self.pass = Pass::default();
        self.to_confirm.clone()
    }

    /// Starts the next pass if it is due. All nodes share the `wait`.
    pub fn advance(&mut self, now_ns: u64, wait: Settle) -> Readiness {
        if self.pass.left > 0 {
            return Readiness::Ready;
        }
        if self.open > 0 {
            return Readiness::Waiting;
        }
        if self.queue.is_empty() {
            return Readiness::Finished;
        }
        if let Some(begun_ns) = self.pass.begun_ns {
            let is_dead = self.pass.ended_ns >= wait.deadline_ns() && self.failures >= MAX_OVERDUE_FAILURES;
            if wait.outcome(begun_ns, false).is_some() || is_dead {
                return Readiness::Finished;
            }
            // A node that serves some reads and fails others is not expected to improve with time.
            let needs_pause = !self.pass.has_first_results || self.was_late;
            let until_ns = wait.retry_ns(self.pass.ended_ns);
            if needs_pause && now_ns < until_ns {
                return Readiness::Paused { until_ns };
            }
        }
        self.pass = Pass {
            left: self.queue.len(),
            is_last: now_ns >= wait.deadline_ns(),
            begun_ns: Some(now_ns),
            ended_ns: now_ns,
            ..Pass::default()
        };
        Readiness::Ready
    }

    /// Takes the next slot of the current pass.
    pub fn pop(&mut self) -> Option<usize> {
        self.pass.left = self.pass.left.saturating_sub(1);
        self.queue.pop_front()
    }

    /// Makes a slot the next one of the current pass.
    pub fn push_into_pass(&mut self, slot: usize) {
        self.queue.push_front(slot);
        self.pass.left += 1;
        self.pass.futile = 0;
    }

    pub fn note_completion(&mut self, now_ns: u64) {
        self.open -= 1;
        self.pass.ended_ns = now_ns;
    }

    /// Records that a read was served. `is_first` is true if that read had not been served here before.
    pub fn note_result(&mut self, is_first: bool) {
        self.has_served = true;
        self.failures = 0;
        self.pass.has_first_results |= is_first;
    }

    /// Records whether a completed read has shown anything new, and ends the pass if too many have not.
    pub fn note_usefulness(&mut self, is_useful: bool) {
        self.pass.futile = if is_useful { 0 } else { self.pass.futile + 1 };
        if self.pass.futile >= MAX_FUTILE_READS && !self.pass.is_last {
            self.pass.left = 0;
        }
    }

    /// Records that a read failed. `is_refusal` is true for a refusal that the target allows.
    pub fn note_failure(&mut self, completion: &Event, is_refusal: bool, is_overdue: bool) {
        self.last_error.clone_from(&completion.error);
        self.is_refusing = is_refusal;
        self.failures += 1;
        self.note_usefulness(false);
        if is_overdue && self.failures >= MAX_OVERDUE_FAILURES {
            self.pass.left = 0;
        }
    }

    /// Records that a read is behind, which restarts the confirmation. `slot` is given the first time that this read is.
    pub fn note_late(&mut self, slot: Option<usize>) {
        if !std::mem::replace(&mut self.was_late, true) {
            self.to_confirm.clear();
        }
        self.to_confirm.extend(slot);
        self.confirmations = CONFIRMING_READS.div_ceil(self.to_confirm.len().max(1)).min(CONFIRMING_PASSES);
    }

    /// The node's results, with all counts at 0.
    pub fn empty_results(&self) -> NodeFinalReads {
        NodeFinalReads {
            name: self.id.to_string(),
            last_error: self.last_error.clone(),
            ..NodeFinalReads::default()
        }
    }
}
