//! Ends the faults of a test at a session that hangs in a recovered cluster.
//!
//! Nearly any further fault would close the session's connection or change the leader, and so hide the hang from the
//! [check at the end of the run](crate::load::sessions).

use std::time::Duration;

use ordalia_generator::{Settle, Settled};
use ordalia_history::nanos;
use tokio::time::sleep;

use super::FaultInjector;
use crate::world::POLL_INTERVAL;

/// A session is taken to be stuck if it still hangs at the end of the wait, and at least this many of its requests have.
const STUCK_REQUESTS: usize = 3;

/// How long a stage waits for a session that has hung.
#[derive(Clone, Copy)]
pub(crate) struct SessionLimits {
    pub next_request: Duration,
    pub recovery: Duration,
}

impl FaultInjector<'_> {
    /// Waits until the load has shown whether the sessions that hung during the last faults work again. Those faults were healed
    /// at `since_ns`.
    pub(super) async fn audit_sessions(&self, since_ns: u64) {
        let Some((availability, limits)) = self.availability.zip(self.session_limits) else {
            return;
        };
        let now_ns = || nanos(self.start.elapsed());
        let mut settle = Settle::new(now_ns(), nanos(limits.next_request)).with_cap(nanos(limits.recovery));
        let mut most = 0;
        loop {
            let Some(hangs) = availability.borrow().sessions.hangs_since(since_ns) else { return };
            if hangs > most {
                most = hangs;
                settle.note_progress(now_ns());
            }
            match settle.outcome(now_ns(), false) {
                None => sleep(POLL_INTERVAL).await,
                Some(Settled::StillMoving) if hangs >= STUCK_REQUESTS => break,
                Some(_) => return,
            }
        }
        tracing::warn!("a session hangs although the cluster has recovered, so no further fault is injected");
        availability.borrow_mut().sessions.has_stopped_faults = true;
    }

    /// Whether a session still hung at the end of an audit. No further fault then begins.
    pub(super) fn has_stuck_session(&self) -> bool {
        self.availability.is_some_and(|availability| availability.borrow().sessions.has_stopped_faults)
    }
}
