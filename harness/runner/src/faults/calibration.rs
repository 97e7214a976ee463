//! Fault handling during calibration, which stops injecting faults as soon as a wait times out.
//!
//! Injecting a fault into a cluster that has not recovered would distort the measurement, and each further
//! wait would take minutes.

use std::cell::Cell;
use std::time::Duration;

use ordalia_history::nanos;
use ordalia_nemesis::{FaultRecord, HealTrigger, Schedule};
use tokio::sync::watch;
use tokio::time::sleep;

use super::FaultInjector;
use crate::world::POLL_INTERVAL;

/// The progress of a calibration.
pub(crate) struct Calibration {
    /// The longest wait for a recovery.
    limit: Duration,
    /// The number of faults that have left a record.
    begun: Cell<u64>,
    has_missed_failover: Cell<bool>,
    has_missed_recovery: Cell<bool>,
}

impl Calibration {
    /// A calibration that waits up to `limit` for each recovery.
    pub(crate) fn new(limit: Duration) -> Self {
        Self {
            limit,
            begun: Cell::new(0),
            has_missed_failover: Cell::new(false),
            has_missed_recovery: Cell::new(false),
        }
    }

    pub(super) fn note(&self, record: &FaultRecord) {
        self.begun.set(record.fault + 1);
        if record.evidence[HealTrigger::FIRED] == false {
            self.has_missed_failover.set(true);
        }
    }

    /// Whether the wait for a failover or a recovery has timed out.
    pub(super) fn has_timed_out(&self) -> bool {
        self.has_missed_failover.get() || self.has_missed_recovery.get()
    }

    /// The schedule without the faults that never began.
    pub(crate) fn injected(&self, planned: &Schedule) -> Schedule {
        let mut schedule = planned.clone();
        schedule.faults.retain(|timed| timed.id < self.begun.get());
        schedule
    }
}

impl FaultInjector<'_> {
    /// Whether a calibration has waited too long for the recovery that began at `since_ns`. No later fault is injected then.
    pub(super) fn gives_up_recovery(&self, since_ns: u64) -> bool {
        let Some(calibration) = &self.calibration else { return false };
        if nanos(self.start.elapsed()).saturating_sub(since_ns) >= nanos(calibration.limit) {
            calibration.has_missed_recovery.set(true);
        }
        calibration.has_missed_recovery.get()
    }

    /// Waits until the cluster of a calibration has recovered from its last fault. Returns at once in any other test.
    pub(crate) async fn wait_for_last_recovery(&self, stop: &watch::Receiver<bool>) {
        if let Some(calibration) = &self.calibration
            && !calibration.has_missed_recovery.get()
        {
            // The length of the load shows whether the wait has timed out.
            self.wait_for_recovery(calibration.limit, stop).await;
        }
    }

    /// Waits until a node has exited by itself.
    pub(crate) async fn wait_for_crash(&self) {
        while !self.world.nodes.iter().any(|node| self.world.has_crashed(*node)) {
            sleep(5 * POLL_INTERVAL).await;
        }
    }
}
