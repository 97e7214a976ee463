//! How long the controller waits for nodes that are starting.
//!
//! A database may need a minute to start, whereas a wrong probe should be reported quickly. The logs tell them apart: a node that is
//! still starting usually says so.

use std::time::Duration;

use tokio::time::Instant;

use super::World;

/// A flexible limit ends at this multiple of the default.
const MAX_EXTENSION: u32 = 6;

/// The limit of one wait.
pub(super) struct StartLimit {
    begun: Instant,
    /// The total length of the logs at the last look, and when it has last changed.
    log_bytes: u64,
    last_output: Instant,
}

impl StartLimit {
    pub(super) fn new(begun: impl Into<Instant>) -> Self {
        let begun = begun.into();
        Self { begun, log_bytes: 0, last_output: begun }
    }

    /// Returns the limit that has been reached, or `None` while the wait goes on.
    pub(super) fn reached(&mut self, world: &World<'_>) -> Option<Duration> {
        let timing = world.info.timing;
        let waited = self.begun.elapsed();
        if !timing.is_start_flexible {
            return (waited > timing.start).then_some(timing.start);
        }

        // One node may wait silently for another one, so all logs count.
        let logs = world.launches.values().filter_map(|launch| std::fs::metadata(&launch.log_file).ok());
        let log_bytes = logs.map(|log| log.len()).sum();
        if log_bytes != self.log_bytes {
            self.log_bytes = log_bytes;
            self.last_output = Instant::now();
        }
        let is_over = self.last_output.elapsed() > timing.start || waited > timing.start * MAX_EXTENSION;
        is_over.then_some(Duration::from_secs(waited.as_secs()))
    }
}
