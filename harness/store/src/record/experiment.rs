//! `experiment.json`: how often a smaller test reproduces a real run's finding, with and without each of its
//! faults.

use std::fmt;
use std::num::NonZeroUsize;

use ordalia_history::verdict::text::many;
use serde::{Deserialize, Serialize};

use crate::metrics::Proportion;

const ROTATION: &str = "the partitions used to rotate the leader";

/// How often reruns of a test reproduced the finding.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReproductionCounts {
    /// The runs in which the checker of the finding failed.
    pub failed: u16,
    /// The valid runs.
    pub passed: u16,
    /// The number of runs that were unknown or produced only a different finding. These provide no evidence
    /// either way.
    pub undecided: u16,
}

/// A fault in the minimized test, and the outcome of control runs without it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultAblation {
    /// The number of the fault in the schedule of the run that has this file.
    pub fault: u64,
    /// The name of its kind, such as `partition`.
    pub kind: String,
    /// The fault's label in the minimized test, such as `kill leader`.
    pub label: String,
    /// When the fault starts in the minimized test, in milliseconds since the start of the load.
    pub at_ms: u64,
    /// The fault's duration in the minimized test, in milliseconds.
    pub for_ms: u64,
    /// The repetitions without this fault.
    pub without: ReproductionCounts,
}

/// The result of `shrink`. It is stored in the run that was shrunk, and in a failing run of the smallest test.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShrinkExperiment {
    /// The checker whose failure counts as the finding.
    pub checker: String,
    /// The length of the load of the smallest test, in milliseconds.
    pub time_limit_ms: u64,
    /// The number of clients in the minimized test.
    pub concurrency: usize,
    /// The minimized test's faults, in chronological order.
    pub faults: Vec<FaultAblation>,
    /// Whether every rerun ended with the partitions used to rotate the leader, which may also be a cause.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub rotate_leaders: bool,
    /// The number of tests that preceded every rerun on its cluster. They were not minimized, and may also be a cause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earlier_tests: Option<NonZeroUsize>,
    /// Reruns of the minimized test with all of its faults, excluding the run that led to its selection.
    pub repeats: ReproductionCounts,
    /// Native reruns of the minimized test, if the other runs used the deterministic engine. These guard
    /// against emulation bugs, which would also reproduce perfectly.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub native: Option<ReproductionCounts>,
    /// The path to a failing run of the minimized test, relative to the run containing this file. Absent if
    /// they are the same run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub smallest: Option<String>,
}

impl ReproductionCounts {
    /// Returns the number of runs that failed or passed.
    pub fn decided(self) -> u32 {
        u32::from(self.failed) + u32::from(self.passed)
    }

    /// Returns the proportion of failures among the runs that failed or passed.
    pub fn proportion(self) -> Proportion {
        Proportion::new(self.failed.into(), self.decided().into())
    }

    /// Returns true if these runs fail more often than `control`, according to a one-sided Fisher's exact
    /// test at the 0.05 level.
    pub fn exceeds(self, control: Self) -> bool {
        self.proportion().p_value_above(control.proportion()) < 0.05
    }
}

/// `9 of 10`, without the runs that are undecided.
impl fmt::Display for ReproductionCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.proportion().fmt(f)
    }
}

impl ShrinkExperiment {
    /// The name of the file in the directory of a run.
    pub const FILE: &str = "experiment.json";

    /// Returns true if the finding reproduces and becomes significantly rarer when any one fault is removed.
    pub fn is_conclusive(&self) -> bool {
        self.repeats.failed > 0 && self.faults.iter().all(|fault| self.repeats.exceeds(fault.without))
    }

    fn write_rates(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let test = if self.smallest.is_some() { "a smaller test" } else { "this test" };
        write!(f, "{test} fails {} times ", self.repeats)?;
        let controls = self.faults.iter().filter(|fault| fault.without.decided() > 0);
        match &self.faults[..] {
            [] if self.rotate_leaders => write!(f, "with no faults other than {ROTATION}"),
            [] if self.earlier_tests.is_some() => f.write_str("without a fault of its own"),
            [] => f.write_str("without any fault"),
            [fault] => {
                write!(f, "with just this {}", fault.kind)?;
                controls.into_iter().try_for_each(|fault| write!(f, ", {} without it", fault.without))
            }
            all => {
                write!(f, "with these {}", many(all.len(), "fault"))?;
                controls
                    .into_iter()
                    .try_for_each(|fault| write!(f, ", {} without “{}”", fault.without, fault.label))
            }
        }
    }
}

