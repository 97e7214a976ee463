//! Lets a fault that has removed a leader last until the failover, if that takes longer than planned.
//!
//! A fault that ended on time could not tell a slow failover from one that never happens.

use std::cell::RefCell;
use std::time::Duration;

use ordalia_generator::Settle;
use ordalia_history::nanos;
use ordalia_nemesis::FaultHandle;
use tokio::sync::watch;
use tokio::time::sleep;

use super::FaultInjector;
use crate::world::POLL_INTERVAL;

/// How long a fault stays after a late failover, so that the status monitor sees the new leader.
const LINGER: Duration = Duration::from_millis(500);

/// The faults that wait for their failover.
#[derive(Default)]
pub(crate) struct AwaitedFailovers {
    /// Their IDs. None are left after one wait has timed out, because the others would only show the same.
    pub faults: RefCell<Vec<u64>>,
    /// How long each may wait beyond its planned end.
    pub patience: Duration,
    /// Whether no fault follows a wait that has timed out.
    pub is_miss_final: bool,
}

impl FaultInjector<'_> {
    /// If a fault is due to end, but writes have not resumed without its node, waits until they do.
    pub(super) async fn await_failover(&self, fault: FaultHandle, stop: &watch::Receiver<bool>) {
        let Some(is_served) = self.overdue_failover(fault) else { return };
        tracing::info!("no other node has taken over yet, so the fault stays in force");
        let settle = Settle::new(nanos(self.start.elapsed()), nanos(self.failovers.patience));
        while !*stop.borrow() && settle.outcome(nanos(self.start.elapsed()), is_served()).is_none() {
            sleep(POLL_INTERVAL).await;
        }
        if is_served() {
            sleep(LINGER).await;
        } else {
            self.failovers.faults.take();
            self.has_failed.set(self.has_failed.get() || self.failovers.is_miss_final);
        }
        self.nemesis.borrow_mut().set_end(fault, self.now_ms());
    }

    /// If a fault has reached its end without its failover, returns the test for that failover.
    fn overdue_failover(&self, fault: FaultHandle) -> Option<impl Fn() -> bool> {
        let nemesis = self.nemesis.borrow();
        nemesis.id(fault).filter(|id| self.failovers.faults.borrow().contains(id))?;
        let (start_ms, injection) = nemesis.active(fault)?;
        let end_ms = nemesis.end_ms(fault);
        let removed = injection.removed(&self.world.nodes);
        let availability = self.availability?;
        // A lease may keep the other nodes serving at first.
        let since_ns = nanos(Duration::from_millis(start_ms.midpoint(end_ms)));
        let is_served = move || availability.borrow().has_write_without(&removed, since_ns);
        (self.now_ms() >= end_ms && !is_served()).then_some(is_served)
    }
}
