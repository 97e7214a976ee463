//! Extends a test without an explicit time limit until it has met its requirements.
//!
//! After the last planned fault, the judge reads the records so far. If a requested fault missed or no failover happened, the
//! fault that was meant to provide that evidence is injected again, for twice as long. If there are too few operations, the load
//! continues. If a failover was due and writes stopped, the fault instead lasts until another node serves or the failover limit
//! expires. The extension is bounded in rounds and in time, and ends as soon as the cluster does not recover.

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
/// The minimum length of a repeated fault, in milliseconds.
const MIN_FAULT_MS: u64 = 1_500;
/// The load after a repeated fault, and the minimum load of a round without faults.
const ROUND_LOAD: Duration = Duration::from_secs(2);

impl Test<'_> {
    /// Lets the load continue for `tail` after the last planned fault, and then for as long as evidence is missing.
    pub(super) async fn run_tail(
        &self,
        driver: &FaultInjector<'_>,
        recorder: &Recorder,
        tail: Duration,
        stop: &watch::Receiver<bool>,
    ) -> io::Result<()> {
        if !self.settings.is_extensible() {
            wait(tail, stop).await;
            return Ok(());
        }

        // Evidence only accumulates. So a test that has enough of it early in its tail ends on time.
        let check_early = async {
            wait(ROUND_LOAD.min(tail / 2), stop).await;
            self.shortfall(driver, recorder, stop).await
        };
        let (early, ()) = tokio::join!(biased; check_early, wait(tail, stop));
        if early?.is_empty() {
            return Ok(());
        }

        for round in 0..MAX_ROUNDS {
            let mut shortfall = self.shortfall(driver, recorder, stop).await?;
            // A randomized test is one of many, and the others can make up for a fault that has missed twice.
            if self.settings.plan.randomize && round > 0 {
                shortfall.faults.clear();
            }
            if shortfall.is_empty() || !self.extend(driver, &shortfall, stop).await? {
                break;
            }
        }
        Ok(())
    }

    /// What the test still lacks. It is empty if the verdict no longer depends on that.
    async fn shortfall(
        &self,
        driver: &FaultInjector<'_>,
        recorder: &Recorder,
        stop: &watch::Receiver<bool>,
    ) -> io::Result<CoverageShortfall> {
        let has_violation = self.live_check.as_ref().is_some_and(|check| check.borrow().violation.is_some());
        if *stop.borrow() || has_violation {
            return Ok(CoverageShortfall::default());
        }
        recorder.flush()?;
        let directory = self.directory.clone();
        let info = self.info.clone();
        let schedule = driver.nemesis.borrow().schedule();
        let criteria = self.workload.criteria(info.plan.claim.as_deref(), &info.target.options);

        // The clients share this thread, and must not wait while the history is read.
        let found =
            tokio::task::spawn_blocking(move || find_shortfall(&directory, &info, &schedule, &criteria))
                .await?;
        // If the records cannot be read, the final verdict reports that.
        let mut shortfall = found.unwrap_or_default();
        shortfall.faults.retain(|timed| self.can_repeat(timed));
        if self.settings.plan.randomize {
            // These have run in the background all along, so one more would miss too.
            shortfall.faults.retain(|timed| timed.fault.kind() != FaultKind::Clock);
        }
        for timed in &mut shortfall.faults {
            accept_any_crash_point(timed);
        }
        // The user's fault duration is kept, even if it is too short.
        let has_fixed_duration = self.settings.plan.fault_duration.is_some();
        shortfall.failover_tests.retain(|timed| !has_fixed_duration && self.can_repeat(timed));
        Ok(shortfall)
    }

    /// Whether one more such fault stays within what the target is assumed to tolerate.
    fn can_repeat(&self, timed: &TimedFault) -> bool {
        let effects = timed.fault.kind().effects();
        let has_crash_limit = self.target.info().fault_model.assumes.crash_limit().is_some();
        let is_limited = has_crash_limit && effects.contains(&FaultEffect::EndsProcess);
        !is_limited && !timed.fault.is_lasting() && !effects.contains(&FaultEffect::ChangesVersion)
    }

    /// Returns the faults of the next round.
    fn added_faults(&self, shortfall: &CoverageShortfall) -> Vec<TimedFault> {
        // These faults may decide the verdict, which makes the others unnecessary.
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

    /// Runs one round. Returns false if no further round can help.
    async fn extend(
        &self,
        driver: &FaultInjector<'_>,
        shortfall: &CoverageShortfall,
        stop: &watch::Receiver<bool>,
    ) -> io::Result<bool> {
        let plan = &self.settings.plan;
        let recovery_limit = Duration::from_millis(plan.system_timing().unwrap_or_default().wait_limit_ms());
        let remaining = || self.load_limit().saturating_sub(Duration::from_millis(driver.now_ms()));
        let mut faults = self.added_faults(shortfall);
        for timed in &mut faults {
            if !driver.wait_for_recovery(recovery_limit, stop).await {
                return Ok(false);
            }
            // A failover test usually ends early, so it is worth starting even if its limit does not fit.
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
            driver.run_added(alone, stop.clone()).await?;
            self.observer.schedule(&driver.nemesis.borrow().schedule());
            wait(ROUND_LOAD, stop).await;
        }

        if faults.is_empty() {
            if !driver.wait_for_recovery(recovery_limit, stop).await {
                return Ok(false);
            }
            self.observer.note("extending the test because too few operations have completed");
            wait((plan.time_limit() / 2).max(ROUND_LOAD).min(remaining()), stop).await;
        }
        Ok(plan.fault_duration.is_none() || shortfall.needs_load)
    }
}

/// Makes a repeated crash brief, and lets it hit any crash point. The operation that it has waited for may never occur.
fn accept_any_crash_point(timed: &mut TimedFault) {
    if let Fault::Crash(crash) = &mut timed.fault
        && crash.point.is_some()
    {
        crash.point = None;
        timed.for_ms = timed.for_ms.min(MIN_FAULT_MS / 2);
    }
}

/// Waits for a time, or until the load has ended.
async fn wait(time: Duration, stop: &watch::Receiver<bool>) {
    // Either outcome ends the wait.
    let _ = timeout(time, stop.clone().wait_for(|is_stopped| *is_stopped)).await;
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn a_repeated_crash_does_not_wait_for_a_rare_operation_again() {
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
