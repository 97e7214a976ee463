//! Bounds that every result of a linearizable counter meets, whatever the sizes and the signs of its additions are.
//!
//! The value is the sum of the increases and of the decreases so far. The increases have a floor: all that have completed, or
//! what an earlier result has shown and all that began after it and have completed. The decreases are at most those that have
//! begun. A result below these two is a contradiction. With the signs exchanged, the same gives the upper bound.

use super::{HeuristicResult, SearchHeuristic, reserve};
use crate::linearizable::{BudgetLimit, BudgetTracker, Call, MemoryReservation, ObjectHistory, StepCounter};
use crate::models::{Counter, CounterOp};

/// The maximum number of floors to keep. Keeping fewer weakens the bound, but it remains sound.
const MAX_FLOORS: usize = 64;

/// The guide for a counter. It has only conditions.
pub(crate) fn counter_guide(
    history: &ObjectHistory<Counter>,
    reservation: &mut MemoryReservation<'_>,
) -> Result<Box<dyn SearchHeuristic>, BudgetLimit> {
    reserve(history.calls.len(), reservation)?;
    Ok(Box::new(Bounds { initial: history.init, calls: history.calls.clone() }))
}

struct Bounds {
    initial: i128,
    calls: Vec<Call<CounterOp>>,
}

/// A lower bound of the sum of the increases.
struct Floor {
    /// The first event after the result that the bound rests on. Only increases that begin from there on add to it.
    since: u64,
    sum: i128,
}

/// The floors in order of time. Each is higher than those before it, because an earlier one that is as high stays so.
struct Floors(Vec<Floor>);

impl Floors {
    fn highest(&self) -> i128 {
        self.0.last().expect("the first floor is never removed").sum
    }

    /// Adds an increase that began at that event and has now completed.
    fn raise(&mut self, invoke: u64, increase: i128) {
        for floor in self.0.iter_mut().take_while(|floor| floor.since <= invoke) {
            floor.sum += increase;
        }
        self.0.dedup_by(|later, earlier| later.sum <= earlier.sum);
    }

    fn add(&mut self, floor: Floor) {
        if floor.sum <= self.highest() {
            return;
        }
        if self.0.len() == MAX_FLOORS {
            // The first floor counts all increases, so it stays.
            self.0.remove(1);
        }
        self.0.push(floor);
    }
}

impl Bounds {
    /// The invocations and the completions in order: the event, whether it is a completion, and the call.
    fn events(&self) -> Vec<(u64, bool, usize)> {
        let mut events = Vec::with_capacity(2 * self.calls.len());
        for (at, call) in self.calls.iter().enumerate() {
            events.push((call.invoke, false, at));
            events.extend(call.complete.map(|complete| (complete.max(call.invoke), true, at)));
        }
        events.sort_unstable();
        events
    }

    /// The completion of the first result that is too low, after all numbers are multiplied by `sign`.
    fn first_too_low(&self, events: &[(u64, bool, usize)], sign: i128) -> Option<u64> {
        let mut floors = Floors(vec![Floor { since: 0, sum: 0 }]);
        let mut begun_decreases = 0;
        let mut completed_decreases = 0;
        // For each call, the floor of the increases and the completed decreases when it began.
        let mut at_invocation = vec![(0, 0); self.calls.len()];
        for &(event, is_completion, at) in events {
            let call = &self.calls[at];
            let (delta, result) = match call.op {
                CounterOp::Add(delta) => (sign * delta, None),
                CounterOp::AddAndGet(delta, result) => (sign * delta, Some(result)),
                CounterOp::Read(result) => (0, Some(result)),
            };
            let increase = delta.max(0);
            let decrease = (-delta).max(0);
            if !is_completion {
                at_invocation[at] = (floors.highest(), completed_decreases);
                begun_decreases += decrease;
                continue;
            }
            floors.raise(call.invoke, increase);
            completed_decreases += decrease;
            let Some(result) = result else {
                continue;
            };

            let change = sign * (result - self.initial);
            let (floor, earlier_decreases) = at_invocation[at];
            if change < floor + increase - begun_decreases {
                return Some(event);
            }
            floors.add(Floor { since: event.saturating_add(1), sum: change + earlier_decreases + decrease });
        }
        None
    }
}

impl SearchHeuristic for Bounds {
    fn contradiction(&self, tracker: &BudgetTracker) -> Result<Option<u64>, BudgetLimit> {
        tracker.check_time()?;
        let events = self.events();
        Ok([1, -1].into_iter().filter_map(|sign| self.first_too_low(&events, sign)).min())
    }

    fn search(&self, _: &StepCounter<'_>) -> Result<HeuristicResult, BudgetLimit> {
        Err(BudgetLimit::NotApplicable("there is no guided search for counters"))
    }
}
