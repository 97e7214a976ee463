//! Makes the episode in progress the last one, once the budget of the test's batch is spent.
//!
//! That episode keeps its faults, its recovery and its audit. No further stage opens, and the load ends with the recovery.

use std::cell::Cell;
use std::future::pending;
use std::time::Duration;

use ordalia_history::nanos;
use ordalia_nemesis::FaultHandle;
use tokio::sync::{Notify, watch};

use super::FaultInjector;

/// Whether the budget is spent.
#[derive(Default)]
pub(crate) struct BudgetEnd {
    has_come: Cell<bool>,
    /// Not a `watch` channel, whose receivers consume random numbers of a deterministic run.
    waiters: Notify,
}

impl BudgetEnd {
    pub(crate) fn announce(&self) {
        self.has_come.set(true);
        self.waiters.notify_waiters();
    }

    pub(super) async fn wait(&self) {
        if !self.has_come.get() {
            self.waiters.notified().await;
        }
    }
}

impl FaultInjector<'_> {
    /// Whether the budget has ended before the stage of this fault opened.
    pub(super) fn is_too_late(&self, fault: FaultHandle) -> bool {
        self.budget_end.has_come.get() && self.nemesis.borrow().awaits_stage(fault)
    }

    /// Waits until the budget is spent and the cluster has recovered from the faults, which must have ended just now. Without a
    /// fault, the load is itself the episode, so this never returns.
    pub(crate) async fn wait_for_late_recovery(&self, stop: &watch::Receiver<bool>) {
        let healed_ns = nanos(self.start.elapsed());
        if !self.has_injected.get() {
            pending().await
        }
        self.budget_end.wait().await;
        self.wait_for_recovery(Duration::MAX, stop).await;
        self.audit_sessions(healed_ns).await;
    }
}
