//! The progress of a check.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// The progress of a check. Another thread can read it, and interrupt the check.
#[derive(Debug, Default)]
pub struct Progress {
    placed: AtomicU64,
    total: AtomicU64,
    steps: AtomicU64,
    interrupted: Arc<AtomicBool>,
}

impl Progress {
    /// The number of completed operations that are decided, and the total. The first number may lag behind,
    /// and never exceeds the second.
    pub fn read(&self) -> (u64, u64) {
        let total = self.total.load(Ordering::Relaxed);
        (self.placed.load(Ordering::Relaxed).min(total), total)
    }

    /// The steps that all searches have taken. They also grow while no search gets further.
    pub fn steps(&self) -> u64 {
        self.steps.load(Ordering::Relaxed)
    }

    /// Adds steps of a search.
    pub fn count_steps(&self, steps: u64) {
        self.steps.fetch_add(steps, Ordering::Relaxed);
    }

    /// Interrupts the check: it ends soon, and the verdict on undecided parts is unknown.
    pub fn interrupt(&self) {
        self.interrupted.store(true, Ordering::Relaxed);
    }

    /// Whether the check was interrupted.
    pub fn is_interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }

    /// Adds operations to the total.
    pub fn expect(&self, operations: u64) {
        self.total.fetch_add(operations, Ordering::Relaxed);
    }

    /// Adds operations that are decided.
    pub fn advance(&self, operations: u64) {
        self.placed.fetch_add(operations, Ordering::Relaxed);
    }

    /// A separate progress for an attempt that may fail. It is interrupted together with this one.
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
        let progress = Progress::default();
        progress.expect(5);
        progress.advance(3);
        assert_eq!(progress.read(), (3, 5));
        progress.advance(4);
        assert_eq!(progress.read(), (5, 5));
    }
}
