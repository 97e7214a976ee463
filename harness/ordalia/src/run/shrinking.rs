//! Shrinks failing simulated tests.

use std::time::Duration;

use ordalia_checker::{Budget, TestVerdict, Verdict};
use ordalia_nemesis::TimedFault;
use ordalia_sim::{RecordingOptions, ShrinkAttempt, ShrinkBudget, SimRun, SimSettings, SimShrinkResult};

use super::SimTest;
use crate::Error;

/// Shrinks a failing test, as long as one of these checkers fails in the same way as before. The search normally ends
/// at a limit of simulated events; `time` is an additional limit.
///
/// # Errors
/// Fails if the test cannot be run.
pub fn shrink(
    test: &SimTest,
    checkers: &[&str],
    budget: &Budget,
    time: Duration,
) -> Result<SimShrinkResult, Error> {
    shrink_if(test, checkers, budget, time, &|_| Ok(ShrinkAttempt { fails: true, events: 0 }))
}

/// Shrinks a test like [`shrink`], but each smaller failing test must also meet a condition.
///
/// # Errors
/// Fails if the test cannot be run.
pub fn shrink_if(
    test: &SimTest,
    checkers: &[&str],
    budget: &Budget,
    time: Duration,
    condition: &dyn Fn(&SimTest) -> Result<ShrinkAttempt, Error>,
) -> Result<SimShrinkResult, Error> {
    // Run the original test first, because each smaller test must fail in the same way.
    let (original_verdict, original_run, _) = test.judged(RecordingOptions::default(), budget)?;
    let was_beyond_assumptions = !original_run.info.beyond_assumptions.is_empty();

    let try_settings = |settings: &SimSettings| -> Result<ShrinkAttempt, Error> {
        let smaller = test.with(settings);
        smaller.check_size()?;
        let (verdict, SimRun { effort, info, .. }, _) =
            smaller.judged(RecordingOptions::default(), budget)?;
        // With fewer nodes or closer faults, even a correct target may fail.
        let leaves_assumptions = !was_beyond_assumptions && !info.beyond_assumptions.is_empty();
        if leaves_assumptions || !fails_like(&verdict, &original_verdict, checkers) {
            return Ok(ShrinkAttempt { fails: false, events: effort.events });
        }
        let tried = condition(&smaller)?;
        Ok(ShrinkAttempt { events: effort.events.saturating_add(tried.events), ..tried })
    };

    // A test that cannot be run does not count as failing.
    let run = |settings: &SimSettings| try_settings(settings).unwrap_or_default();
    Ok(ordalia_sim::shrink(&test.settings, ShrinkBudget::within(time), &run))
}

/// Whether one of the checkers fails in the same way as before.
fn fails_like(verdict: &TestVerdict, before: &TestVerdict, checkers: &[&str]) -> bool {
    checkers.iter().any(|name| match (verdict.checkers.get(*name), before.checkers.get(*name)) {
        (Some(now), Some(before)) => now.valid == Verdict::Invalid && now.fails_like(before),
        _ => false,
    })
}

/// Formats a test's faults: `at 2480 ms for 1000 ms: kill n2`.
pub fn fault_lines(settings: &SimSettings) -> Vec<String> {
    let line =
        |fault: &TimedFault| format!("at {} ms for {} ms: {}", fault.at_ms, fault.for_ms, fault.label(None));
    settings.schedule.faults.iter().map(line).collect()
}
