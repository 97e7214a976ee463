//! FIFO queues with repeated values and crashed calls.

mod beam;
mod counting;
mod prefix;

use foldhash::HashMap;

use super::{HeuristicResult, SearchHeuristic, reserve};
use crate::linearizable::partition::sorted_by;
use crate::linearizable::{BudgetLimit, BudgetTracker, MemoryReservation, ObjectHistory, StepCounter};
use crate::models::{FifoQueue, QueueOrStackOp};

/// A time after all events.
const NEVER: u64 = u64::MAX;

/// A call, or the put of an initial value. Times are event indices, shifted to leave room for the initial values.
#[derive(Clone, Copy, Debug)]
struct Span {
    op: QueueOrStackOp,
    from: u64,
    /// The completion; [`NEVER`] for a crashed call.
    by: u64,
    /// The position of the call in the history.
    call: Option<u32>,
    /// The position of a completed call among the puts or among the takes, in order of completion.
    rank: u32,
}

impl Span {
    /// The number of the value that is put or taken.
    fn value(&self) -> Option<usize> {
        match self.op {
            QueueOrStackOp::Put(value) | QueueOrStackOp::Take(value) => Some(value.number() as usize),
            QueueOrStackOp::Empty | QueueOrStackOp::TakeUnknown => None,
        }
    }
}

/// The history of a queue. All lists are in order of invocation.
#[derive(Default)]
struct Queue {
    /// The completed puts.
    puts: Vec<Span>,
    /// The completed takes, with those that found nothing.
    takes: Vec<Span>,
    /// The crashed calls, in classes of identical ones.
    crashed: Vec<Vec<Span>>,
    classes: HashMap<QueueOrStackOp, usize>,
    /// One more than the largest number of a value.
    values: usize,
    /// The number of initial values.
    shift: u64,
}

/// The guide for a FIFO queue.
pub(crate) fn queue_guide(
    history: &ObjectHistory<FifoQueue>,
    reservation: &mut MemoryReservation<'_>,
) -> Result<Box<dyn SearchHeuristic>, BudgetLimit> {
    let initial = history.init.to_vec();
    reserve(history.calls.len() + initial.len(), reservation)?;
    let mut queue = Queue { shift: initial.len() as u64, ..Queue::default() };
    for (time, value) in (0..).zip(initial) {
        queue.add(Span { op: QueueOrStackOp::Put(value), from: time, by: time, call: None, rank: 0 })?;
    }
    for (at, call) in (0..).zip(&history.calls) {
        let time = |event: u64| event.saturating_add(queue.shift).min(NEVER - 1);
        let by = call.complete.map_or(NEVER, |end| time(end.max(call.invoke)));
        queue.add(Span { op: call.op, from: time(call.invoke), by, call: Some(at), rank: 0 })?;
    }
    for spans in [&mut queue.puts, &mut queue.takes] {
        let by_completion = sorted_by((0..spans.len()).collect(), &|at| spans[at].by);
        for (rank, at) in (0..).zip(by_completion) {
            spans[at].rank = rank;
        }
    }
    Ok(Box::new(queue))
}

impl Queue {
    fn add(&mut self, span: Span) -> Result<(), BudgetLimit> {
        self.values = self.values.max(span.value().map_or(0, |value| value + 1));
        match (span.op, span.by) {
            (QueueOrStackOp::Empty, NEVER) => {}
            (op, NEVER) => {
                let class = *self.classes.entry(op).or_insert(self.crashed.len());
                self.crashed.resize(self.classes.len(), Vec::new());
                self.crashed[class].push(span);
            }
            (QueueOrStackOp::Put(_), _) => self.puts.push(span),
            (QueueOrStackOp::Take(_) | QueueOrStackOp::Empty, _) => self.takes.push(span),
            (QueueOrStackOp::TakeUnknown, _) => {
                return Err(BudgetLimit::NotApplicable(
                    "a completed operation does not record which value it removed",
                ));
            }
        }
        Ok(())
    }

    /// The index of the event at a time.
    fn event(&self, time: u64) -> u64 {
        time.saturating_sub(self.shift)
    }
}

impl SearchHeuristic for Queue {
    fn contradiction(&self, _: &BudgetTracker) -> Result<Option<u64>, BudgetLimit> {
        Ok(counting::contradiction(self).map(|time| self.event(time)))
    }

    fn search(&self, steps: &StepCounter<'_>) -> Result<HeuristicResult, BudgetLimit> {
        beam::search(self, steps)
    }
}
