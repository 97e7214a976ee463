//! Repeats the final reads until the [eventual](Checker::is_eventual) properties hold.
//!
//! A built-in workload can tell from a single result that data is missing. A custom property is known only to its
//! checker, so the driver checks the whole history after each round of reads. These checks decide only when to
//! stop reading. The verdict comes from the recorded history, as always.
//!
//! All other checkers run before each further round, and a violation ends the wait. A later read therefore
//! cannot hide a safety violation, even from a checker that examines only the last read.

use ordalia_generator::{Settle, Settled};
use ordalia_history::nanos;
use ordalia_history::verdict::{Budget, Checker, CheckerScope, History, Verdict};
use ordalia_store::record::EventualWait;

use crate::{Driver, Engine};

/// The number of consecutive rounds in which a property that was late must hold. Otherwise, data that is only
/// intermittently visible would pass after one lucky read.
const CONFIRMING_ROUNDS: u32 = 4;
/// The number of confirming rounds for a property that has held and then failed again.
const CONFIRMING_ROUNDS_AFTER_RELAPSE: u32 = 20;

/// Tracks the checks of the eventual properties.
struct Progress {
    /// The smallest number of pending findings so far.
    least_pending: usize,
    /// The number of consecutive rounds without pending findings.
    streak: u32,
    /// The streak that ends the wait.
    required_streak: u32,
}

impl Progress {
    fn new() -> Self {
        Self { least_pending: usize::MAX, streak: 0, required_streak: 1 }
    }

    fn record(&mut self, pending: usize) {
        self.least_pending = self.least_pending.min(pending);
        if pending == 0 {
            self.streak += 1;
            return;
        }
        self.streak = 0;
        self.required_streak =
            if self.least_pending == 0 { CONFIRMING_ROUNDS_AFTER_RELAPSE } else { CONFIRMING_ROUNDS };
    }
}

impl<'a, E: Engine<'a>> Driver<'a, '_, E> {
    /// Waits for the eventual properties, if there are any, and records how the wait ended.
    pub(crate) async fn await_eventual_properties(&mut self) -> Result<(), E::Error> {
        // A cluster that has not recovered has already missed its limit.
        let patience_ns = self.patience_ns();
        if patience_ns > 0 && !self.checkers(true).is_empty() {
            self.engine.show_activity("final phase: reading until the eventual properties hold");
            let outcome = self.read_until_satisfied(patience_ns).await?;
            self.engine.info().eventual_wait = Some(outcome);
        }
        Ok(())
    }

    async fn read_until_satisfied(&mut self, patience_ns: u64) -> Result<EventualWait, E::Error> {
        let mut round_ns = self.engine.now_ns();
        let mut settle = Settle::new(round_ns, patience_ns).with_cap(nanos(self.final_reads_limit()));
        let mut progress = Progress::new();
        loop {
            let Some(pending) = self.check_so_far(true).await else { return Ok(EventualWait::Abandoned) };
            let now_ns = self.engine.now_ns();
            if pending < progress.least_pending {
                settle.note_progress(now_ns);
            }
            progress.record(pending);

            // A round that only confirms the properties has no time limit.
            match settle.outcome(round_ns, pending == 0) {
                Some(Settled::Done) if progress.streak >= progress.required_streak => {
                    return Ok(EventualWait::Satisfied);
                }
                Some(Settled::Stuck) => return Ok(EventualWait::Expired),
                Some(Settled::StillMoving) => return Ok(EventualWait::CutOff),
                Some(Settled::Done) | None => {}
            }

            if self.check_so_far(false).await.is_none() {
                return Ok(EventualWait::Abandoned);
            }
            if pending > 0 {
                self.pause_until(settle.retry_ns(now_ns)).await?;
            }
            if self.must_stop_waiting() {
                return Ok(EventualWait::Abandoned);
            }
            round_ns = self.engine.now_ns();
            if !self.repeat_final_operations().await? {
                return Ok(EventualWait::NothingToRepeat);
            }
        }
    }

    async fn pause_until(&mut self, until_ns: u64) -> Result<(), E::Error> {
        while self.engine.now_ns() < until_ns && !self.must_stop_waiting() {
            self.engine.tick().await?;
        }
        Ok(())
    }

    fn must_stop_waiting(&self) -> bool {
        self.engine.is_stopping() || self.engine.has_found_violation()
    }

    /// Returns either the test's eventual checkers or its other checkers.
    fn checkers(&mut self, eventual: bool) -> Vec<Box<dyn Checker>> {
        let info = self.engine.info();
        let mut checkers = self.workload.criteria(info.plan.claim.as_deref(), &info.target.options).checkers;
        // The events of real nodes are added to the history only after the run.
        checkers
            .retain(|checker| checker.is_eventual() == eventual && checker.scope() == CheckerScope::Clients);
        checkers
    }

