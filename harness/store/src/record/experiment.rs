//! `experiment.json`: how often a smaller test repeats the finding of a real run, with and without each of its faults.

use std::fmt;

use ordalia_history::verdict::text::many;
use serde::{Deserialize, Serialize};

use crate::metrics::Proportion;

const ROTATION: &str = "the partitions that let each node lead in turn";

/// How often the repetitions of one test had the finding.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Repeats {
    /// The runs in which the checker of the finding failed.
    pub failed: u8,
    /// The valid runs.
    pub passed: u8,
    /// The runs that were unknown, or had only another finding. They are evidence for nothing.
    pub undecided: u8,
}

/// A fault of the smallest test, and what the test does without it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Control {
    /// The number of the fault in the schedule of the run that has this file.
    pub fault: u64,
    /// The name of its kind, such as `partition`.
    pub kind: String,
    /// What it does in the smallest test, such as `kill leader`.
    pub label: String,
    /// When it begins in the smallest test, in milliseconds since the start of the load.
    pub at_ms: u64,
    /// How long it lasts there, in milliseconds.
    pub for_ms: u64,
    /// The repetitions without this fault.
    pub without: Repeats,
}

/// The result of `shrink`. It is stored in the run that was shrunk, and in a failing run of the smallest test.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Experiment {
    /// The checker whose failure counts as the finding.
    pub checker: String,
    /// The length of the load of the smallest test, in milliseconds.
    pub time_limit_ms: u64,
    /// The number of its clients.
    pub concurrency: usize,
    /// Its faults, in order of time.
    pub faults: Vec<Control>,
    /// Whether all repetitions ended with the partitions that let each node lead in turn. These may be a cause too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub rotate_leaders: bool,
    /// Its repetitions with all of these faults. The run by which it was chosen is not among them.
    pub repeats: Repeats,
    /// Its runs with ordinary processes, if the other runs were made in the deterministic engine. A wrong emulation would
    /// repeat perfectly too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ordinary: Option<Repeats>,
    /// A failing run of the smallest test, relative to the run that has this file. Absent if that is this run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub smallest: Option<String>,
}

impl Repeats {
    /// The number of runs that failed or passed.
    pub fn decided(self) -> u32 {
        u32::from(self.failed) + u32::from(self.passed)
    }

    /// The failures among the runs that failed or passed.
    pub fn proportion(self) -> Proportion {
        Proportion::new(self.failed.into(), self.decided().into())
    }

    /// Whether these runs fail more often than `control`, by Fisher's exact test (one-sided, at the level 0.05).
    pub fn exceeds(self, control: Self) -> bool {
        self.proportion().p_value_above(control.proportion()) < 0.05
    }
}

/// `9 of 10`, without the runs that are undecided.
impl fmt::Display for Repeats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.proportion().fmt(f)
    }
}

impl Experiment {
    /// The name of the file in the directory of a run.
    pub const FILE: &str = "experiment.json";

    /// Whether the finding repeats, and is rarer without each of the faults than chance explains.
    pub fn is_conclusive(&self) -> bool {
        self.repeats.failed > 0 && self.faults.iter().all(|fault| self.repeats.exceeds(fault.without))
    }

    fn write_rates(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let test = if self.smallest.is_some() { "a smaller test" } else { "this test" };
        write!(f, "{test} fails {} times ", self.repeats)?;
        let controls = self.faults.iter().filter(|fault| fault.without.decided() > 0);
        match &self.faults[..] {
            [] if self.rotate_leaders => write!(f, "with no fault but {ROTATION}"),
            [] => f.write_str("without any fault"),
            [fault] => {
                write!(f, "with this one {}", fault.kind)?;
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
impl fmt::Display for Experiment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.repeats {
            Repeats { failed: 0, passed: 0, .. } => {
                f.write_str("Not shown by experiment: no repetition has a verdict")?
            }
            Repeats { failed: 0, passed, .. } => {
                let test =
                    if self.smallest.is_some() { "a smaller test that had it once" } else { "the same test" };
                write!(
                    f,
                    "Not shown by experiment: the finding did not repeat in {} of {test}",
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
                    f.write_str(". So the finding also has a rarer cause")?;
                }
                if self.rotate_leaders && !self.faults.is_empty() {
                    write!(f, ". All of them also had {ROTATION}")?;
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
        match self.ordinary {
            None => Ok(()),
            Some(Repeats { failed: 0, passed: 0, .. }) => {
                f.write_str(" With ordinary processes, no run had a verdict.")
            }
            Some(Repeats { failed: 0, passed, .. }) => write!(
                f,
                " NOT confirmed with ordinary processes: it did not fail in {}, so it is rare there, or an artefact of the engine.",
                many(passed, "run")
            ),
            Some(repeats) => {
                write!(f, " Confirmed with ordinary processes: it has failed in {repeats} runs there.")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_ten(failed: u8) -> Repeats {
        Repeats { failed, passed: 10 - failed, undecided: 0 }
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
            !of_ten(10).exceeds(Repeats { undecided: 10, ..Repeats::default() })
                && !of_ten(0).exceeds(of_ten(10))
        );
        let most = Repeats { failed: u8::MAX, passed: u8::MAX, undecided: u8::MAX };
        assert!(!most.exceeds(most));
    }

    #[test]
    fn the_sentence_claims_only_what_was_shown() {
        let experiment = |repeats, controls: &[Repeats]| {
            let control = |&without| Control {
                fault: 0,
                kind: "kill".into(),
                label: "kill n2".into(),
                at_ms: 1,
                for_ms: 1,
                without,
            };
            let faults = controls.iter().map(control).collect();
            Experiment {
                checker: String::new(),
                time_limit_ms: 1,
                concurrency: 1,
                faults,
                rotate_leaders: false,
                repeats,
                ordinary: None,
                smallest: None,
            }
        };
        let sentence = |repeats, controls: &[Repeats]| experiment(repeats, controls).to_string();
        for controls in [&[][..], &[of_ten(0)]] {
            let said = Experiment { rotate_leaders: true, ..experiment(of_ten(9), controls) }.to_string();
            assert!(said.contains(ROTATION) && !said.contains("without any fault"), "{said}");
        }
        assert_eq!(
            sentence(of_ten(9), &[of_ten(0)]),
            "Shown by experiment: this test fails 9 of 10 times with this one kill, 0 of 10 without it."
        );
        assert_eq!(
            sentence(of_ten(10), &[of_ten(3)]),
            "Shown by experiment: this test fails 10 of 10 times with this one kill, 3 of 10 without it. \
             So the finding also has a rarer cause."
        );
        assert_eq!(
            sentence(of_ten(1), &[]),
            "Shown by experiment: this test fails 1 of 10 times without any fault."
        );
        assert!(
            sentence(of_ten(9), &[of_ten(0), of_ten(8)])
                .starts_with("Not shown by experiment: this test fails 9 of 10 times with these 2")
        );
        assert!(sentence(of_ten(0), &[]).ends_with("did not repeat in 10 runs of the same test."));
        let unknown = Repeats { undecided: 10, ..Repeats::default() };
        assert!(sentence(of_ten(9), &[unknown]).starts_with(
            "Not shown by experiment: this test fails 9 of 10 times with this one kill. Not counted: 10 runs"
        ));
    }
}
