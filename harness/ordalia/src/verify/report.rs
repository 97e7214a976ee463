//! The evidence about a fix, and the conclusion that follows from it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;

use ordalia_checker::Verdict;
use ordalia_history::verdict::text::{many, shorten};
use ordalia_store::metrics::Proportion;
use ordalia_store::record::ReproductionCounts;
use serde::Serialize;

use super::rates::{is_rarer, ruled_out_rate, runs_to_rule_out};
use super::{MIN_RUNS, NEARBY_TESTS, ProgramChange, is_measured};
use crate::rerun::{FindingKind, SIGNIFICANCE, chance_of_passing, needed_runs};

/// Whether a fix works.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Conclusion {
    /// The test passed too often for chance, and similar tests passed too. It may still fail at a rate below
    /// [`VerifyReport::ruled_out_rate`].
    Fixed,
    /// The test or a similar one has a violation.
    StillFails,
    /// No test had a violation, but that is not enough evidence.
    Inconclusive,
}

impl Conclusion {
    /// Returns the verdict that has the same exit status.
    pub fn verdict(self) -> Verdict {
        match self {
            Self::Fixed => Verdict::Valid,
            Self::StillFails => Verdict::Invalid,
            Self::Inconclusive => Verdict::Unknown,
        }
    }
}

/// A rerun with a violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Failure {
    pub run: PathBuf,
    /// The checker that failed, if its finding is not the original one.
    pub other_checker: Option<String>,
    /// Whether the run is a variant of the test, which suggests a partial fix.
    pub is_nearby: bool,
}

/// What the reruns of a failing test have shown.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Evidence {
    pub finding: FindingKind,
    pub program: ProgramChange,
    /// The target options that have changed since the run.
    pub options: BTreeMap<String, String>,
    /// The keys and scripts whose change may have weakened the test.
    pub weakened: BTreeSet<String>,
    /// The reruns of the test before the fix, without the run itself.
    pub before: ReproductionCounts,
    /// The reruns of an earlier attempt at a fix, in which the finding recurred.
    pub partial: ReproductionCounts,
    /// The reruns of the test after the fix.
    pub after: ReproductionCounts,
    /// The variants of the test after the fix.
    pub nearby: ReproductionCounts,
    /// The first rerun with a violation.
    pub failure: Option<Failure>,
    /// Why the latest rerun that tested too little was replaced by another.
    pub thin: Option<String>,
    /// Why a rerun with the fix has no verdict. It may hide a violation, so no other run can replace it.
    pub undecided: Option<String>,
    /// Whether a power loss has caused the finding, and the values have disappeared from the files that it affects.
    pub has_moved_data: bool,
}

impl Evidence {
    /// The evidence before any rerun.
    pub(super) fn new(finding: FindingKind, program: ProgramChange) -> Self {
        Self {
            finding,
            program,
            options: BTreeMap::new(),
            weakened: BTreeSet::new(),
            before: ReproductionCounts::default(),
            partial: ReproductionCounts::default(),
            after: ReproductionCounts::default(),
            nearby: ReproductionCounts::default(),
            failure: None,
            thin: None,
            undecided: None,
            has_moved_data: false,
        }
    }

    /// Whether anything may have changed that could be a fix.
    pub(super) fn may_have_fix(&self) -> bool {
        self.program != ProgramChange::Unchanged || !self.options.is_empty()
    }

    /// How often the test failed before the fix. The run itself was selected for its failure, so it counts only if no rerun has
    /// failed.
    fn rate_before(&self) -> Proportion {
        if self.before.failed > 0 {
            return self.before.proportion();
        }
        Proportion::new(1, u64::from(self.before.passed) + 1)
    }

    /// The number of reruns that the fixed program must pass. They must also tell it from an earlier attempt at a fix.
    fn needed_runs(&self) -> u64 {
        let needed = needed_runs(self.rate_before()).max(MIN_RUNS.into());
        if self.partial.failed == 0 {
            return needed;
        }
        needed.max(runs_to_rule_out(self.partial.proportion().rate()))
    }

