//! Extends a test that has no explicit time limit until it meets its coverage requirements.
//!
//! After the last planned fault, the judge reads the records so far and reports what evidence is missing:
//! - If a requested fault had no effect or caused no failover, it is injected again for twice as long.
//! - If writes stopped and an expected failover did not happen in time, a *failover test* is injected: a fault that
//!   lasts until another node serves clients or the failover limit expires.
//! - If there are too few operations, the load simply continues.
//!
//! The number of extensions and their total duration are limited, and they stop as soon as the cluster fails to
//! recover.

use std::io;
use std::time::Duration;

use ordalia_history::FaultEffect;
use ordalia_history::verdict::text::duration;
use ordalia_judge::{CoverageShortfall, find_shortfall};
use ordalia_nemesis::{Fault, FaultKind, TimedFault};
use ordalia_store::plan::span;
use tokio::sync::watch;
use tokio::time::timeout;

use super::Test;
use crate::Recorder;
use crate::faults::FaultInjector;

/// The maximum number of extensions.
const MAX_ROUNDS: usize = 3;
/// The minimum duration of a repeated fault.
const MIN_FAULT_MS: u64 = 1_500;
/// How long the load runs after a repeated fault. Also the minimum length of an extension that only adds load.
const ROUND_LOAD: Duration = Duration::from_secs(2);

