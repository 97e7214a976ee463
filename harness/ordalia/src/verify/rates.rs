//! Failure rates: those that earlier calls have measured, and those that passing runs rule out.
//!
//! Only a failure shows that a version of the program still has the bug. Runs without one may be of the fixed program, so they are
//! never taken for its rate before the fix.

use ordalia_store::record::{ConfinedPath, ReproductionCounts, read_json, write_json};

use crate::Error;
use crate::rerun::SIGNIFICANCE;

/// Returns the lowest failure rate that this many passing runs rule out: the exact one-sided confidence limit for no events.
pub(super) fn ruled_out_rate(passed: u16) -> Option<f64> {
    (passed > 0).then(|| 1.0 - SIGNIFICANCE.powf(1.0 / f64::from(passed)))
}

/// Returns the number of passing runs that rule out a failure rate.
pub(super) fn runs_to_rule_out(rate: f64) -> u64 {
    (SIGNIFICANCE.ln() / (1.0 - rate).ln()).ceil() as u64
}

/// The failure rates of one test, which are kept in the directory of its reruns.
pub(super) struct StoredRates {
    /// The reruns of the original program.
    pub before: ReproductionCounts,
    /// The reruns of the latest other version that still had the finding.
    pub partial: ReproductionCounts,
    before_file: ConfinedPath,
    partial_file: ConfinedPath,
}

impl StoredRates {
    /// Reads the rates of the test in the run `name`. `shrunk` is what `shrink` has measured, to which an earlier call may have added.
    pub fn read(directory: &ConfinedPath, name: &str, shrunk: ReproductionCounts) -> Self {
        let before_file = directory.join(format!("before-{name}.json"));
        let partial_file = directory.join(format!("partial-{name}.json"));
        let read = |file| read_json::<ReproductionCounts>(file, "a failure rate").unwrap_or_default();
        let measured = [shrunk, read(&before_file)].into_iter().filter(|counts| counts.failed > 0);
        let before = measured.max_by_key(|counts| counts.decided()).unwrap_or_default();
        Self { before, partial: read(&partial_file), before_file, partial_file }
    }

    /// Stores the reruns of one version if it has failed. They count as the original program's unless that is known to have
    /// changed, or has failed more often than chance explains.
    pub fn add(&mut self, runs: ReproductionCounts, has_changed: bool) -> Result<(), Error> {
        if runs.failed == 0 {
            return Ok(());
        }
        if has_changed || is_rarer(runs, self.before) {
            self.partial = runs;
            return Ok(write_json(&self.partial_file, &runs)?);
        }
        self.before = sum(self.before, runs);
        Ok(write_json(&self.before_file, &self.before)?)
    }
}

/// Whether `runs` have failed less often than `before`, by more than chance.
pub(super) fn is_rarer(runs: ReproductionCounts, before: ReproductionCounts) -> bool {
    before.proportion().p_value_above(runs.proportion()) <= SIGNIFICANCE
}

pub(super) fn sum(first: ReproductionCounts, second: ReproductionCounts) -> ReproductionCounts {
    ReproductionCounts {
        failed: first.failed.saturating_add(second.failed),
        passed: first.passed.saturating_add(second.passed),
        undecided: first.undecided.saturating_add(second.undecided),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counts(failed: u16, passed: u16) -> ReproductionCounts {
        ReproductionCounts { failed, passed, undecided: 0 }
    }

    #[test]
    fn a_rate_is_ruled_out_once_it_would_rarely_pass_so_many_runs() {
        assert_eq!([0.5, 0.1, 0.01].map(runs_to_rule_out), [7, 44, 459]);
        assert!(ruled_out_rate(459) < Some(0.01) && ruled_out_rate(458) > Some(0.01));
        assert_eq!(ruled_out_rate(0), None);
    }

    #[test]
    fn only_runs_of_the_original_program_are_stored_as_its_rate() {
        for (runs, has_changed, before, partial) in [
            (counts(0, 32), false, counts(10, 0), counts(0, 0)),
            (counts(1, 79), false, counts(10, 0), counts(1, 79)),
            (counts(4, 1), true, counts(10, 0), counts(4, 1)),
            (counts(4, 1), false, counts(14, 1), counts(0, 0)),
        ] {
            let root = tempfile::tempdir().unwrap();
            let directory = ConfinedPath::new(root.path());
            let read = || StoredRates::read(&directory, "test", counts(10, 0));
            read().add(runs, has_changed).unwrap();
            assert_eq!((read().before, read().partial), (before, partial), "{runs}");
        }
    }

    #[test]
    fn shrinking_a_fixed_program_measures_no_rate() {
        let root = tempfile::tempdir().unwrap();
        assert_eq!(
            StoredRates::read(&ConfinedPath::new(root.path()), "test", counts(0, 10)).before,
            counts(0, 0)
        );
    }
}
