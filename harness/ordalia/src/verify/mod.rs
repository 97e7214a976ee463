//! Tells whether a fix works.
//!
//! No number of passing runs shows that a failure is impossible. They rule out failure rates above some bound, so the failing test
//! is rerun until the budget ends, and similar tests look for a partial fix. A fix counts once that bound is clearly below the
//! rate before it, and only if the test has not become weaker. All runs are stored in the `verify` directory of the run.

mod nearby;
mod program;
mod rates;
mod report;

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::time::Duration;

use ordalia_campaign::batch::TimeBudget;
use ordalia_checker::TestVerdict;
use ordalia_judge::{Coverage, Requirement, stores_plain_values};
use ordalia_nemesis::FaultKind;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{
    DirectoryLock, RecordError, ReproductionCounts, RunDirectory, ShrinkExperiment, inside, read_json,
};
pub use program::ProgramChange;
use program::ProgramRecord;
pub(crate) use program::record_program;
use rates::StoredRates;
pub use report::{Conclusion, VerifyReport};
use report::{Evidence, Failure};
use tokio::sync::watch;

use crate::rerun::{FindingKind, RESULTS, Recurrence, Reruns};
use crate::run::{RealTest, after_earlier_tests, info_of, replay_plan};
use crate::{Catalog, Error};

/// The directory of the reruns, under the run directory.
const DIRECTORY: &str = "verify";

/// How long a verification takes unless a test fails, or the user sets another time.
pub const DEFAULT_BUDGET: Duration = Duration::from_secs(600);
/// The end of the budget is reserved for stopping the tests in progress.
const SHUTDOWN_TIME: Duration = Duration::from_secs(3);
/// The first test gets twice its time limit and this long to start and recover, even if the budget is shorter.
const FIRST_TEST_OVERHEAD: Duration = Duration::from_secs(20);

/// A failure rate is measured until this many runs were made and so many have failed, or for up to the maximum of further runs.
/// Each failure pays off: 1 in 10 requires 990 passes, but 5 in 50 only 73.
const MIN_MEASURED_RUNS: u32 = 10;
const MEASURED_FAILURES: u16 = 5;
const MAX_MEASURED_RUNS: usize = 80;
/// The fixed program must pass at least this many runs, however reliable the failure was.
const MIN_RUNS: u16 = 5;
/// The reruns end after this many passes, even if the budget does not.
const MAX_RUNS: u16 = 10_000;
/// It must also pass this many similar tests.
const NEARBY_TESTS: u16 = 12;
/// The reruns are given up if this many more have tested too little than have passed.
const MAX_EXCESS_THIN: u16 = 8;

/// The three groups of runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// The test runs as it did when it failed, to measure its failure rate.
    Before,
    /// The test runs with the fix.
    After,
    /// Similar tests run with the fix.
    Nearby,
}

/// A run that has ended.
#[derive(Clone, Copy, Debug)]
pub struct Progress<'a> {
    /// The group of the run.
    pub stage: Stage,
    /// The runs of that group so far, including this one.
    pub counts: ReproductionCounts,
    /// The outcome of the run.
    pub recurrence: &'a Recurrence,
}

/// Verifies the fix for the finding of a stored run.
pub struct Verifier<'a> {
    catalog: &'a Catalog,
    run: &'a RunDirectory,
    /// The failing test with the options of the run.
    old_plan: TestPlan,
    /// The same test with the changed options.
    plan: TestPlan,
    /// Its first run. [Consent to its hazards](RealTest::allow_hazards) applies to all runs. `None` if the test has become weaker,
    /// in which case nothing is run.
    pub first: Option<RealTest>,
    rates: StoredRates,
    /// The number of repetitions of `plan` that were started.
    repetitions: u64,
    /// The requirements that the failing run has not met. A rerun may lack these events too, but no others.
    unmet: Vec<Requirement>,
    evidence: Evidence,
}

