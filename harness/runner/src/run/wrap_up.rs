//! Bounds how long a test continues after an interrupt or a violation.
//!
//! Either event ends the load and gives the remaining phases a few seconds. A fast system completes them, which yields
//! better evidence. With a slow system they are abandoned, and the run is judged without its recovery and final phase.

use std::future::pending;
use std::time::Duration;

use ordalia_history::FaultEffect;
use ordalia_store::record::Phase;
use tokio::sync::watch;
use tokio::time::sleep;

use super::Test;

const AFTER_INTERRUPT: Duration = Duration::from_secs(2);
const AFTER_VIOLATION: Duration = Duration::from_secs(6);

/// Waits until the user interrupts the test.
pub(super) async fn interrupted(mut interrupt: watch::Receiver<bool>) {
    if interrupt.wait_for(|is_interrupted| *is_interrupted).await.is_err() {
        pending().await
    }
}

impl Test<'_> {
    /// Returns a future that completes when the remaining phases must be abandoned.
    pub(super) fn wrap_up_deadline(&self) -> impl Future<Output = ()> + use<> {
        // Stopping the cluster undoes most faults. Custom faults, and faults in a cluster that outlives the test, must
        // be healed before the phases can be abandoned.
        let has_custom_faults = self
            .schedule
            .faults
            .iter()
            .any(|timed| timed.fault.kind().effects().contains(&FaultEffect::Custom));
        let must_heal = has_custom_faults || self.is_adopted();
        let mut has_healed = self.has_healed.subscribe();
        let interrupt = self.interrupt.clone();
        let live_check = self.live_check.clone();
        let fail_fast = self.settings.plan.fail_fast;

        let after_interrupt = async {
            interrupted(interrupt).await;
            sleep(AFTER_INTERRUPT).await;
        };
        let after_violation = async move {
            live_check?.wait_for(|check| fail_fast && check.violation.is_some()).await.ok()?;
            sleep(AFTER_VIOLATION).await;
            Some(())
        };
        let mut outage = self.outage.subscribe();
        let after_outage = async move {
            outage.wait_for(Option::is_some).await.ok()?;
            sleep(AFTER_VIOLATION).await;
            Some(())
        };
        async move {
            tokio::select! {
                biased;
                () = after_interrupt => {}
                Some(()) = after_violation => {}
                Some(()) = after_outage => {}
            }
            // The sender outlives the phases.
            let _ = has_healed.wait_for(|has_healed| *has_healed || !must_heal).await;
        }
    }

    /// Marks the run as ended early if the user has interrupted it, so that it cannot pass.
    pub(super) fn note_interrupt(&mut self) {
        if *self.interrupt.borrow() {
            self.info.ended_early.get_or_insert_with(|| "it was interrupted".to_owned());
        }
    }

    /// Completes the record of a test whose phases were abandoned at `now_ns`.
    pub(super) fn record_abandonment(&mut self, now_ns: u64) {
        self.note_interrupt();
        if self.info.phases.iter().any(|phase| phase.name == Phase::FINAL) {
            return;
        }
        if self.info.phases.is_empty() {
            self.info.phases.push(Phase { name: "load".to_owned(), start_ns: 0, end_ns: now_ns });
            self.info.load_ms = Some(now_ns / 1_000_000);
        }
        // The cluster did not get its full liveness limit to recover, so discard the incomplete results.
        self.info.was_cut_short = true;
        self.info.heal = None;
        self.info.final_reads = None;
        self.info.findings.extend(self.target.inspector().findings());
    }
}
