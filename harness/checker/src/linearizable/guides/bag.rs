//! A greedy search for unordered queues with repeated values.
//!
//! Only the takes that found the queue empty make such a history hard. Once their moments are fixed, it is best to place every
//! other call as late as possible, and to prefer the call that completes first. So the search only has to guess those moments.
//! It chooses the latest of those that need the fewest crashed takes, and gives up if the guess was wrong.

use std::collections::{BTreeMap, BTreeSet};

use foldhash::HashMap;

use super::{HeuristicResult, SearchHeuristic, reserve};
use crate::linearizable::{
    BudgetLimit, BudgetTracker, Call, MemoryReservation, ObjectHistory, StepCounter, ValueId,
};
use crate::models::QueueOrStackOp::{self, Empty, Put, Take, TakeUnknown};
use crate::models::UnorderedQueue;

const STUCK: BudgetLimit = BudgetLimit::NotApplicable("the greedy search found no order");

/// An invocation or a completion. At the same index, invocations sort first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Event {
    index: u64,
    is_completion: bool,
    call: usize,
}

struct Bag {
    initial: Vec<ValueId>,
    calls: Vec<Call<QueueOrStackOp>>,
    events: Vec<Event>,
}

/// The guide for an unordered queue.
pub(crate) fn bag_guide(
    history: &ObjectHistory<UnorderedQueue>,
    reservation: &mut MemoryReservation<'_>,
) -> Result<Box<dyn SearchHeuristic>, BudgetLimit> {
    let initial = Vec::from_iter(history.init.certain().ok_or(STUCK)?.iter());
    reserve(history.calls.len() + initial.len(), reservation)?;
    let mut events = Vec::new();
    for (call, Call { invoke, complete, .. }) in history.calls.iter().enumerate() {
        events.push(Event { index: *invoke, is_completion: false, call });
        events.extend(complete.map(|index| Event { index: index.max(*invoke), is_completion: true, call }));
    }
    events.sort();
    Ok(Box::new(Bag { initial, calls: history.calls.clone(), events }))
}

impl SearchHeuristic for Bag {
    fn contradiction(&self, _: &BudgetTracker) -> Result<Option<u64>, BudgetLimit> {
        Ok(None)
    }

    fn search(&self, steps: &StepCounter<'_>) -> Result<HeuristicResult, BudgetLimit> {
        let mut sweep = Sweep {
            calls: &self.calls,
            held: BTreeMap::new(),
            pending: HashMap::default(),
            is_placed: vec![false; self.calls.len()],
            order: Vec::new(),
        };
        for value in &self.initial {
            *sweep.held.entry(*value).or_default() += 1;
        }
        let mut empty_after = None;
        for (at, event) in self.events.iter().enumerate() {
            steps.reach(at / 2);
            sweep.pass(*event).ok_or(STUCK)?;
            if empty_after.is_none() && sweep.count(Empty) > 0 {
                empty_after = Some(at + sweep.events_until_empty(&self.events[at + 1..], steps)?);
            }
            if empty_after.take_if(|after| *after == at).is_some() {
                sweep.drain().ok_or(STUCK)?;
            }
        }
        Ok(HeuristicResult::Legal { order: sweep.order })
    }
}

/// A pass over the events. Its methods return `None` if a call that they need is not pending.
struct Sweep<'a> {
    calls: &'a [Call<QueueOrStackOp>],
    /// How often each value is in the queue.
    held: BTreeMap<ValueId, i64>,
    /// The completion and the position of the calls that are invoked but not placed. Crashed calls sort last.
    pending: HashMap<QueueOrStackOp, BTreeSet<(u64, usize)>>,
    is_placed: Vec<bool>,
    order: Vec<usize>,
}

impl Sweep<'_> {
    /// The number of pending calls of an operation.
    fn count(&self, op: QueueOrStackOp) -> i64 {
        self.pending.get(&op).map_or(0, |calls| calls.len() as i64)
    }

    /// Places the pending call of an operation that completes first.
    fn place(&mut self, op: QueueOrStackOp) -> Option<()> {
        let (_, call) = self.pending.get_mut(&op)?.pop_first()?;
        self.is_placed[call] = true;
        self.order.push(call);
        Some(())
    }

    /// Notes an invocation, or places a call that cannot wait any longer.
    fn pass(&mut self, event: Event) -> Option<()> {
        let Call { op, complete, .. } = self.calls[event.call];
        match op {
            Empty if complete.is_none() => {}
            _ if !event.is_completion => {
                self.pending.entry(op).or_default().insert((complete.unwrap_or(u64::MAX), event.call));
            }
            _ if self.is_placed[event.call] => {}
            Put(value) => {
                self.place(op)?;
                *self.held.entry(value).or_default() += 1;
            }
            Take(value) => {
                match self.held.remove(&value) {
                    None => self.place(Put(value))?,
                    Some(1) => {}
                    Some(held) => _ = self.held.insert(value, held - 1),
                }
                self.place(op)?;
            }
            Empty | TakeUnknown => return None,
        }
        Some(())
    }

    /// Returns after how many of the next events the queue should be empty.
    fn events_until_empty(&self, next: &[Event], steps: &StepCounter<'_>) -> Result<usize, BudgetLimit> {
        // The surplus of a value is the number of its copies that no pending take can remove.
        let surplus_now = |value| self.held.get(&value).copied().unwrap_or(0) - self.count(Take(value));
        let mut surplus: HashMap<ValueId, i64> = HashMap::default();
        let mut needed: i64 = self.held.keys().map(|value| surplus_now(*value).max(0)).sum();
        let mut available = self.count(TakeUnknown);
        let mut best = None;
        for (passed, event) in next.iter().enumerate() {
            steps.spend(1)?;
            if needed <= available && best.is_none_or(|(fewest, _)| needed <= fewest) {
                best = Some((needed, passed));
            }
            let (value, change) = match (self.calls[event.call].op, event.is_completion) {
                _ if self.is_placed[event.call] => continue,
                (Empty, true) => break,
                (Put(value), true) => (value, 1),
                (Take(value), false) => (value, -1),
                (op, is_completion) => {
                    available += i64::from(op == TakeUnknown && !is_completion);
                    continue;
                }
            };
            let surplus = surplus.entry(value).or_insert_with(|| surplus_now(value));
            needed += (*surplus + change).max(0) - (*surplus).max(0);
            *surplus += change;
        }
        best.map(|(_, passed)| passed).ok_or(STUCK)
    }

    /// Removes all values, and places the takes that found nothing.
    fn drain(&mut self) -> Option<()> {
        let mut left = 0;
        for (value, held) in std::mem::take(&mut self.held) {
            for _ in 0..held {
                if self.place(Take(value)).is_none() {
                    left += 1;
                }
            }
        }
        for _ in 0..left {
            self.place(TakeUnknown)?;
        }
        while self.place(Empty).is_some() {}
        Some(())
    }
}