/// What the repetitions show, in one or two sentences.
impl fmt::Display for ShrinkExperiment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.repeats {
            ReproductionCounts { failed: 0, passed: 0, .. } => {
                f.write_str("Not shown by experiment: none of the reruns produced a verdict")?
            }
            ReproductionCounts { failed: 0, passed, .. } => {
                let test = if self.smallest.is_some() {
                    "a smaller test that had triggered it once"
                } else {
                    "the same test"
                };
                write!(
                    f,
                    "Not shown by experiment: the finding did not recur in {} of {test}",
                    many(passed, "run")
                )?;
            }
            _ => {
                f.write_str(if self.is_conclusive() {
                    "Shown by experiment: "
                } else {
                    "Not shown by experiment: "
                })?;
                self.write_rates(f)?;
                if self.is_conclusive() && self.faults.iter().any(|fault| fault.without.failed > 0) {
                    f.write_str(". The finding therefore has another, rarer cause")?;
                }
                if self.rotate_leaders && !self.faults.is_empty() {
                    write!(f, ". All of these runs also included {ROTATION}")?;
                }
                if let Some(count) = self.earlier_tests {
                    let tests = many(count.get(), "earlier test");
                    write!(
                        f,
                        ". Each run followed {tests} on its cluster, whose load and faults were not shrunk"
                    )?;
                }
            }
        }
        let series = self.faults.iter().map(|fault| fault.without).chain([self.repeats]);
        match series.map(|repeats| u64::from(repeats.undecided)).sum() {
            0 => f.write_str(".")?,
            more => {
                write!(f, ". Not counted: {} with an unknown verdict or another finding.", many(more, "run"))?
            }
        }
        let lacks_runs =
            |fault: &FaultAblation| fault.without.failed == 0 && !self.repeats.exceeds(fault.without);
        if self.repeats.failed > 0 && self.faults.iter().any(lacks_runs) {
            f.write_str(
                " There were too few runs without a fault to rule out chance; `shrink` continues them.",
            )?;
        }
        match self.native {
            None => Ok(()),
            Some(ReproductionCounts { failed: 0, passed: 0, .. }) => {
                f.write_str(" Under native execution, no run produced a verdict.")
            }
            Some(ReproductionCounts { failed: 0, passed, .. }) => write!(
                f,
                " NOT confirmed under native execution: the test did not fail in {}, so the failure is \
                 either rare outside the deterministic engine or an artefact of it.",
                many(passed, "run")
            ),
            Some(repeats) => {
                write!(f, " Confirmed under native execution: the test failed in {repeats} runs.")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_ten(failed: u16) -> ReproductionCounts {
        ReproductionCounts { failed, passed: 10 - failed, undecided: 0 }
    }

    #[test]
    fn a_difference_counts_only_if_chance_does_not_explain_it() {
        // The probabilities are 0.043, 0.105, 0.029 and 0.070.
        let pairs = [(4, 0), (3, 0), (9, 4), (9, 5)];
        assert_eq!(
            pairs.map(|(with, without)| of_ten(with).exceeds(of_ten(without))),
            [true, false, true, false]
        );
        assert!(
            !of_ten(10).exceeds(ReproductionCounts { undecided: 10, ..ReproductionCounts::default() })
                && !of_ten(0).exceeds(of_ten(10))
        );
        let most = ReproductionCounts { failed: u16::MAX, passed: u16::MAX, undecided: u16::MAX };
        assert!(!most.exceeds(most));
    }

    #[test]
    fn the_sentence_claims_only_what_was_shown() {
        let experiment = |repeats, controls: &[ReproductionCounts]| {
            let control = |&without| FaultAblation {
                fault: 0,
                kind: "kill".into(),
                label: "kill n2".into(),
                at_ms: 1,
                for_ms: 1,
                without,
            };
            let faults = controls.iter().map(control).collect();
            ShrinkExperiment {
                checker: String::new(),
                time_limit_ms: 1,
                concurrency: 1,
                faults,
                rotate_leaders: false,
                earlier_tests: None,
                repeats,
                native: None,
                smallest: None,
            }
        };
        let sentence = |repeats, controls: &[ReproductionCounts]| experiment(repeats, controls).to_string();
        for controls in [&[][..], &[of_ten(0)]] {
            let said =
                ShrinkExperiment { rotate_leaders: true, ..experiment(of_ten(9), controls) }.to_string();
            assert!(said.contains(ROTATION) && !said.contains("without any fault"), "{said}");
        }
        assert_eq!(
            sentence(of_ten(9), &[of_ten(0)]),
            "Shown by experiment: this test fails 9 of 10 times with just this kill, 0 of 10 without it."
        );
        assert_eq!(
            sentence(of_ten(10), &[of_ten(3)]),
            "Shown by experiment: this test fails 10 of 10 times with just this kill, 3 of 10 without it. \
             The finding therefore has another, rarer cause."
        );
        assert_eq!(
            sentence(of_ten(1), &[]),
            "Shown by experiment: this test fails 1 of 10 times without any fault."
        );
        assert!(
            sentence(of_ten(9), &[of_ten(0), of_ten(8)])
                .starts_with("Not shown by experiment: this test fails 9 of 10 times with these 2")
        );
        assert!(sentence(of_ten(10), &[ReproductionCounts::default()]).contains("too few runs without"));
        assert!(sentence(of_ten(0), &[]).ends_with("did not recur in 10 runs of the same test."));
        let unknown = ReproductionCounts { undecided: 10, ..ReproductionCounts::default() };
        assert!(sentence(of_ten(9), &[unknown]).starts_with(
            "Not shown by experiment: this test fails 9 of 10 times with just this kill. Not counted: 10 runs"
        ));
    }
}