    /// Applies [`count_pending`] to the history so far, with either the eventual checkers or the others.
    async fn check_so_far(&mut self, eventual: bool) -> Option<usize> {
        let checkers = self.checkers(eventual);
        let budget = self.engine.info().plan.budget();
        self.engine.inspect_history(move |history| count_pending(&checkers, history, &budget)).await?
    }
}

/// Counts the findings that later reads may resolve. Returns `None` if waiting is pointless, because a checker
/// has failed or has found any other violation.
fn count_pending(checkers: &[Box<dyn Checker>], history: &History, budget: &Budget) -> Option<usize> {
    let mut pending = 0;
    for checker in checkers {
        for finding in checker.check(history, budget).findings {
            if checker.is_eventual() && checker.relies_on_recovery(&finding) {
                pending += 1 + finding.omitted;
            } else if finding.valid == Verdict::Invalid {
                return None;
            }
        }
        if checker.failure().is_some() {
            return None;
        }
    }
    Some(pending)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::time::Duration;

    use ordalia_history::verdict::{Finding, HistoryView, Judgement};

    use super::*;
    use crate::testing::FakeEngine;

    const LIVENESS: Duration = Duration::from_secs(30);

    /// Returns the kinds of the violations that a checker finds in its nth check.
    type Script = fn(usize) -> Vec<&'static str>;

    #[derive(Clone)]
    struct ScriptedChecker {
        is_eventual: bool,
        script: Script,
        checks: Arc<AtomicUsize>,
    }

    impl Checker for ScriptedChecker {
        fn name(&self) -> &str {
            "scripted"
        }

        fn judge(&self, _: &HistoryView<'_>, _: &Budget) -> Judgement {
            let mut judgement = Judgement::new(Verdict::Valid);
            for kind in (self.script)(self.checks.fetch_add(1, Ordering::Relaxed)) {
                judgement.broken(kind, kind);
            }
            judgement
        }

        fn is_eventual(&self) -> bool {
            self.is_eventual
        }

        fn relies_on_recovery(&self, finding: &Finding) -> bool {
            finding.kind == "missing"
        }
    }

    /// Returns the outcome of the wait, its number of rounds, and the length of the final phase.
    fn wait(eventual: Script, safety: Script) -> (EventualWait, usize, Duration) {
        let checks = Arc::<AtomicUsize>::default();
        let eventual = ScriptedChecker { is_eventual: true, script: eventual, checks: Arc::clone(&checks) };
        let safety = ScriptedChecker { is_eventual: false, script: safety, checks: Arc::default() };
        let mut engine = FakeEngine::new();
        engine.info.plan.liveness = Some(LIVENESS);
        let info = engine.run_with(move || vec![Box::new(eventual.clone()), Box::new(safety.clone())]).info;
        let phase = info.phases.last().unwrap();
        let length = Duration::from_nanos(phase.end_ns - phase.start_ns);
        (info.eventual_wait.unwrap(), checks.load(Ordering::Relaxed), length)
    }

    fn holds(_: usize) -> Vec<&'static str> {
        Vec::new()
    }

    #[test]
    fn a_property_that_already_holds_causes_no_further_reads() {
        assert!(matches!(wait(holds, holds), (EventualWait::Satisfied, 1, _)));
    }

    #[test]
    fn a_property_that_never_holds_gets_the_liveness_limit() {
        let (outcome, _, length) = wait(|_| vec!["missing"], holds);
        assert_eq!(outcome, EventualWait::Expired);
        assert!((LIVENESS..LIVENESS * 3 / 2).contains(&length), "{length:?}");
    }

    #[test]
    fn progress_extends_the_wait() {
        let (outcome, _, length) = wait(|round| vec!["missing"; 12_usize.saturating_sub(round)], holds);
        assert_eq!(outcome, EventualWait::Satisfied);
        assert!(length > LIVENESS * 2, "{length:?}");
    }

    #[test]
    fn endless_progress_is_cut_off() {
        assert_eq!(wait(|round| vec!["missing"; 100 - round], holds).0, EventualWait::CutOff);
    }

    #[test]
    fn a_property_that_holds_intermittently_is_not_satisfied() {
        assert_eq!(
            wait(|round| vec!["missing"; usize::from(round % 3 == 0)], holds).0,
            EventualWait::Expired
        );
    }

    #[test]
    fn a_safety_violation_from_the_same_checker_ends_the_wait() {
        assert!(matches!(wait(|_| vec!["missing", "duplicate"], holds), (EventualWait::Abandoned, 1, _)));
    }

    #[test]
    fn a_transient_violation_from_another_checker_ends_the_wait() {
        let ended = wait(|_| vec!["missing"], |round| vec!["duplicate"; usize::from(round == 1)]);
        assert!(matches!(ended, (EventualWait::Abandoned, 2, _)), "{ended:?}");
    }
}
