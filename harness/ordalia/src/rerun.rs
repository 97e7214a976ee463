//! Runs variants of an invalid run, and tells whether its finding recurs. Shrinking, replaying and verifying share this.

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use ordalia_campaign::batch::{Batch, TimeBudget};
use ordalia_campaign::{CheckerVerdict, not_valid};
use ordalia_checker::{TestVerdict, Verdict};
use ordalia_history::verdict::{Finding, LinearizabilityFailure};
use ordalia_judge::{Coverage, Requirement};
use ordalia_report::FindingSummary;
use ordalia_runner::NoopObserver;
use ordalia_store::metrics::Proportion;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{DiskFull, ReproductionCounts, RunDirectory, read_json};
use serde::Serialize;
use tokio::sync::watch;

use crate::compression::Compression;
use crate::run::RealTest;
use crate::{Catalog, Error};

/// The results directory that the commands of reruns name.
pub(crate) const RESULTS: &str = "results";

/// The accepted chance that a test passes all its reruns although nothing was fixed.
pub(crate) const SIGNIFICANCE: f64 = 0.01;

/// A stopped run seems to hang if it has taken this much more than twice the time of any finished one.
const HANG_MARGIN: Duration = Duration::from_secs(5);

/// The most reruns that a test may need.
const MAX_NEEDED_RUNS: u64 = 10_000;

/// Identifies a finding across runs. Another violation of the same checker may have another cause.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct FindingKind {
    /// The name of the checker, such as `linearizable`.
    pub checker: String,
    /// The kind of anomaly, such as `stale-read`.
    pub kind: String,
    /// The other checkers and kinds in that run that a baseline accepts. Reruns ignore them.
    #[serde(skip)]
    pub(crate) accepted: Vec<(String, String)>,
}

/// What a run says about an earlier finding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Recurrence {
    /// The run has the finding.
    Recurred,
    /// The run has no violation, and enough evidence.
    Passed,
    /// The run would be valid if these failovers or events of rounds had happened. A short test may never have them.
    MissedEvents(Vec<Requirement>),
    /// The run has no violation, but has tested too little or was disturbed by an overloaded machine. This is the reason.
    Thin(String),
    /// The run has only other violations. This is the name of a checker that reports one.
    OtherFinding(String),
    /// The run has no verdict, or an unknown one that may hide a violation, for this reason.
    Undecided(String),
}

impl FindingKind {
    /// Reads the finding with which the report of a run begins.
    ///
    /// # Errors
    /// Fails as wrong usage if the run is not invalid. Also fails if its verdict cannot be read.
    pub fn of(run: &RunDirectory) -> Result<Self, Error> {
        let verdict: TestVerdict = read_json(&run.verdict(), "a verdict; `results report` writes one")?;
        let mut invalid = not_valid(&verdict);
        invalid.retain(|checked| checked.verdict == Verdict::Invalid);
        let story = read_json::<FindingSummary>(&run.file(FindingSummary::FILE), "a finding").ok();
        let reported =
            invalid.iter().find(|checked| story.iter().any(|story| story.checker == checked.checker));
        let Some(checker) = reported.or(invalid.first()).map(|checked| checked.checker.clone()) else {
            let root = run.root().display();
            return Err(Error::usage(format!(
                "{root}: expected an invalid run, but this one is {}",
                verdict.valid
            )));
        };
        let main = verdict.checkers[&checker].main_finding();
        let kind = main.map(|finding| finding.kind.clone()).unwrap_or_default();
        let mut accepted = Vec::new();
        for (name, judgement) in &verdict.checkers {
            let findings = judgement.findings.iter().filter(|finding| finding.accepted);
            accepted.extend(findings.map(|finding| (name.clone(), finding.kind.clone())));
        }
        accepted.retain(|(name, other)| (name, other) != (&checker, &kind));
        Ok(Self { checker, kind, accepted })
    }

    fn is_accepted(&self, checker: &str, kind: &str) -> bool {
        self.accepted.iter().any(|accepted| accepted.0 == checker && accepted.1 == kind)
    }