    /// Returns why the evidence does not show a fix, although no run has failed.
    fn shortcoming(&self) -> Option<String> {
        if !self.weakened.is_empty() {
            let names = Vec::from_iter(self.weakened.iter().map(String::as_str)).join(", ");
            return Some(format!(
                "the test may have become weaker, because of a change to {names}; undo that change, or use \
                 `ordalia search` if it is intended"
            ));
        }
        if !self.may_have_fix() {
            return Some(
                "the finding did not recur, but the program is unchanged, so the bug is rare".to_owned(),
            );
        }
        if let Some(why) = &self.undecided {
            return Some(format!("a run has no verdict, and may hide a violation: {}", shorten(why, 300)));
        }
        if self.has_moved_data {
            return Some(
                "the written values no longer appear in the data directory, so a power loss cannot show whether they are synced; \
                 if they are just encoded differently, use `ordalia search`"
                    .to_owned(),
            );
        }
        let passed = u64::from(self.after.passed);
        if passed == 0 && self.thin.is_none() {
            return Some(
                "no rerun reached its end in time; check with `ordalia run --replay` that the system still serves \
                 requests, or use a longer --budget"
                    .to_owned(),
            );
        }
        let lacking = if passed < self.needed_runs() {
            format!(
                "the test must pass {} runs, and has passed {passed} so far, as have {} of {NEARBY_TESTS} similar tests",
                self.needed_runs(),
                self.nearby.passed
            )
        } else if self.nearby.passed < NEARBY_TESTS {
            format!("{NEARBY_TESTS} similar tests must pass, and {} have so far", self.nearby.passed)
        } else {
            return None;
        };
        Some(match &self.thin {
            Some(why) => format!(
                "no run has failed, but {lacking}; some runs tested too little: {}",
                shorten(why, 300)
            ),
            None if passed < self.needed_runs() && !is_measured(self.before) => format!(
                "no run has failed, but {lacking}; use a longer --budget, or first verify without the fix, which \
                 measures the failure rate so that fewer runs may suffice"
            ),
            None => format!("no run has failed, but {lacking}; use a longer --budget"),
        })
    }

    pub(super) fn conclude(self) -> VerifyReport {
        let (conclusion, reason) = match (&self.failure, self.shortcoming()) {
            (Some(failure), _) => (Conclusion::StillFails, self.describe_failure(failure)),
            (None, Some(why)) => (Conclusion::Inconclusive, why),
            (None, None) => (Conclusion::Fixed, String::new()),
        };
        let chance = chance_of_passing(self.rate_before(), self.after.passed.into());
        let confidence = (conclusion == Conclusion::Fixed).then_some(1.0 - chance);
        let failing_run = self.failure.as_ref().map(|failure| failure.run.clone());
        // A run without a verdict may have been a failure, and moved data is not tested at all.
        let ruled_out_rate = ruled_out_rate(self.after.passed).filter(|_| !self.is_settled());
        let summary = String::new();
        let mut report =
            VerifyReport { conclusion, confidence, ruled_out_rate, failing_run, summary, evidence: self };
        report.summary = report.describe(&reason);
        report
    }

    fn describe_failure(&self, failure: &Failure) -> String {
        let place = if failure.is_nearby { "a similar test" } else { "the same test" };
        match &failure.other_checker {
            Some(checker) => format!("{place} has a different violation ({checker})"),
            None if failure.is_nearby => {
                format!("the finding recurred in {place}, so the fix is only partial")
            }
            None if is_rarer(self.after, self.before) => {
                format!("the finding has become rarer, but recurred in {place}")
            }
            None => format!("the finding recurred in {place}"),
        }
    }
}

/// The result of verifying a fix. Its `Display` is the summary that `ordalia verify` prints.
#[derive(Clone, Debug, Serialize)]
#[must_use = "check the conclusion, or call `assert_fixed`"]
pub struct VerifyReport {
    /// Whether the fix works.
    pub conclusion: Conclusion,
    /// For a fix that works, one minus the p-value of Fisher's exact test on the failure rates before and after it. At least 0.99.
    pub confidence: Option<f64>,
    /// The fraction of runs above which failure rates of the test are ruled out, with 99 % confidence. A rarer failure is still
    /// possible. `None` unless every rerun that counts has passed.
    pub ruled_out_rate: Option<f64>,
    /// The directory of a run that still fails.
    pub failing_run: Option<PathBuf>,
    summary: String,
    #[serde(flatten)]
    evidence: Evidence,
}

impl VerifyReport {
    /// Asserts that the fix works.
    ///
    /// # Panics
    /// Panics with the summary if the test still fails, or if the evidence is inconclusive.
    #[track_caller]
    pub fn assert_fixed(&self) {
        assert!(self.conclusion == Conclusion::Fixed, "{self}");
    }

    fn describe(&self, reason: &str) -> String {
        let Evidence { finding, program, options, before, partial, after, nearby, .. } = &self.evidence;
        let bound = self.ruled_out_rate.map(percent_above);
        let headline = match self.conclusion {
            Conclusion::Fixed => {
                format!("FIXED, or rarer than {} of runs", bound.as_deref().unwrap_or_default())
            }
            Conclusion::StillFails => format!("STILL FAILS: {reason}"),
            Conclusion::Inconclusive => format!("INCONCLUSIVE: {reason}"),
        };
        let mut lines = vec![format!("verify      {headline}"), format!("finding     {finding}")];
        lines.push(format!("program     {program}"));
        for (name, value) in options {
            lines.push(format!("option      --{name} {value}"));
        }
        lines.push(match before.decided() {
            0 => "before      the test failed once; its failure rate was not measured".to_owned(),
            _ => format!("before      the test failed {}", describe_counts(*before)),
        });
        if partial.failed > 0 {
            lines.push(format!(
                "earlier     with another attempt at a fix, it failed {}",
                describe_counts(*partial)
            ));
        }
        if *after != ReproductionCounts::default() {
            lines.push(format!("after       the test failed {}", describe_counts(*after)));
        }
        if *nearby != ReproductionCounts::default() {
            lines.push(format!(
                "similar     tests with longer or different faults failed {}",
                describe_counts(*nearby)
            ));
        }
        if let Some(bound) = bound {
            let confidence = (1.0 - SIGNIFICANCE) * 100.0;
            lines.push(format!(
                "ruled out   failure rates above {bound}, with {confidence:.0} % confidence; a longer --budget lowers this bound"
            ));
        }
        if let Some(run) = &self.failing_run {
            lines.push(format!("report      {}", run.join("report/index.html").display()));
        }
        lines.join("\n")
    }
}

