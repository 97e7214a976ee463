//! The progress of a check.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// The progress of a check. Another thread can read it, and interrupt the check.
#[derive(Debug, Default)]
pub struct CheckProgress {
    placed: AtomicU64,
    total: AtomicU64,
    steps: AtomicU64,
    interrupted: Arc<AtomicBool>,
}

impl CheckProgress {
    /// Returns the number of completed operations checked so far, and the total. The first number may lag
    /// behind, and never exceeds the second.
    pub fn read(&self) -> (u64, u64) {
        let total = self.total.load(Ordering::Relaxed);
        (self.placed.load(Ordering::Relaxed).min(total), total)
    }

    /// Returns the total number of search steps, which keeps increasing even when no search is making
    /// progress.
    pub fn steps(&self) -> u64 {
        self.steps.load(Ordering::Relaxed)
    }

    /// Adds to the search step count.
    pub fn count_steps(&self, steps: u64) {
        self.steps.fetch_add(steps, Ordering::Relaxed);
    }

    /// Interrupts the check. It stops shortly afterwards, with an unknown verdict for anything still
    /// undecided.
    pub fn interrupt(&self) {
        self.interrupted.store(true, Ordering::Relaxed);
    }

    /// Returns whether the check was interrupted.
    pub fn is_interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }

    /// Adds operations to the total.
    pub fn expect(&self, operations: u64) {
        self.total.fetch_add(operations, Ordering::Relaxed);
    }

    /// Adds to the number of checked operations.
    pub fn advance(&self, operations: u64) {
        self.placed.fetch_add(operations, Ordering::Relaxed);
    }

    /// Creates a separate progress tracker for a speculative attempt. Interrupting this tracker also
    /// interrupts the new one.
    #[must_use]
    pub fn silent(&self) -> Self {
        Self { interrupted: Arc::clone(&self.interrupted), ..Self::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_never_exceeds_the_total() {
        let progress = CheckProgress::default();
        progress.expect(5);
        progress.advance(3);
        assert_eq!(progress.read(), (3, 5));
        progress.advance(4);
        assert_eq!(progress.read(), (5, 5));
    }
}