    /// Returns the first violation of this kind in a verdict. A violation without a simple explanation often has one, such as a
    /// stale read, in another run.
    pub(crate) fn find_in<'v>(&self, verdict: &'v TestVerdict) -> Option<&'v Finding> {
        let is_related = |finding: &Finding| {
            LinearizabilityFailure::are_related(&finding.kind, &self.kind)
                || self.kind == LinearizabilityFailure::UNEXPLAINED
        };
        let findings = &verdict.checkers.get(&self.checker)?.findings;
        let mut violations = findings.iter().filter(|finding| finding.valid == Verdict::Invalid);
        violations.find(|finding| is_related(finding) && !self.is_accepted(&self.checker, &finding.kind))
    }

    /// Returns what a verdict says about this finding.
    pub fn recurrence(&self, verdict: &TestVerdict) -> Recurrence {
        if self.find_in(verdict).is_some() {
            return Recurrence::Recurred;
        }
        let mut not_valid = not_valid(verdict);
        not_valid.retain(|CheckerVerdict { checker, kinds, .. }| {
            kinds.is_empty() || !kinds.iter().all(|kind| self.is_accepted(checker, kind))
        });
        let Some(worst) = not_valid.first() else { return Recurrence::Passed };
        if worst.verdict == Verdict::Invalid {
            return Recurrence::OtherFinding(worst.checker.clone());
        }
        let why = format!("{}: {}", worst.checker, worst.why);
        match Coverage::from_verdict(verdict).filter(|coverage| coverage.is_thin) {
            Some(coverage) if coverage.unmet().all(|entry| is_event(&entry.requirement)) => {
                Recurrence::MissedEvents(coverage.unmet().map(|entry| entry.requirement.clone()).collect())
            }
            Some(_) => Recurrence::Thin(why),
            None if not_valid.iter().any(CheckerVerdict::is_due_to_stall) => Recurrence::Thin(why),
            None => Recurrence::Undecided(why),
        }
    }
}

/// `stale-read (linearizable)`
impl std::fmt::Display for FindingKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} ({})", ordalia_history::verdict::text::shorten(&self.kind, 80), self.checker)
    }
}

impl Recurrence {
    /// Returns whether the run has had the chance to show the finding, and did not.
    pub fn is_absent(&self) -> bool {
        matches!(self, Self::Passed | Self::MissedEvents(_))
    }

    /// Adds this run to a tally.
    pub(crate) fn count_in(&self, counts: &mut ReproductionCounts) {
        let count = match self {
            Self::Recurred => &mut counts.failed,
            Self::Passed | Self::MissedEvents(_) => &mut counts.passed,
            Self::OtherFinding(_) | Self::Thin(_) | Self::Undecided(_) => &mut counts.undecided,
        };
        *count = count.saturating_add(1);
    }
}

/// Whether a requirement is something that the system does in response to the faults.
fn is_event(requirement: &Requirement) -> bool {
    matches!(
        requirement,
        Requirement::Failover { .. } | Requirement::DueFailovers | Requirement::RoundEvent(_)
    )
}

/// Returns the chance that a test which failed as often as `before` passes this many runs in a row, if nothing has changed.
pub(crate) fn chance_of_passing(before: Proportion, runs: u64) -> f64 {
    before.p_value_above(Proportion::new(0, runs))
}

/// Returns how many runs in a row a test must pass, so that a fix is the only likely explanation.
pub(crate) fn needed_runs(before: Proportion) -> u64 {
    // The margin keeps a rounding error from demanding one more run.
    let is_enough = |runs: &u64| chance_of_passing(before, *runs) <= SIGNIFICANCE * (1.0 + 1e-9);
    (1..MAX_NEEDED_RUNS).find(is_enough).unwrap_or(MAX_NEEDED_RUNS)
}

/// Runs tests without any output, and stores them in one directory.
#[derive(Clone)]
pub(crate) struct Reruns<'a> {
    pub catalog: &'a Catalog,
    /// A directory of results of its own, inside the original run.
    pub directory: PathBuf,
    /// Whether the user has consented to the hazards of the tests.
    pub allows_hazards: bool,
    pub jobs: usize,
    /// When tests no longer begin, and when they are stopped.
    pub budget: TimeBudget,
    pub interrupted: watch::Receiver<bool>,
    /// Whether an interrupted run counts if it has a violation or seems to hang. That biases a failure rate, but a pass must hide
    /// neither.
    pub judges_stopped_runs: bool,
    /// Chooses the clock of the tests whose plan does not.
    pub compression: Option<Compression>,
}

/// A stored run with its verdict, or `None` if it was stopped and removed.
pub(crate) type Rerun = Result<Option<(RunDirectory, TestVerdict)>, Error>;