/// Formats a rate with two digits. It is rounded up, so that it never claims too much.
fn percent_above(rate: f64) -> String {
    let percent = rate * 100.0;
    let decimals = (1.0 - percent.log10().floor()).max(0.0);
    let scale = 10_f64.powf(decimals);
    format!("{:.*} %", decimals as usize, (percent * scale).ceil() / scale)
}

fn describe_counts(counts: ReproductionCounts) -> String {
    match counts.undecided {
        0 => format!("{counts} times"),
        more => {
            format!("{counts} times; not counted: {} without a verdict on this finding", many(more, "run"))
        }
    }
}

impl fmt::Display for VerifyReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.summary)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counts(failed: u16, passed: u16) -> ReproductionCounts {
        ReproductionCounts { failed, passed, undecided: 0 }
    }

    /// A test that failed in half of its runs, and has passed everything since its program changed.
    fn fixed() -> Evidence {
        let finding =
            FindingKind { checker: "lost-writes".to_owned(), kind: "lost".to_owned(), accepted: Vec::new() };
        Evidence {
            before: counts(5, 5),
            after: counts(0, 12),
            nearby: counts(0, 12),
            ..Evidence::new(finding, ProgramChange::Changed("server.py has changed".to_owned()))
        }
    }

    #[test]
    fn enough_passes_show_a_fix() {
        let report = fixed().conclude();
        assert!(report.summary.starts_with("verify      FIXED, or rarer than 32 % of runs"), "{report}");
    }

    #[test]
    fn more_passes_lower_the_bound() {
        let bounds = [99, 459, 10_000].map(|passed| {
            let report = Evidence { after: counts(0, passed), ..fixed() }.conclude();
            percent_above(report.ruled_out_rate.unwrap())
        });
        assert_eq!(bounds, ["4.6 %", "1.00 %", "0.047 %"]);
    }

    #[test]
    fn a_weaker_test_is_never_fixed() {
        let report = Evidence { weakened: ["durable".to_owned()].into(), ..fixed() }.conclude();
        assert_eq!(report.conclusion, Conclusion::Inconclusive);
    }

    #[test]
    fn a_fix_must_rule_out_the_rate_of_an_earlier_attempt() {
        assert_eq!(Evidence { partial: counts(1, 99), ..fixed() }.needed_runs(), 459);
    }

    #[test]
    fn a_change_need_not_be_known() {
        let evidence = Evidence { program: ProgramChange::Unknown(String::new()), ..fixed() };
        assert_eq!(evidence.conclude().conclusion, Conclusion::Fixed);
    }

    #[test]
    fn too_few_passes_for_the_failure_rate_are_inconclusive() {
        let evidence = Evidence { after: counts(0, 11), ..fixed() };
        assert_eq!(evidence.conclude().conclusion, Conclusion::Inconclusive);
    }

    #[test]
    fn an_unmeasured_failure_is_assumed_to_be_rare() {
        assert_eq!(Evidence { before: counts(0, 0), ..fixed() }.needed_runs(), 99);
    }

    #[test]
    fn an_unchanged_program_is_never_fixed() {
        let evidence = Evidence { program: ProgramChange::Unchanged, ..fixed() };
        assert_eq!(evidence.conclude().conclusion, Conclusion::Inconclusive);
    }

    #[test]
    fn a_fix_is_not_shown_without_the_similar_tests() {
        let evidence = Evidence { nearby: counts(0, 11), ..fixed() };
        assert_eq!(evidence.conclude().conclusion, Conclusion::Inconclusive);
    }

    #[test]
    fn a_run_without_a_verdict_is_not_cancelled_by_the_passes() {
        let evidence = Evidence { undecided: Some("the checker ran out of time".to_owned()), ..fixed() };
        assert_eq!(evidence.conclude().conclusion, Conclusion::Inconclusive);
    }

    #[test]
    fn another_violation_is_not_cancelled_by_the_passes() {
        let failure =
            Failure { run: "run".into(), other_checker: Some("liveness".to_owned()), is_nearby: true };
        assert_eq!(
            Evidence { failure: Some(failure), ..fixed() }.conclude().conclusion,
            Conclusion::StillFails
        );
    }
}