/// Returns the run whose test is repeated, and its failure rate as far as `shrink` has measured it. That is the shrunk test if
/// there is one, because it is quicker.
///
/// # Errors
/// Fails if the run is corrupt. A run without a violation, or a simulated one, is a usage error.
pub fn failing_test(run: &RunDirectory) -> Result<(RunDirectory, ReproductionCounts), Error> {
    FindingKind::of(run)?;
    if info_of(run)?.simulated {
        let root = run.root().display();
        return Err(Error::usage(format!(
            "{root}: expected a run with real processes; to verify a fix in the simulator, rerun the sweep that found the bug"
        )));
    }
    let unshrunk = || Ok((RunDirectory::open(run.root())?, ReproductionCounts::default()));
    let Ok(experiment) = read_json::<ShrinkExperiment>(&run.file(ShrinkExperiment::FILE), "an experiment")
    else {
        return unshrunk();
    };
    let Some(name) = &experiment.smallest else {
        return Ok((RunDirectory::open(run.root())?, experiment.repeats));
    };
    match inside(run.root(), name).and_then(|root| RunDirectory::open(&root)) {
        Ok(smallest) if experiment.repeats.failed > 0 => Ok((smallest, experiment.repeats)),
        _ => unshrunk(),
    }
}

/// Returns how the program has changed since an invalid run.
///
/// # Errors
/// Fails if the run or its target cannot be read.
pub fn program_change(catalog: &Catalog, run: &RunDirectory) -> Result<ProgramChange, Error> {
    let plan = replay_plan(run.root())?;
    let target = catalog.startable_with(&plan.target, &plan.options)?;
    Ok(match ProgramRecord::read(run)? {
        Some(record) => record.program_change(&target, &plan),
        None => ProgramChange::Unknown("the run does not record its program".to_owned()),
    })
}

impl<'a> Verifier<'a> {
    /// Prepares the reruns of an invalid run. `options` override the run's target options.
    ///
    /// # Errors
    /// Fails like [`failing_test`], and if the test cannot run on this machine or with these options.
    pub fn new(
        catalog: &'a Catalog,
        run: &'a RunDirectory,
        mut options: BTreeMap<String, String>,
    ) -> Result<Self, Error> {
        let (test, shrunk) = failing_test(run)?;
        let test_name = test.root().file_name().unwrap_or_default().to_string_lossy();
        let rates = StoredRates::read(&run.file(DIRECTORY), &test_name, shrunk);

        // A pass on a new cluster shows nothing if the finding needs the tests before it. A shrunk test has them only if it does.
        let mut stored_plan = TestPlan { after: after_earlier_tests(&test)?, ..replay_plan(test.root())? };
        // Each run has its final phase, in which a checker may find what the original has found earlier.
        let old_plan = TestPlan { fail_fast: false, ..stored_plan.clone() };
        options.retain(|name, value| old_plan.options.get(name) != Some(value));
        stored_plan.options.extend(options.clone());
        let plan = TestPlan { fail_fast: false, ..stored_plan.clone() };

        let target = catalog.startable_with(&plan.target, &plan.options)?;
        let record = ProgramRecord::read(run)?;
        let mut weakened = record.map(|record| record.weakened(&target, &stored_plan)).unwrap_or_default();
        let finding = FindingKind::of(run)?;
        let mut first = None;
        if weakened.is_empty() {
            let test = RealTest::new(catalog, &plan, Path::new(RESULTS))?;
            if test.overlooks(&finding, run)? {
                weakened
                    .insert(format!("the {} check, which now accepts the failing history", finding.checker));
            } else {
                first = Some(test);
            }
        }
        let evidence = Evidence {
            options,
            weakened,
            before: rates.before,
            partial: rates.partial,
            ..Evidence::new(finding, program_change(catalog, run)?)
        };
        let coverage = Coverage::from_verdict(&read_json(&test.verdict(), "a verdict")?).unwrap_or_default();
        Ok(Self {
            unmet: coverage.unmet().map(|entry| entry.requirement.clone()).collect(),
            catalog,
            run,
            old_plan,
            plan,
            first,
            rates,
            repetitions: 0,
            evidence,
        })
    }

