//! Fault handling during calibration, which stops injecting faults as soon as a wait times out.
//!
//! Injecting a fault into a cluster that has not recovered would distort the measurement, and each further
//! wait would take minutes.

use std::cell::Cell;
use std::time::Duration;

use ordalia_history::nanos;
use ordalia_nemesis::{FaultRecord, Schedule};
use tokio::sync::watch;
use tokio::time::sleep;

use super::FaultInjector;
use crate::world::POLL_INTERVAL;

/// The progress of a calibration.
pub(crate) struct Calibration {
    /// How long to wait for the cluster to recover from each fault.
    limit: Duration,
    /// The faults that last until a failover.
    failovers: Vec<u64>,
    /// The number of faults recorded so far.
    begun: Cell<u64>,
    has_missed_failover: Cell<bool>,
    has_missed_recovery: Cell<bool>,
}

impl Calibration {
    /// Creates a calibration that waits up to `limit` for each recovery.
    pub(crate) fn new(schedule: &Schedule, limit: Duration) -> Self {
        Self {
            limit,
            failovers: schedule
                .faults
                .iter()
                .filter(|timed| timed.until.is_some())
                .map(|timed| timed.id)
                .collect(),
            begun: Cell::new(0),
            has_missed_failover: Cell::new(false),
            has_missed_recovery: Cell::new(false),
        }
    }

    pub(super) fn note(&self, record: &FaultRecord) {
        self.begun.set(record.fault + 1);
        if self.failovers.contains(&record.fault) && record.evidence.trigger_fired() == Some(false) {
            self.has_missed_failover.set(true);
        }
    }

    /// Whether the wait for a failover or a recovery has timed out.
    pub(super) fn has_timed_out(&self) -> bool {
        self.has_missed_failover.get() || self.has_missed_recovery.get()
    }

    /// Returns the planned schedule without the faults that never started.
    pub(crate) fn injected(&self, planned: &Schedule) -> Schedule {
        let mut schedule = planned.clone();
        schedule.faults.retain(|timed| timed.id < self.begun.get());
        schedule
    }
}

impl FaultInjector<'_> {
    /// Returns whether a calibration has timed out waiting for the recovery that began at `since_ns`. After a timeout,
    /// no more faults are injected.
    pub(super) fn gives_up_recovery(&self, since_ns: u64) -> bool {
        let Some(calibration) = &self.calibration else { return false };
        if nanos(self.start.elapsed()).saturating_sub(since_ns) >= nanos(calibration.limit) {
            calibration.has_missed_recovery.set(true);
        }
        calibration.has_missed_recovery.get()
    }

    /// Waits for the cluster to recover from a calibration's last fault. Does nothing outside calibration.
    pub(crate) async fn wait_for_last_recovery(&self, stop: &watch::Receiver<bool>) {
        if let Some(calibration) = &self.calibration
            && !calibration.has_missed_recovery.get()
        {
            // Ignore the result: a timeout can be inferred later from the duration of the load phase.
            self.wait_for_recovery(calibration.limit, stop).await;
        }
    }

    /// Waits until a node exits unexpectedly.
    pub(crate) async fn wait_for_crash(&self) {
        while !self.world.nodes.iter().any(|node| self.world.has_crashed(*node)) {
            sleep(5 * POLL_INTERVAL).await;
        }
    }
}
