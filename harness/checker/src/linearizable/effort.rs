//! Limits on the steps of a search. Unlike limits of time, they end a search at the same point on every machine.

use std::cell::Cell;

use super::{BudgetLimit, BudgetTracker};

/// Steps between two checks of the clock, and two reports of progress.
const STEPS_PER_REPORT: u64 = 4096;

/// The number of steps a search may take. A step is a small unit of work, such as a cache lookup.
///
/// A search earns more steps by linearizing calls, so a search that is slow from the outset stops early,
/// however long the history is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StepBudget {
    /// The initial number of steps.
    pub steps: u64,
    /// The number of steps earned per completed call in the search's longest legal order.
    pub steps_per_call: u64,
}

impl StepBudget {
    /// No step limit: the search is bounded only by the overall budget.
    pub const UNLIMITED: Self = Self { steps: u64::MAX, steps_per_call: 0 };

    /// Multiplies the step limits by `factor`.
    #[must_use]
    pub fn times(self, factor: u64) -> Self {
        Self {
            steps: self.steps.saturating_mul(factor),
            steps_per_call: self.steps_per_call.saturating_mul(factor),
        }
    }
}

/// Counts a search's steps, enforces the time limit and reports progress.
#[derive(Debug)]
pub struct StepCounter<'a> {
    tracker: &'a BudgetTracker,
    allowance: StepBudget,
    /// The steps up to the last report, and those since.
    spent: Cell<u64>,
    recent: Cell<u64>,
    /// The most completed calls that this search has placed.
    placed: Cell<u64>,
    /// The most that this or an earlier search of the same history has reported.
    reported: Cell<u64>,
}

impl<'a> StepCounter<'a> {
    /// Creates a step counter for the first search of a history.
    pub fn new(tracker: &'a BudgetTracker, budget: StepBudget) -> Self {
        Self::after(0, tracker, budget)
    }

    /// The effort of a search after others, which have reported so many calls as placed.
    pub(super) fn after(reported: u64, tracker: &'a BudgetTracker, budget: StepBudget) -> Self {
        let zero = || Cell::new(0);
        Self {
            tracker,
            allowance: budget,
            spent: zero(),
            recent: zero(),
            placed: zero(),
            reported: reported.into(),
        }
    }

    /// Returns the budget tracker for the whole check.
    pub fn tracker(&self) -> &'a BudgetTracker {
        self.tracker
    }

    /// Charges the given number of steps to the search.
    ///
    /// # Errors
    /// Fails shortly after the step or time limit is reached, or after the check is interrupted.
    #[inline]
    pub fn spend(&self, steps: usize) -> Result<(), BudgetLimit> {
        self.recent.set(self.recent.get() + steps as u64);
        if self.recent.get() < STEPS_PER_REPORT { Ok(()) } else { self.check() }
    }

    /// Records that the search has linearized `placed` completed calls.
    #[inline]
    pub fn reach(&self, placed: usize) {
        self.placed.set(self.placed.get().max(placed as u64));
    }

    /// The most completed calls that were in an order.
    pub(super) fn placed(&self) -> usize {
        self.placed.get() as usize
    }

    #[cold]
    fn check(&self) -> Result<(), BudgetLimit> {
        self.report();
        self.tracker.check_time()?;
        let earned = self.allowance.steps_per_call.saturating_mul(self.placed.get());
        let allowed = self.allowance.steps.saturating_add(earned);
        if self.spent.get() > allowed { Err(BudgetLimit::Steps(allowed)) } else { Ok(()) }
    }

    /// Reports the progress. Returns the number of calls that all searches of the history have reported.
    pub(super) fn report(&self) -> u64 {
        let steps = self.recent.take();
        let before = self.reported.get();
        self.spent.set(self.spent.get() + steps);
        self.reported.set(before.max(self.placed.get()));
        self.tracker.advance(self.reported.get() - before);
        self.tracker.count_steps(steps);
        self.reported.get()
    }
}

impl Drop for StepCounter<'_> {
    fn drop(&mut self) {
        self.report();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::{Budget, CheckProgress};

    #[test]
    fn a_search_earns_steps_by_placing_calls() {
        let tracker = BudgetTracker::new(&Budget::default());
        let steps = StepCounter::new(&tracker, StepBudget { steps: 10_000, steps_per_call: 100 });
        assert_eq!(steps.spend(9_000), Ok(()));
        steps.reach(50);
        assert_eq!((steps.spend(6_000), steps.spend(5_000)), (Ok(()), Err(BudgetLimit::Steps(15_000))));
    }

    #[test]
    fn calls_that_are_placed_again_are_reported_once() {
        let progress = Arc::new(CheckProgress::default());
        progress.expect(100);
        let tracker = BudgetTracker::with_progress(&Budget::default(), Arc::clone(&progress));
        let mut reported = 0;
        for placed in [30, 20, 40] {
            let steps = StepCounter::after(reported, &tracker, StepBudget::UNLIMITED);
            steps.reach(placed);
            steps.spend(7).unwrap();
            reported = steps.report();
        }
        assert_eq!((progress.read(), progress.steps()), ((40, 100), 21));
    }
}