    /// Returns the finding that the fix must remove.
    pub fn finding(&self) -> &FindingKind {
        &self.evidence.finding
    }

    /// Returns how the program has changed since the run.
    pub fn program(&self) -> &ProgramChange {
        &self.evidence.program
    }

    /// Runs tests until one fails, `budget` is used up, or `interrupted` becomes true. `jobs` is interpreted as in
    /// [`RealTest::jobs`].
    ///
    /// # Errors
    /// Fails if the first test cannot be run, if another process is verifying the run, or if a file cannot be written.
    pub fn run(
        mut self,
        budget: Duration,
        jobs: Option<usize>,
        interrupted: &watch::Receiver<bool>,
        on_progress: &dyn Fn(Progress<'_>),
    ) -> Result<VerifyReport, Error> {
        let Some(first) = self.first.take() else { return Ok(self.evidence.conclude()) };
        let directory = self.run.file(DIRECTORY);
        directory.create_dir_all().map_err(RecordError::at(&directory))?;
        let _lock = DirectoryLock::new(directory.path())?;

        let time = budget.saturating_sub(SHUTDOWN_TIME).max(budget / 2);
        let first_test = first.load_time().saturating_mul(2).saturating_add(FIRST_TEST_OVERHEAD);
        let mut budget = TimeBudget::new(Some(time));
        // A system that hangs could otherwise overrun the budget by minutes.
        budget.cutoff = Some(time.max(first_test));
        let reruns = Reruns {
            catalog: self.catalog,
            directory: directory.path().to_owned(),
            allows_hazards: first.settings().allows_hazards,
            jobs: first.jobs(jobs)?,
            budget,
            interrupted: interrupted.clone(),
            judges_stopped_runs: true,
            // A pass on another clock than the finding's would not show a fix, because races differ.
            compression: None,
        };
        if !self.evidence.options.is_empty() && !self.has_changed_program() {
            self.measure_rate(
                &Reruns { budget: budget.with_limit(time / 2), ..reruns.clone() },
                on_progress,
            )?;
        }
        self.test_fix(&reruns, on_progress)?;

        if let Some(failure) = &self.evidence.failure {
            self.catalog.render(&RunDirectory::open(&failure.run)?)?;
        }
        Ok(self.evidence.conclude())
    }

    fn has_changed_program(&self) -> bool {
        matches!(self.evidence.program, ProgramChange::Changed(_))
    }

    /// Runs the test with the current program and options.
    fn test_fix(&mut self, reruns: &Reruns<'_>, on_progress: &dyn Fn(Progress<'_>)) -> Result<(), Error> {
        self.rerun_test(reruns, MIN_RUNS, on_progress)?;
        if self.evidence.may_have_fix() {
            self.run_nearby(reruns, on_progress)?;
            if !self.evidence.is_settled() && self.evidence.nearby.passed >= NEARBY_TESTS {
                self.check_data_directory(reruns)?;
                self.rerun_test(reruns, MAX_RUNS, on_progress)?;
            }
        } else {
            self.rerun_test(reruns, MAX_MEASURED_RUNS as u16, on_progress)?;
        }

        // If the failing program may be the original one, a later call needs its rate.
        let has_changed = self.has_changed_program() || !self.evidence.options.is_empty();
        let after = self.evidence.after;
        self.rates.add(after, has_changed)?;
        if !has_changed && after.failed > 0 && !rates::is_rarer(after, self.evidence.before) {
            self.evidence.before = self.rates.before;
            self.evidence.after = ReproductionCounts::default();
            self.measure_rate(reruns, on_progress)?;
        }
        Ok(())
    }

