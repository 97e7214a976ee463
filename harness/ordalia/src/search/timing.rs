//! Learns the timing of a system from the tests of a search.
//!
//! The faults of the first test end at events, so it needs no timing, and measures one. Later tests correct the failover time.

use std::time::{Duration, Instant};

use ordalia_checker::Verdict;
use ordalia_judge::{FailoverOutcome, Requirement, RequirementScope};
use ordalia_runner::Observer;
use ordalia_store::plan::{FailoverExpectation, SettingsTable, TestPlan, span};

use super::source::read_info;
use super::{Search, SearchTestResult, SearchWatcher, TestChoice};
use crate::Error;
use crate::calibration::{Calibration, rounded};
use crate::run::RealTest;
use ordalia_campaign::batch::TimeBudget;

/// Fewer failovers may all have been split votes.
const MIN_FAILOVERS: usize = 3;

/// Shows the progress of the first test, and ends its faults with the budget.
struct FirstObserver<'a> {
    observer: &'a dyn Observer,
    budget: TimeBudget,
}

impl Observer for FirstObserver<'_> {
    fn phase(&self, name: &str) {
        self.observer.phase(name);
    }

    fn note(&self, text: &str) {
        self.observer.note(text);
    }

    fn is_out_of_time(&self) -> bool {
        self.budget.is_spent()
    }
}

impl Search<'_> {
    /// Runs the test that measures the timing. Returns `None` if it was interrupted before it found a violation.
    pub(super) fn run_first_episodes(
        &self,
        test: &RealTest,
        seed: u64,
        budget: TimeBudget,
        watcher: SearchWatcher<'_>,
    ) -> Result<Option<SearchTestResult>, Error> {
        let started = Instant::now();
        let observer = FirstObserver { observer: watcher.first_test, budget };
        let Calibration { run, is_hopeless, .. } =
            match test.measure_open_settings(self.catalog, &observer, watcher.interrupted) {
                Err(_) if *watcher.interrupted.borrow() => return Ok(None),
                measured => measured?,
            };

        let workload = run.verdict.coverage().workload.clone();
        let choice = TestChoice { lead: TestChoice::FIRST.to_owned(), workload, ..TestChoice::default() };
        let mut tested = SearchTestResult::new(seed, choice, span::in_ms(budget.elapsed()));
        tested.add_verdict(&run.verdict, read_info(&run.run).as_ref(), &self.policy);
        // The next test has the same seed.
        TestChoice::FIRST.clone_into(&mut tested.row.cell);
        tested.row.wall_ms = span::in_ms(started.elapsed());
        tested.row.reproduce = run.command;
        tested.is_hopeless = is_hopeless;
        tested.keep_only_evidence(test.settings().has_sampled_kinds);
        if tested.verdict == Verdict::Invalid || tested.is_inconclusive() {
            tested.run = Some(run.run);
        }
        // The end of the budget may have left faults out, so a resumed search measures again.
        tested.timing = (!budget.is_spent()).then_some(SettingsTable(run.timing));
        Ok(Some(tested))
    }
}

impl SearchTestResult {
    /// Drops the requirements of a first test, because nobody has asked for its faults in particular. They are no evidence for
    /// the faults that a user has chosen, either.
    fn keep_only_evidence(&mut self, chooses_faults: bool) {
        if self.is_thin() && !self.is_hopeless {
            self.why = None;
        }
        let coverage = self.row.coverage.as_mut().expect("a test with a verdict has coverage");
        coverage.is_thin &= !self.is_hopeless;
        coverage.requirements.retain(|entry| {
            chooses_faults && entry.is_met() && !matches!(entry.requirement, Requirement::Step { .. })
        });
        for entry in &mut coverage.requirements {
            entry.scope = RequirementScope::Optional;
        }
        if !chooses_faults {
            coverage.faults = 0;
            coverage.longest_fault_ns = 0;
        }
    }
}

/// Returns the timing that the tests so far have shown, or `None` before the first one has measured it.
///
/// The failover time grows to the median of the later failovers. Those on a compressed clock do not count, because a slow one
/// lowers the clock's rate instead.
pub(super) fn learned_timing(tests: &[SearchTestResult]) -> Option<TestPlan> {
    let mut timing = tests.iter().find_map(|tested| tested.timing.as_ref())?.0.clone();
    let later = tests.iter().filter(|tested| !tested.choice.is_first() && !tested.is_compressed);
    let attempts = later.flat_map(|tested| &tested.coverage).flat_map(|coverage| &coverage.failover_attempts);
    let completed = attempts.filter(|attempt| attempt.outcome == FailoverOutcome::Completed);
    let mut times_ns = Vec::from_iter(completed.map(|attempt| attempt.waited_ns));
    times_ns.sort_unstable();

    if times_ns.len() >= MIN_FAILOVERS
        && let Some(planned) = timing.failover_time.and_then(FailoverExpectation::time)
    {
        let median: Duration = rounded(times_ns[(times_ns.len() - 1) / 2]);
        if median > planned {
            timing.failover_time = Some(FailoverExpectation::After(median));
        }
    }
    Some(timing)
}

#[cfg(test)]
mod tests {
    use ordalia_judge::{Coverage, FailoverAttempt};
    use ordalia_nemesis::Outage;
    use ordalia_node::NodeId;

    use super::*;

    /// The failover time in seconds after a first test with one of 2 s, and a test with these.
    fn failover_after(seconds: &[u64], is_compressed: bool) -> Option<u64> {
        let failover_time = Some(FailoverExpectation::After(Duration::from_secs(2)));
        let blank = SearchTestResult::new(0, TestChoice::default(), 0);
        let timing = Some(SettingsTable(TestPlan { failover_time, ..TestPlan::default() }));
        let attempt = |seconds: &u64| FailoverAttempt {
            fault: 0,
            label: String::new(),
            cause: Outage::Crash,
            node: NodeId::new(1),
            group: None,
            start_ns: 0,
            waited_ns: seconds * 1_000_000_000,
            outcome: FailoverOutcome::Completed,
        };
        let mut later = SearchTestResult { is_compressed, ..blank.clone() };
        let failover_attempts = seconds.iter().map(attempt).collect();
        later.row.coverage = Some(Box::new(Coverage { failover_attempts, ..Coverage::default() }));
        let learned = learned_timing(&[SearchTestResult { timing, ..blank }, later])?;
        Some(learned.failover_time?.time()?.as_secs())
    }

    #[test]
    fn the_failover_time_grows_to_the_median_in_real_time() {
        assert_eq!(failover_after(&[1, 5, 9], false), Some(5));
        for (seconds, is_compressed) in [(&[1, 1, 9][..], false), (&[9, 9], false), (&[9, 9, 9], true)] {
            assert_eq!(failover_after(seconds, is_compressed), Some(2), "{seconds:?}");
        }
    }
}