impl Reruns<'_> {
    /// Runs tests as a batch, and passes each with its result and its duration to `finish`.
    pub(crate) fn run_batch<T: Send>(
        &self,
        tests: impl Iterator<Item = (T, TestPlan)>,
        mut finish: impl FnMut(T, Rerun, Duration) -> Result<ControlFlow<()>, Error>,
    ) -> Result<(), Error> {
        let stop = watch::Sender::new(false);
        let on_stop = &|_| _ = stop.send_replace(true);
        let is_interrupted = &|| *self.interrupted.borrow();
        let batch: Batch<'_> = Batch { on_stop, ..Batch::new(self.jobs, self.budget, is_interrupted) };
        let execute = |(_, plan): &(T, TestPlan)| {
            let begun = Instant::now();
            (self.run(plan, &stop.subscribe()), begun.elapsed())
        };
        batch.run_each(tests, execute, |(test, _), (ran, time)| {
            Ok(finish(test, ran, time)?.map_break(|()| Vec::new()).map_continue(|()| Vec::new()))
        })
    }

    /// Returns a copy whose tests begin however much time has passed.
    pub(crate) fn without_limit(&self) -> Self {
        let mut reruns = self.clone();
        reruns.budget.limit = None;
        reruns
    }

    fn run(&self, plan: &TestPlan, stopped: &watch::Receiver<bool>) -> Rerun {
        let mut test = RealTest::new(self.catalog, plan, Path::new(RESULTS))?
            .stored_in(&self.directory)
            .compressed_by(self.compression.clone());
        if self.allows_hazards {
            test.allow_hazards();
        }
        let test = test.with_chosen_clock(self.catalog)?;
        let ran = test.run_without_cross_check(&NoopObserver, stopped);
        let is_invalid = ran.as_ref().is_ok_and(|(_, verdict)| verdict.valid == Verdict::Invalid);
        if !*stopped.borrow() || (is_invalid && self.judges_stopped_runs) {
            return ran.map(|(run, verdict)| Some((run, verdict.into_judgements())));
        }
        if let Ok((run, _)) = ran {
            self.remove(run, None, "it was interrupted")?;
        }
        Ok(None)
    }

    /// Whether further tests may begin.
    pub(crate) fn has_time(&self) -> bool {
        !*self.interrupted.borrow() && !self.budget.is_spent()
    }

    /// Runs tests in parallel until `on_run` stops them or the time is over. It gets each outcome, also of the tests that were in
    /// progress at the stop, with the directory of the run unless that has passed and was removed.
    ///
    /// # Errors
    /// Fails if the first test cannot be run, because the cause is then more likely in the setup than in the faults.
    pub(crate) fn run_each(
        &self,
        finding: &FindingKind,
        plans: impl Iterator<Item = TestPlan>,
        mut on_run: impl FnMut(Recurrence, Option<PathBuf>) -> ControlFlow<()>,
    ) -> Result<(), Error> {
        let mut is_first = true;
        let mut longest = None;
        self.run_batch(plans.map(|plan| ((), plan)), |(), ran, time| {
            let may_fail = !std::mem::take(&mut is_first);
            let (run, verdict) = match ran {
                Ok(Some(ran)) => ran,
                Ok(None)
                    if self.judges_stopped_runs
                        && longest.is_some_and(|longest| time > longest * 2 + HANG_MARGIN) =>
                {
                    let why = "it was stopped after more than twice the time of any other run".to_owned();
                    return Ok(on_run(Recurrence::Undecided(why), None));
                }
                Ok(None) => return Ok(ControlFlow::Break(())),
                Err(failure) => {
                    if let Some(full) = DiskFull::diagnose(&failure, &self.directory) {
                        return Err(full.into());
                    }
                    if !may_fail {
                        return Err(failure);
                    }
                    return Ok(on_run(Recurrence::Undecided(failure.to_string()), None));
                }
            };
            longest = longest.max(Some(time));
            let recurrence = finding.recurrence(&verdict);
            if !recurrence.is_absent() {
                return Ok(on_run(recurrence, Some(run.root().to_owned())));
            }
            self.remove(run, Some(verdict.valid), "the finding did not recur in it")?;
            Ok(on_run(recurrence, None))
        })?;
        crate::results::repair_links(&self.directory)
    }

    /// Returns the name of a run within the directory.
    pub(crate) fn name_of(&self, run: &RunDirectory) -> String {
        run.root().strip_prefix(&self.directory).unwrap_or(run.root()).display().to_string()
    }

    /// Removes a run, and logs the reason.
    pub(crate) fn remove(&self, run: RunDirectory, verdict: Option<Verdict>, why: &str) -> Result<(), Error> {
        let name = self.name_of(&run);
        // The run holds its own lock.
        drop(run);
        crate::results::remove(&self.directory, &name, verdict, None, why).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rerun_with_only_an_accepted_finding_has_passed() {
        let checker = "linearizable".to_owned();
        let accepted = vec![(checker.clone(), "stale-read".to_owned())];
        let finding = FindingKind { checker: checker.clone(), kind: "lost-write".to_owned(), accepted };
        let recurrence = |kind| {
            let mut judgement = ordalia_checker::Judgement::new(Verdict::Valid);
            judgement.broken(kind, "why");
            finding.recurrence(&TestVerdict::compose([(checker.clone(), judgement)].into()))
        };
        assert_eq!(["stale-read", "lost-write"].map(recurrence), [Recurrence::Passed, Recurrence::Recurred]);
    }

    #[test]
    fn a_rarer_failure_needs_more_runs() {
        let needed = [(10, 10), (5, 10), (5, 50), (1, 1), (1, 10)]
            .map(|(failed, runs)| needed_runs(Proportion::new(failed, runs)));
        assert_eq!(needed, [3, 12, 73, 99, 990]);
    }
}
