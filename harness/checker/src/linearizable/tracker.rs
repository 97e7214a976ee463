//! The time and memory that a check has used of its budget.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use thiserror::Error;

use crate::{Budget, CheckProgress};

/// The limit that was reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum BudgetLimit {
    /// The wall-clock time limit was reached.
    #[error("the time limit of {0:?} was reached")]
    Time(Duration),
    /// The working memory limit, in bytes, was reached.
    #[error("the memory limit of {0} bytes was reached")]
    Memory(u64),
    /// The search reached its step limit for this round.
    #[error("the limit of {0} steps was reached")]
    Steps(u64),
    /// The algorithm cannot decide this history, for the given reason.
    #[error("the algorithm does not apply: {0}")]
    NotApplicable(&'static str),
    /// The check was interrupted externally.
    #[error("the check was interrupted")]
    Interrupted,
}

impl BudgetLimit {
    /// Returns whether this limit prevents every algorithm from continuing.
    pub fn ends_check(self) -> bool {
        matches!(self, Self::Time(_) | Self::Interrupted)
    }
}

/// The budget of one check, shared by all its searches.
#[derive(Debug)]
pub struct BudgetTracker {
    progress: Arc<CheckProgress>,
    budget: Budget,
    /// `None` if the time limit is too large for the clock.
    deadline: Option<Instant>,
    used_bytes: AtomicU64,
}

impl BudgetTracker {
    /// Creates a tracker and starts its timer.
    pub fn new(budget: &Budget) -> Self {
        Self::with_progress(budget, Arc::default())
    }

    /// Creates a tracker that reports the check's progress, and starts its timer.
    pub fn with_progress(budget: &Budget, progress: Arc<CheckProgress>) -> Self {
        let deadline = Instant::now().checked_add(budget.time);
        Self { progress, budget: *budget, deadline, used_bytes: AtomicU64::new(0) }
    }

    /// Creates a smaller budget for a speculative attempt, capped at the given time and memory and at the
    /// time remaining. The attempt's memory is not charged to this budget, so the caller must reserve
    /// `memory_bytes` while it runs.
    #[must_use]
    pub fn slice(&self, time: Duration, memory_bytes: u64) -> Self {
        let left = self.deadline.map_or(Duration::MAX, |end| end.saturating_duration_since(Instant::now()));
        let memory_bytes = memory_bytes.min(self.budget.memory_bytes);
        let silent = self.progress.silent();
        Self::with_progress(&Budget { time: time.min(left), memory_bytes }, Arc::new(silent))
    }

    /// Returns the limits for the whole check.
    pub fn budget(&self) -> &Budget {
        &self.budget
    }

    /// Reports that `calls` more completed calls have been decided.
    pub fn advance(&self, calls: u64) {
        self.progress.advance(calls);
    }

    /// Reports that a search has taken so many more steps.
    pub(super) fn count_steps(&self, steps: u64) {
        self.progress.count_steps(steps);
    }

    /// Verifies that the check may continue.
    ///
    /// # Errors
    /// Fails if the time limit has been reached or the check was interrupted.
    pub fn check_time(&self) -> Result<(), BudgetLimit> {
        if self.progress.is_interrupted() || crate::shutdown::is_shutting_down() {
            return Err(BudgetLimit::Interrupted);
        }
        match self.deadline {
            Some(deadline) if Instant::now() >= deadline => Err(BudgetLimit::Time(self.budget.time)),
            _ => Ok(()),
        }
    }

    /// Creates a memory reservation, which returns its memory to the budget when dropped.
    pub fn reservation(&self) -> MemoryReservation<'_> {
        MemoryReservation { tracker: self, bytes: 0 }
    }
}

/// The memory that one search has reserved.
#[derive(Debug)]
pub struct MemoryReservation<'a> {
    tracker: &'a BudgetTracker,
    bytes: u64,
}

impl MemoryReservation<'_> {
    /// Reserves memory. Call this before allocating.
    ///
    /// # Errors
    /// Fails, without reserving anything, if there is not enough memory left.
    pub fn charge(&mut self, bytes: usize) -> Result<(), BudgetLimit> {
        let bytes = bytes as u64;
        let limit = self.tracker.budget.memory_bytes;
        let fits = |used: u64| used.checked_add(bytes).filter(|sum| *sum <= limit);
        let taken = self.tracker.used_bytes.try_update(Ordering::Relaxed, Ordering::Relaxed, fits);
        taken.map_err(|_| BudgetLimit::Memory(limit))?;
        self.bytes += bytes;
        Ok(())
    }

    /// Returns memory to the budget.
    pub fn release(&mut self, bytes: usize) {
        let bytes = (bytes as u64).min(self.bytes);
        self.bytes -= bytes;
        self.tracker.used_bytes.fetch_sub(bytes, Ordering::Relaxed);
    }
}

impl Drop for MemoryReservation<'_> {
    fn drop(&mut self) {
        self.tracker.used_bytes.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_is_shared_and_returned() {
        let tracker = BudgetTracker::new(&Budget { time: Duration::MAX, memory_bytes: 100 });
        let mut first = tracker.reservation();
        let mut second = tracker.reservation();
        assert_eq!(first.charge(80), Ok(()));
        assert_eq!(second.charge(21), Err(BudgetLimit::Memory(100)));
        first.release(10);
        assert_eq!(second.charge(21), Ok(()));
        drop((first, second));
        assert_eq!(tracker.reservation().charge(100), Ok(()));
    }

    #[test]
    fn an_interrupt_ends_a_check_and_its_slices() {
        let progress = Arc::new(CheckProgress::default());
        let tracker = BudgetTracker::with_progress(&Budget::default(), Arc::clone(&progress));
        let slice = tracker.slice(Duration::MAX, 1);
        assert_eq!((tracker.check_time(), slice.check_time()), (Ok(()), Ok(())));
        progress.interrupt();
        assert_eq!(tracker.check_time(), Err(BudgetLimit::Interrupted));
        assert_eq!(slice.check_time(), Err(BudgetLimit::Interrupted));
        assert_eq!(slice.slice(Duration::MAX, 1).check_time(), Err(BudgetLimit::Interrupted));
    }

    #[test]
    fn a_slice_is_limited_by_the_remaining_budget() {
        let whole = BudgetTracker::new(&Budget { time: Duration::ZERO, memory_bytes: 100 });
        let slice = whole.slice(Duration::MAX, 1_000);
        assert_eq!(*slice.budget(), Budget { time: Duration::ZERO, memory_bytes: 100 });
        let endless = BudgetTracker::new(&Budget { time: Duration::MAX, memory_bytes: 100 });
        let slice = endless.slice(Duration::from_secs(7), 10);
        assert_eq!(*slice.budget(), Budget { time: Duration::from_secs(7), memory_bytes: 10 });
    }

    #[test]
    fn a_time_limit_of_zero_fails_at_once_and_an_infinite_one_never() {
        let zero = BudgetTracker::new(&Budget { time: Duration::ZERO, memory_bytes: 0 });
        assert_eq!(zero.check_time(), Err(BudgetLimit::Time(Duration::ZERO)));
        assert_eq!(BudgetTracker::new(&Budget { time: Duration::MAX, memory_bytes: 0 }).check_time(), Ok(()));
    }
}