impl Test<'_> {
    /// Lets the load continue for `tail` after the last planned fault, and then for as long as evidence is missing.
    pub(super) async fn run_tail(
        &self,
        injector: &FaultInjector<'_>,
        recorder: &Recorder,
        tail: Duration,
        stop: &watch::Receiver<bool>,
    ) -> io::Result<()> {
        if !self.settings.is_extensible() {
            wait(tail, stop).await;
            return Ok(());
        }

        // Check early in the tail. Evidence only accumulates, so a test that already has enough can end on time.
        let check_early = async {
            wait(ROUND_LOAD.min(tail / 2), stop).await;
            self.shortfall(injector, recorder, stop).await
        };
        let (early, ()) = tokio::join!(biased; check_early, wait(tail, stop));
        if early?.is_empty() {
            return Ok(());
        }

        for round in 0..MAX_ROUNDS {
            let mut shortfall = self.shortfall(injector, recorder, stop).await?;
            // In a randomized test, repeat an ineffective fault only once. The other runs in its batch can supply the
            // missing evidence.
            if self.settings.plan.randomize && round > 0 {
                shortfall.faults.clear();
            }
            if shortfall.is_empty() || !self.extend(injector, &shortfall, stop).await? {
                break;
            }
        }
        Ok(())
    }

    /// Returns the evidence that is still missing. The result is empty if the test is to end anyway.
    async fn shortfall(
        &self,
        injector: &FaultInjector<'_>,
        recorder: &Recorder,
        stop: &watch::Receiver<bool>,
    ) -> io::Result<CoverageShortfall> {
        let has_violation = self.live_check.as_ref().is_some_and(|check| check.borrow().violation.is_some());
        if *stop.borrow() || has_violation || injector.is_out_of_time.get() {
            return Ok(CoverageShortfall::default());
        }
        recorder.flush()?;
        let directory = self.directory.clone();
        let info = self.info.clone();
        let schedule = injector.nemesis.borrow().schedule();
        let criteria = self.workload.criteria(info.plan.claim.as_deref(), &info.target.options);

        // Read the history on another thread, so that the clients on this one are not blocked.
        let found =
            tokio::task::spawn_blocking(move || find_shortfall(&directory, &info, &schedule, &criteria))
                .await?;
        // Read errors are left for the final verdict to report.
        let mut shortfall = found.unwrap_or_default();
        shortfall.faults.retain(|timed| self.can_repeat(timed));
        if self.settings.plan.randomize {
            // Do not repeat clock faults. They have run in the background throughout, so one more would not help.
            shortfall.faults.retain(|timed| timed.fault.kind() != FaultKind::Clock);
        }
        for timed in &mut shortfall.faults {
            accept_any_crash_point(timed);
        }
        // Skip failover tests if the user has fixed the fault duration, because they would have to run for longer.
        let has_fixed_duration = self.settings.plan.fault_duration.is_some();
        shortfall.failover_tests.retain(|timed| !has_fixed_duration && self.can_repeat(timed));
        Ok(shortfall)
    }

    /// Returns whether repeating a fault stays within the target's fault model.
    fn can_repeat(&self, timed: &TimedFault) -> bool {
        let effects = timed.fault.kind().effects();
        let has_crash_limit = self.target.info().fault_model.assumes.crash_limit().is_some();
        let is_limited = has_crash_limit && effects.contains(&FaultEffect::EndsProcess);
        !is_limited && !timed.fault.is_lasting() && !effects.contains(&FaultEffect::ChangesVersion)
    }

    /// Returns the faults to inject in the next extension.
    fn added_faults(&self, shortfall: &CoverageShortfall) -> Vec<TimedFault> {
        // Run only the failover tests if there are any. They may decide the verdict, making other faults unnecessary.
        if !shortfall.failover_tests.is_empty() {
            return shortfall.failover_tests.clone();
        }
        let mut faults = shortfall.faults.clone();
        for timed in &mut faults {
            let doubled_ms = timed.for_ms.saturating_mul(2).max(MIN_FAULT_MS);
            timed.for_ms = self.settings.plan.fault_duration.map_or(doubled_ms, span::in_ms);
        }
        faults
    }

    /// Extends the test once. Returns false if a further extension cannot help.
    async fn extend(
        &self,
        injector: &FaultInjector<'_>,
        shortfall: &CoverageShortfall,
        stop: &watch::Receiver<bool>,
    ) -> io::Result<bool> {
        let plan = &self.settings.plan;
        let recovery_limit = Duration::from_millis(plan.system_timing().unwrap_or_default().wait_limit_ms());
        let remaining = || self.load_limit().saturating_sub(Duration::from_millis(injector.now_ms()));
        let mut faults = self.added_faults(shortfall);
        for timed in &mut faults {
            if !injector.wait_for_recovery(recovery_limit, stop).await {
                return Ok(false);
            }
            // A failover test usually ends early, so start it even if its full duration exceeds the remaining time.
            if !shortfall.failover_tests.is_empty() {
                let available_ms = span::in_ms(remaining().saturating_sub(2 * ROUND_LOAD));
                timed.for_ms = timed.for_ms.min(available_ms.max(MIN_FAULT_MS));
            }
            if Duration::from_millis(timed.for_ms).saturating_add(ROUND_LOAD) > remaining() {
                return Ok(false);
            }
            let length = duration(timed.for_ms.saturating_mul(1_000_000));
            self.observer.note(&format!(
                "extending the test to gather more evidence: {} for {length}",
                timed.label(None)
            ));
            let alone = TimedFault { wait: None, round: None, requests: 0, ..timed.clone() };
            injector.run_added(alone, stop.clone()).await?;
            self.observer.schedule(&injector.nemesis.borrow().schedule());
            wait(ROUND_LOAD, stop).await;
        }

        if faults.is_empty() {
            if !injector.wait_for_recovery(recovery_limit, stop).await {
                return Ok(false);
            }
            self.observer.note("extending the test because too few operations have completed");
            wait((plan.time_limit() / 2).max(ROUND_LOAD).min(remaining()), stop).await;
        }
        Ok(plan.fault_duration.is_none() || shortfall.needs_load)
    }
}

/// Shortens a repeated crash and lets it hit any crash point, because the original point may never be reached.
fn accept_any_crash_point(timed: &mut TimedFault) {
    if let Fault::Crash(crash) = &mut timed.fault
        && crash.point.is_some()
    {
        crash.point = None;
        timed.for_ms = timed.for_ms.min(MIN_FAULT_MS / 2);
    }
}

/// Sleeps for `time`, or until the load ends.
async fn wait(time: Duration, stop: &watch::Receiver<bool>) {
    // Either outcome ends the wait.
    let _ = timeout(time, stop.clone().wait_for(|is_stopped| *is_stopped)).await;
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn repeated_crash_accepts_any_crash_point() {
        let crash = |for_ms: u64, point: Option<&str>| -> TimedFault {
            let targets = json!({"nodes": ["n1"]});
            let fault = json!({"id": 0, "at_ms": 0, "for_ms": for_ms, "kind": "crash", "targets": targets, "point": point});
            from_value(fault).unwrap()
        };
        let mut timed = crash(6_000, Some("rare"));
        accept_any_crash_point(&mut timed);
        assert_eq!(timed, crash(750, None));
    }
}
