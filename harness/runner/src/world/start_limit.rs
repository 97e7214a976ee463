//! Determines how long the controller waits for nodes to start.
//!
//! A database may take a minute to start, but a misconfigured probe should be reported quickly. The timeout is
//! therefore extended only while the nodes write to their logs or use CPU time. A node that is still starting does at
//! least one of these, whereas one that has started and is merely failing a misconfigured probe does neither.

use std::time::Duration;

use ordalia_generator::Settle;
use ordalia_history::nanos;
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
    settle: Settle,
}

impl StartLimit {
    pub(super) fn new(world: &World<'_>, begun: impl Into<Instant>) -> Self {
        let begun = begun.into();
        let timeout = world.info.timing.start;
        let settle = Settle::new(0, nanos(timeout)).with_cap(nanos(timeout.saturating_mul(MAX_EXTENSION)));
        Self { begun, last_check: begun, log_bytes: 0, busy_checks: 0, settle }
    }

    /// Returns the limit that was reached, or `None` to keep waiting.
    pub(super) fn reached(&mut self, world: &World<'_>) -> Option<Duration> {
        let timing = world.info.timing;
        if timing.is_start_flexible && self.last_check.elapsed() >= CHECK_INTERVAL {
            self.check_progress(world);
        }
        let waited = self.begun.elapsed();
        self.settle.outcome(nanos(waited), false)?;
        Some(if timing.is_start_flexible { Duration::from_secs(waited.as_secs()) } else { timing.start })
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
            self.settle.note_progress(nanos(self.begun.elapsed()));
        }
    }
}
