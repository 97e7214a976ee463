//! The operations that a workload runs after healing and before the final reads.

use std::collections::{BTreeMap, HashSet};

use ordalia_history::verdict::objects_shown;
use ordalia_history::{Event, EventType, OpError, Process, Value};

use ordalia_node::ErrorCode;

use crate::{Context, Generator, NextOp, Op, Thread, Workload};

/// The minimum time between the starts of two rounds, in case the cluster refuses requests at once.
const ROUND_INTERVAL_NS: u64 = 500_000_000;

/// How many times failed reads are retried, provided that others received a response.
const MAX_REPETITIONS: u32 = 5;

/// How many repetitions follow those without a pause, as long as nodes refuse. Each refusal sends a client on to the next
/// node, but during a pause it returns to its own. So only these reach the one node that serves in a large cluster.
const MAX_REDIRECTIONS: u32 = 25;

/// Generates a workload's final operations. `invoked` is the number of operations invoked in the load phase.
/// If none of the final operations receives a response, they are retried until the time limit. With a limit
/// of 0, they are invoked once.
///
/// Retrying distinguishes a cluster that recovers slowly from one that never recovers, even though clients
/// time out quickly. Individual failed reads are also retried a few times, because their data would otherwise
/// go unchecked.
pub fn final_phase(workload: &dyn Workload, invoked: u64, limit_ns: u64) -> impl Generator {
    let round = workload.final_phase(invoked);
    FinalPhase {
        workload,
        invoked,
        limit_ns,
        round,
        begun_ns: 0,
        has_operations: false,
        has_response: false,
        refused_rounds: 0,
        was_refused: false,
        reads: FinalReads { are_all_reads: workload.retries_final_operations(), ..FinalReads::default() },
    }
}

struct FinalPhase<'w> {
    workload: &'w dyn Workload,
    /// The number of operations of the load.
    invoked: u64,
    limit_ns: u64,
    round: Box<dyn Generator>,
    begun_ns: u64,
    has_operations: bool,
    has_response: bool,
    /// The number of rounds that ended in a rejection before any operation received a response.
    refused_rounds: u32,
    /// Whether the last operation that completed was refused by its node, or did not reach it.
    was_refused: bool,
    reads: FinalReads,
}

/// The final reads, by the keys that they ask for.
#[derive(Default)]
struct FinalReads {
    /// Whether every final operation is treated as a read.
    are_all_reads: bool,
    open: BTreeMap<Thread, (Vec<Value>, Op)>,
    failed: Vec<(Vec<Value>, Op)>,
    served_keys: HashSet<Vec<Value>>,
    repetitions: u32,
    /// Whether the last read that failed was refused by its node, or did not reach it.
    is_refused: bool,
}

impl FinalReads {
    fn invoke(&mut self, op: &Op, thread: Thread) {
        if let Some(keys) = objects_shown(op.f, op.key.as_ref(), &op.value, self.are_all_reads) {
            self.open.insert(thread, (keys, op.clone()));
        }
    }

    fn complete(&mut self, event: &Event, thread: Thread) {
        let Some((keys, op)) = self.open.remove(&thread) else { return };
        // An aborted transaction shows nothing.
        if event.is_response() && (op.f != "txn" || event.kind == EventType::Ok) {
            self.failed.retain(|(other, _)| *other != keys);
            self.served_keys.insert(keys);
            return;
        }
        self.is_refused = event.error.as_ref().is_some_and(is_refusal);
        if !self.served_keys.contains(&keys) && self.failed.iter().all(|(other, _)| *other != keys) {
            self.failed.push((keys, op));
        }
    }

    /// Whether no reads remain to be retried, and no in-flight read could need a retry.
    fn are_settled(&self) -> bool {
        let is_served = |(keys, _): &(Vec<Value>, Op)| self.served_keys.contains(keys);
        let max_repetitions = MAX_REPETITIONS + if self.is_refused { MAX_REDIRECTIONS } else { 0 };
        self.repetitions >= max_repetitions || self.failed.is_empty() && self.open.values().all(is_served)
    }

