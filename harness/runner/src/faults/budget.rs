//! Makes the episode in progress the last one, once the budget of the test's batch is spent.
//!
//! No further stage opens. The load keeps its whole tail, because that is the audit of the last episode: a session that hangs, or
//! data that a node loses soon after its restart, shows only there.

use std::cell::Cell;

use ordalia_nemesis::FaultHandle;
use tokio::sync::Notify;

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
}
