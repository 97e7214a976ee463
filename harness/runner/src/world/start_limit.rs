//! Determines how long the controller waits for nodes to start.
//!
//! A database may take a minute to start, but a misconfigured probe should be reported quickly. The timeout is
//! therefore extended only while the nodes write to their logs or use CPU time. A node that is still starting does at
//! least one of these, whereas one that has started and is merely failing a misconfigured probe does neither.

use std::time::Duration;

use tokio::time::Instant;

use super::World;
use crate::placement::proc_stat;

/// The maximum timeout, as a multiple of the default.
const MAX_EXTENSION: u32 = 6;
/// How often to check the nodes for progress.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// CPU use counts as progress only if this many consecutive checks find a busy node. A single check may just catch a
/// node responding to a probe.
const BUSY_CHECKS: u32 = 6;

/// The timeout for one wait, which may be extended while the nodes make progress.
pub(super) struct StartLimit {
    begun: Instant,
    last_check: Instant,
    /// The total size of the logs at the last check.
    log_bytes: u64,
    /// The number of consecutive checks that found a busy node.
    busy_checks: u32,
    last_progress: Instant,
}

impl StartLimit {
    pub(super) fn new(begun: impl Into<Instant>) -> Self {
        let begun = begun.into();
        Self { begun, last_check: begun, log_bytes: 0, busy_checks: 0, last_progress: begun }
    }

    /// Returns the limit that was reached, or `None` to keep waiting.
    pub(super) fn reached(&mut self, world: &World<'_>) -> Option<Duration> {
        let timing = world.info.timing;
        let waited = self.begun.elapsed();
        if !timing.is_start_flexible {
            return (waited > timing.start).then_some(timing.start);
        }

        if self.last_check.elapsed() >= CHECK_INTERVAL {
            self.check_progress(world);
        }
        let is_over = self.last_progress.elapsed() > timing.start || waited > timing.start * MAX_EXTENSION;
        is_over.then_some(Duration::from_secs(waited.as_secs()))
    }

    /// Checks whether any node has made progress. All nodes are included, because one may be waiting idly for another.
    fn check_progress(&mut self, world: &World<'_>) {
        self.last_check = Instant::now();
        let logs = world.launches.values().filter_map(|launch| std::fs::metadata(&launch.log_file).ok());
        let log_bytes = logs.map(|log| log.len()).sum();

        // Processes on remote hosts cannot be inspected.
        let local = world.nodes.iter().filter(|node| world.placement.host_directory(**node).is_none());
        let is_busy = local.filter_map(|node| world.placement.pid(*node)).any(proc_stat::is_busy);
        self.busy_checks = if is_busy { self.busy_checks + 1 } else { 0 };

        if log_bytes != self.log_bytes || self.busy_checks >= BUSY_CHECKS {
            self.log_bytes = log_bytes;
            self.last_progress = self.last_check;
        }
    }
}