    /// Runs the test with the options of the failing run, until its failure rate is known.
    fn measure_rate(&mut self, reruns: &Reruns<'_>, on_progress: &dyn Fn(Progress<'_>)) -> Result<(), Error> {
        let earlier = self.rates.before;
        if is_measured(earlier) {
            return Ok(());
        }
        // A deterministic test must not repeat the seeds that were counted already.
        let counted = u64::from(earlier.decided()) + u64::from(earlier.undecided);
        let plans = (counted + 1..).map(|number| repetition(&self.old_plan, number)).take(MAX_MEASURED_RUNS);
        let mut runs = ReproductionCounts::default();
        reruns.run_each(&self.evidence.finding, plans, |recurrence, _| {
            recurrence.count_in(&mut runs);
            let counts = rates::sum(earlier, runs);
            on_progress(Progress { stage: Stage::Before, counts, recurrence: &recurrence });
            stop_if(is_measured(counts) || has_too_many_thin(runs))
        })?;
        self.evidence.before = rates::sum(earlier, runs);
        self.rates.add(runs, false)
    }

    /// Runs the test with the fix, until it fails or has passed `passes` runs in all.
    fn rerun_test(
        &mut self,
        reruns: &Reruns<'_>,
        passes: u16,
        on_progress: &dyn Fn(Progress<'_>),
    ) -> Result<(), Error> {
        let plan = self.plan.clone();
        let mut numbers = self.repetitions..;
        let plans = numbers.by_ref().map(|number| repetition(&plan, number));
        self.run_until_passed(reruns, Stage::After, plans, passes, on_progress)?;
        self.repetitions = numbers.start;
        Ok(())
    }

    /// Runs variants of the test, until one fails or enough have passed.
    fn run_nearby(&mut self, reruns: &Reruns<'_>, on_progress: &dyn Fn(Progress<'_>)) -> Result<(), Error> {
        if self.evidence.is_settled() || self.evidence.after.passed < MIN_RUNS {
            return Ok(());
        }
        // Longer faults may exceed what the target claims to tolerate.
        let is_possible = |plan: &TestPlan| RealTest::new(self.catalog, plan, Path::new(RESULTS)).is_ok();
        let plans = nearby::nearby_tests(self.run, &self.plan, &reruns.directory, is_possible)?;
        self.run_until_passed(reruns, Stage::Nearby, plans, NEARBY_TESTS, on_progress)
    }

    /// A power loss cannot discard data outside the data directory, so moving it there would pass for a fix. If the failing run
    /// had lost values from its files, one more run checks that they are still written to those files.
    fn check_data_directory(&mut self, reruns: &Reruns<'_>) -> Result<(), Error> {
        let verdict: TestVerdict = read_json(&self.run.verdict(), "a verdict")?;
        let suspect = self.evidence.finding.find_in(&verdict).and_then(|finding| finding.suspect.as_deref());
        if suspect != Some(FaultKind::PowerLoss.name())
            || !matches!(stores_plain_values(self.run), Ok(Some(true)))
        {
            return Ok(());
        }
        let plan = TestPlan { capture: true, after: None, ..self.plan.clone() };
        let mut captured = None;
        reruns.without_limit().run_batch([((), plan)].into_iter(), |(), ran, _| {
            ran.map(|ran| captured = ran).map(ControlFlow::Continue)
        })?;
        let Some((run, verdict)) = captured else {
            self.evidence.undecided = Some("it was stopped before its end".to_owned());
            return Ok(());
        };
        self.evidence.has_moved_data = stores_plain_values(&run)? == Some(false);
        let recurrence = self.evidence.finding.recurrence(&verdict);
        self.evidence.note(&recurrence, Some(run.root().to_owned()), Stage::After);
        recurrence.count_in(&mut self.evidence.after);
        if recurrence.is_absent() {
            reruns.remove(run, Some(verdict.valid), "the finding did not recur in it")?;
        }
        Ok(())
    }

    /// Runs tests with the fix until `passes` of this stage have passed. A run that has tested too little is replaced by the next
    /// of the endless `plans`.
    fn run_until_passed(
        &mut self,
        reruns: &Reruns<'_>,
        stage: Stage,
        mut plans: impl Iterator<Item = TestPlan>,
        passes: u16,
        on_progress: &dyn Fn(Progress<'_>),
    ) -> Result<(), Error> {
        let Self { evidence, unmet, .. } = self;
        let finding = evidence.finding.clone();
        let mut counts = if stage == Stage::Nearby { evidence.nearby } else { evidence.after };
        let must_stop = |evidence: &Evidence, counts| evidence.is_settled() || has_too_many_thin(counts);
        while counts.passed < passes && !must_stop(evidence, counts) && reruns.has_time() {
            let batch = plans.by_ref().take(usize::from(passes - counts.passed));
            reruns.run_each(&finding, batch, |recurrence, run| {
                let recurrence = demand_events(recurrence, unmet);
                recurrence.count_in(&mut counts);
                on_progress(Progress { stage, counts, recurrence: &recurrence });
                evidence.note(&recurrence, run, stage);
                stop_if(must_stop(evidence, counts))
            })?;
        }
        *(if stage == Stage::Nearby { &mut evidence.nearby } else { &mut evidence.after }) = counts;
        Ok(())
    }
}

