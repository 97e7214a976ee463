//! Ends a test whose system refuses every write. No fault could put data at risk, and every later wait would time out.
//! Nodes that refuse while others serve may recover, so they only get a note.

use std::cell::RefCell;
use std::future::pending;
use std::time::Duration;

use ordalia_history::verdict::text::quoted_error;
use ordalia_store::plan::span;
use tokio::time::{Instant, sleep};

use super::Test;
use crate::load::availability::Availability;
use crate::lock;
use crate::world::{POLL_INTERVAL, World};

/// After this time without a write, the user is told what the nodes respond.
pub(super) const FIRST_WRITE_NOTICE: Duration = Duration::from_secs(5);
/// How long a new cluster may take to form. No timing covers that, because a calibration's preload waits for it.
const WARM_UP_LIMIT: Duration = Duration::from_secs(120);

impl Test<'_> {
    /// Returns how long a started cluster may take to accept a write, or `None` if nothing is known about its speed. A cluster
    /// that `serves_reads` has formed, so it gets no longer than for any other recovery.
    pub(super) fn first_write_limit(&self, serves_reads: bool) -> Option<Duration> {
        let plan = &self.settings.plan;
        let Some(timing) = plan.system_timing() else {
            let after_preload = (!self.refused_preload.is_zero()).then(|| plan.liveness());
            return plan.recovery_time.filter(|_| self.settings.is_calibration).or(after_preload);
        };
        let limit = Duration::from_millis(timing.wait_limit_ms());
        Some(if serves_reads { limit } else { limit.max(WARM_UP_LIMIT) })
    }

    pub(super) fn note_missing_write(&self, error: &str, limit: Duration) {
        self.observer.note(&format!(
            "the system has accepted no write yet ({}); waiting up to {}",
            quoted_error(error),
            span::text(Duration::from_secs(limit.as_secs()))
        ));
    }

    /// Tells the user at a calibration's first fault if nodes refuse every request, although the target does not allow that.
    pub(super) async fn note_refusing_nodes(&self, world: &World<'_>) {
        if !self.settings.is_calibration || world.groups.iter().any(|group| group.followers_refuse) {
            return;
        }
        let refusing = loop {
            if let Some(refusing) = lock(&world.followers).refusing(&world.for_clients) {
                break refusing;
            }
            sleep(POLL_INTERVAL).await;
        };
        if !refusing.is_empty() {
            let names = Vec::from_iter(refusing.iter().map(ToString::to_string)).join(", ");
            self.observer.note(&format!(
                "no request has succeeded at {names} so far, so the test may not pass; if only the leader serves, set \
                 followers_refuse = true in [client]"
            ));
        }
    }

    /// Returns why the test must end, once every write has failed for the [limit](Self::first_write_limit).
    pub(super) async fn wait_for_refusals(&self, availability: &RefCell<Availability>) -> String {
        let start = Instant::now();
        let mut has_noted = !self.refused_preload.is_zero();
        while availability.borrow().may_refuse_everything() {
            let Some(limit) = self.first_write_limit(availability.borrow().has_response()) else { break };
            let waited = self.refused_preload + start.elapsed();
            let error = availability.borrow().refusal().map(ToString::to_string);
            if let Some(error) = error {
                if waited >= limit {
                    return format!(
                        "the system refused every write for {} ({}); if it needs longer to start, set first-write-time",
                        span::text(Duration::from_secs(waited.as_secs())),
                        quoted_error(&error)
                    );
                }
                if waited >= FIRST_WRITE_NOTICE && !std::mem::replace(&mut has_noted, true) {
                    self.note_missing_write(&error, limit);
                }
            }
            sleep(POLL_INTERVAL).await;
        }
        pending().await
    }
}
