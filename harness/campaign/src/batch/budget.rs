//! The time that a batch may take.

use std::time::{Duration, Instant};

/// A clock with a limit. It starts with the command, so it also covers a calibration.
#[derive(Clone, Copy, Debug)]
pub struct TimeBudget {
    started: Instant,
    /// The time that earlier processes have used.
    earlier: Duration,
    /// No test starts after this much time.
    pub limit: Option<Duration>,
    /// The tests in progress are stopped after this much time.
    pub cutoff: Option<Duration>,
}

impl TimeBudget {
    /// Starts a budget without a cutoff.
    pub fn new(limit: Option<Duration>) -> Self {
        Self { started: Instant::now(), earlier: Duration::ZERO, limit, cutoff: None }
    }

    /// Returns the same clock with another limit.
    #[must_use]
    pub fn with_limit(self, limit: Duration) -> Self {
        Self { limit: Some(limit), ..self }
    }

    /// Also counts the time of earlier processes.
    #[must_use]
    pub fn after(self, earlier: Duration) -> Self {
        Self { earlier, ..self }
    }

    /// Returns the time used so far.
    pub fn elapsed(&self) -> Duration {
        self.earlier.saturating_add(self.started.elapsed())
    }

    /// Returns the time until the limit, if there is one.
    pub fn remaining(&self) -> Option<Duration> {
        Some(self.limit?.saturating_sub(self.elapsed()))
    }

    /// Returns whether the limit is reached.
    pub fn is_spent(&self) -> bool {
        self.remaining() == Some(Duration::ZERO)
    }

    pub(super) fn is_overdue(&self) -> bool {
        self.cutoff.is_some_and(|cutoff| self.elapsed() >= cutoff)
    }
}