    fn repeat(&mut self) -> Box<dyn Generator> {
        self.repetitions += 1;
        Box::new(super::ops(Vec::from_iter(self.failed.iter().map(|(_, op)| op.clone()))))
    }
}

/// Whether an error sends a client on to the next node.
fn is_refusal(error: &OpError) -> bool {
    error.kind == ErrorCode::TemporarilyUnavailable.name() || error.is_unreachable()
}

impl FinalPhase<'_> {
    /// Whether the next round keeps its distance from the last one. See [`MAX_REDIRECTIONS`] for those that do not.
    fn pauses(&self) -> bool {
        if self.has_response {
            return self.reads.repetitions < MAX_REPETITIONS;
        }
        // A node may begin to serve at any time before the limit, so the rounds without a pause come again and again.
        !self.was_refused || self.refused_rounds % (MAX_REPETITIONS + MAX_REDIRECTIONS) < MAX_REPETITIONS
    }
}

impl Generator for FinalPhase<'_> {
    fn next(&mut self, context: &Context<'_>) -> NextOp {
        loop {
            let next = self.round.next(context);
            if next != NextOp::Done {
                if let NextOp::Op { op, thread, .. } = &next {
                    self.has_operations = true;
                    self.reads.invoke(op, *thread);
                }
                return next;
            }
            if !self.has_operations || self.begun_ns >= self.limit_ns {
                return NextOp::Done;
            }
            let is_settled = self.has_response && self.reads.are_settled();
            if is_settled || context.time >= self.limit_ns {
                return NextOp::Done;
            }
            if context.free.len() < context.threads {
                return NextOp::Pending { until: None };
            }
            let again_ns = self.begun_ns.saturating_add(ROUND_INTERVAL_NS);
            if context.time < again_ns && self.pauses() {
                return NextOp::Pending { until: Some(again_ns) };
            }
            self.begun_ns = context.time;
            self.refused_rounds += u32::from(self.was_refused && !self.has_response);
            self.round =
                if self.has_response { self.reads.repeat() } else { self.workload.final_phase(self.invoked) };
        }
    }

    fn update(&mut self, context: &Context<'_>, event: &Event) {
        self.has_response |= event.is_response();
        if let (Process::Client(process), false) = (event.process, event.kind == EventType::Invoke) {
            self.was_refused = event.error.as_ref().is_some_and(is_refusal);
            self.reads.complete(event, process as Thread % context.threads);
        }
        self.round.update(context, event);
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::Checker;
    use ordalia_node::Body;

    use super::super::source::ops;
    use super::super::testing::{Step, op, play_with, values};
    use super::*;
    use crate::{Completion, Op, Reply};

    const SECOND: u64 = 1_000_000_000;

    /// A workload with this number of final operations.
    struct FinalOpsWorkload(u64);

    impl Workload for FinalOpsWorkload {
        fn load(&self) -> Box<dyn Generator> {
            Box::new(ops([]))
        }
        fn final_phase(&self, invoked: u64) -> Box<dyn Generator> {
            Box::new(ops((invoked..invoked + self.0).map(op)))
        }
        fn request(&self, _: &Op, _: u64) -> Body {
            Body::new(&std::collections::BTreeMap::from([("type", "read")]))
        }
        fn complete(&self, _: &Op, _: &Body, _: Reply) -> Completion {
            Completion::ok(Value::Null)
        }
        fn checkers(&self) -> Vec<Box<dyn Checker>> {
            Vec::new()
        }
    }

    /// The operations of two threads with this latency, where only the nth operation is answered.
    fn played(workload: &FinalOpsWorkload, limit_ns: u64, latency_ns: u64, responding: usize) -> Vec<Step> {
        let outcome = |ended: usize, op: &Op| match ended + 1 == responding {
            true => Completion::ok(op.value.clone()),
            false => Completion::info(Value::Null, OpError::new("timeout")),
        };
        play_with(final_phase(workload, 7, limit_ns), 2, 999, latency_ns, outcome)
    }

    #[test]
    fn response_ends_the_rounds() {
        assert_eq!(values(&played(&FinalOpsWorkload(3), 10 * SECOND, SECOND, 2)), [7, 8, 9]);
        assert!(
            played(&FinalOpsWorkload(0), 10 * SECOND, SECOND, 1).is_empty(),
            "without final operations there is no repetition"
        );
    }

    #[test]
    fn without_a_response_rounds_are_repeated_until_the_limit() {
        assert_eq!(values(&played(&FinalOpsWorkload(3), 0, SECOND, 99)), [7, 8, 9]);
        let steps = played(&FinalOpsWorkload(3), 5 * SECOND, SECOND, 99);
        assert_eq!(values(&steps), [7, 8, 9, 7, 8, 9, 7, 8, 9]);
        assert_eq!(steps.last().map(|step| step.time), Some(5 * SECOND));
        assert_eq!(values(&played(&FinalOpsWorkload(3), 5 * SECOND, SECOND, 5)), [7, 8, 9, 7, 8, 9]);
    }

    #[test]
    fn rounds_that_are_all_refused_are_also_repeated_without_a_pause() {
        let refuse = |_: usize, _: &Op| {
            Completion::info(Value::Null, OpError::new(ErrorCode::TemporarilyUnavailable.name()))
        };
        let steps =
            play_with(final_phase(&FinalOpsWorkload(1), 7, 7 * SECOND), 2, 999, SECOND / 1000, refuse);
        let is_pause = |pair: &[Step]| pair[1].time - pair[0].time >= ROUND_INTERVAL_NS;
        let pauses = Vec::from_iter(steps.windows(2).map(is_pause));
        let cycle = [vec![true; MAX_REPETITIONS as usize], vec![false; MAX_REDIRECTIONS as usize]].concat();
        assert!(pauses.starts_with(&cycle.repeat(2)), "{pauses:?}");
    }

    #[test]
    fn a_read_that_failed_is_repeated_a_few_times() {
        let played = |failures: usize, error: &'static str| {
            let read = |key: u64| Op { f: "read", key: Some(key.into()), value: key.into() };
            let workload = FinalOpsWorkload(0);
            let round = Box::new(ops([read(0), read(1)]));
            let invoked = 0;
            let limit_ns = 10 * SECOND;
            let begun_ns = 0;
            let has_operations = false;
            let has_response = false;
            let phase = FinalPhase {
                workload: &workload,
                invoked,
                limit_ns,
                round,
                begun_ns,
                has_operations,
                has_response,
                refused_rounds: 0,
                was_refused: false,
                reads: FinalReads::default(),
            };
            let outcome = |ended: usize, op: &Op| match op.value == 0 || ended > failures {
                true => Completion::ok(op.value.clone()),
                false => Completion::fail(Value::Null, OpError::new(error)),
            };
            values(&play_with(phase, 1, 999, 10, outcome))
        };
        assert_eq!(played(2, "timeout"), [0, 1, 1, 1]);
        assert_eq!(played(99, "timeout"), [0, 1, 1, 1, 1, 1, 1]);
        assert_eq!(played(8, "temporarily-unavailable").len(), 10, "the ninth node serves");
        assert_eq!(played(8, "connection-refused").len(), 10, "nodes with damaged disks stay down");
        assert_eq!(played(99, "temporarily-unavailable").len(), 32);
    }

    #[test]
    fn there_is_a_pause_between_rounds() {
        let steps = played(&FinalOpsWorkload(1), 5 * SECOND, 10, 99);
        assert_eq!(steps.len(), 10, "one every half second");
    }
}