fn has_too_many_thin(counts: ReproductionCounts) -> bool {
    u32::from(counts.undecided) > counts.decided() + u32::from(MAX_EXCESS_THIN)
}

/// Whether further runs without the fix would take longer than the reruns that they save.
fn is_measured(before: ReproductionCounts) -> bool {
    before.decided() >= MIN_MEASURED_RUNS && before.failed >= MEASURED_FAILURES
}

/// A fix that merely prevents the failover must not pass. So a run counts only if it lacks no events but those in `unmet`.
fn demand_events(recurrence: Recurrence, unmet: &[Requirement]) -> Recurrence {
    let Recurrence::MissedEvents(missed) = &recurrence else { return recurrence };
    match missed.iter().find(|event| !unmet.contains(event)) {
        Some(event) => Recurrence::Thin(format!("unlike the failing run, it did not test {event}")),
        None => recurrence,
    }
}

impl Evidence {
    /// Whether no further run can make the conclusion "fixed".
    fn is_settled(&self) -> bool {
        self.failure.is_some() || self.undecided.is_some() || self.has_moved_data
    }

    /// Remembers the first failing run, and why a run did not count.
    fn note(&mut self, recurrence: &Recurrence, run: Option<PathBuf>, stage: Stage) {
        let is_nearby = stage == Stage::Nearby;
        let other_checker = match recurrence {
            Recurrence::Passed | Recurrence::MissedEvents(_) => return,
            Recurrence::Thin(why) => return self.thin = Some(why.clone()),
            Recurrence::Undecided(why) => return self.undecided = Some(why.clone()),
            Recurrence::Recurred => None,
            Recurrence::OtherFinding(checker) => Some(checker.clone()),
        };
        // The original finding is the better answer to whether it was fixed.
        let is_better = self
            .failure
            .as_ref()
            .is_none_or(|first| first.other_checker.is_some() && other_checker.is_none());
        if is_better {
            let run = run.expect("an invalid run is kept");
            self.failure = Some(Failure { run, other_checker, is_nearby });
        }
    }
}

/// A repetition of a test. A deterministic test would do the same again, so only repetition 0 has its seed, which is the most
/// likely to fail.
fn repetition(plan: &TestPlan, number: u64) -> TestPlan {
    let seed = plan.seeds.get(0).unwrap_or_default();
    plan.with_seed(if plan.is_deterministic() { seed.wrapping_add(number) } else { seed })
}

fn stop_if(is_done: bool) -> ControlFlow<()> {
    if is_done { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_without_a_failover_passes_only_if_the_failing_run_had_none() {
        let passes = |unmet| {
            demand_events(Recurrence::MissedEvents(vec![Requirement::DueFailovers]), unmet).is_absent()
        };
        assert_eq!([passes(&[Requirement::DueFailovers]), passes(&[])], [true, false]);
    }
}
