//! Tells whether a fix works.
//!
//! One passing run proves little, because most failures are intermittent. So the failing test is rerun as often as its failure
//! rate before the fix requires, and then similar tests look for a partial fix. That rate comes from `shrink`, from an earlier
//! call with the unchanged program, or from runs with the old options. All runs are stored in the `verify` directory of the run.

mod nearby;
mod program;
mod report;

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use ordalia_checker::TestVerdict;
use ordalia_judge::{Coverage, Requirement, stores_plain_values};
use ordalia_nemesis::FaultKind;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{
    ConfinedPath, DirectoryLock, RecordError, ReproductionCounts, RunDirectory, ShrinkExperiment, inside,
    read_json, write_json,
};
pub use program::ProgramChange;
pub(crate) use program::record_program;
pub use report::{Conclusion, VerifyReport};
use report::{Evidence, Failure};
use tokio::sync::watch;

use crate::rerun::{FindingKind, RESULTS, Recurrence, Reruns};
use crate::run::{RealTest, info_of, replay_plan};
use crate::{Catalog, Error};

/// The directory of the reruns, under the run directory.
const DIRECTORY: &str = "verify";

/// The time after which no further test begins, unless the user sets another.
pub const DEFAULT_BUDGET: Duration = Duration::from_secs(600);

/// A failure rate is measured until this many runs were made and so many have failed, or for up to the maximum of further runs.
/// Each failure pays off: 1 in 10 requires 990 passes, but 5 in 50 only 73.
const MIN_MEASURED_RUNS: u32 = 10;
const MEASURED_FAILURES: u16 = 5;
const MAX_MEASURED_RUNS: usize = 80;
/// The fixed program must pass at least this many runs, however reliable the failure was.
const MIN_RUNS: u64 = 5;
/// It must then pass this many similar tests.
const NEARBY_TESTS: u16 = 12;
/// The reruns are given up if this many more have tested too little than have passed.
const MAX_EXCESS_THIN: u16 = 8;

/// The three groups of runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// The test runs without the fix, to measure its failure rate.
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
    /// The number of runs that the group needs, if that is known.
    pub needed: Option<u64>,
    /// The outcome of the run.
    pub recurrence: &'a Recurrence,
}

/// Verifies the fix for the finding of a stored run.
pub struct Verifier<'a> {
    catalog: &'a Catalog,
    run: &'a RunDirectory,
    /// The failing test with the options of the run.
    old_plan: TestPlan,
    /// Where its failure rate is remembered.
    rate_file: ConfinedPath,
    /// The same test with the changed options. [Consent to its hazards](RealTest::allow_hazards) applies to all runs.
    pub first: RealTest,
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
    Ok(ProgramChange::since(run, &catalog.startable_with(&plan.target, &plan.options)?, &plan))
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
        let (test, mut before) = failing_test(run)?;
        // Each run has its final phase, in which a checker may find what the original has found earlier.
        let old_plan = TestPlan { fail_fast: false, ..replay_plan(test.root())? };
        // An earlier call has added its own runs to those of `shrink`.
        let test_name = test.root().file_name().unwrap_or_default().to_string_lossy();
        let rate_file = run.file(DIRECTORY).join(format!("before-{test_name}.json"));
        let stored: ReproductionCounts = read_json(&rate_file, "a failure rate").unwrap_or_default();
        if stored.decided() > before.decided() {
            before = stored;
        }

        options.retain(|name, value| old_plan.options.get(name) != Some(value));
        let mut plan = old_plan.clone();
        plan.options.extend(options.clone());
        let evidence = Evidence {
            finding: FindingKind::of(run)?,
            program: program_change(catalog, run)?,
            options,
            before,
            after: ReproductionCounts::default(),
            nearby: ReproductionCounts::default(),
            thin: None,
            failure: None,
            undecided: None,
            has_moved_data: false,
        };
        let coverage = Coverage::from_verdict(&read_json(&test.verdict(), "a verdict")?).unwrap_or_default();
        Ok(Self {
            unmet: coverage.unmet().map(|entry| entry.requirement.clone()).collect(),
            catalog,
            run,
            old_plan,
            rate_file,
            first: RealTest::new(catalog, &plan, Path::new(RESULTS))?,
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

    /// Runs tests until the conclusion is clear, `budget` is used up, or `interrupted` becomes true. `jobs` is interpreted as in
    /// [`RealTest::jobs`].
    ///
    /// # Errors
    /// Fails if the first test cannot be run, if another process is verifying the run, or if a file cannot be written.
    pub fn run(
        mut self,
        budget: Duration,
        jobs: Option<usize>,
        interrupted: watch::Receiver<bool>,
        on_progress: &dyn Fn(Progress<'_>),
    ) -> Result<VerifyReport, Error> {
        let directory = self.run.file(DIRECTORY);
        directory.create_dir_all().map_err(RecordError::at(&directory))?;
        let _lock = DirectoryLock::new(directory.path())?;
        let reruns = Reruns {
            catalog: self.catalog,
            directory: directory.path().to_owned(),
            allows_hazards: self.first.settings().allows_hazards,
            jobs: self.first.jobs(jobs)?,
            deadline: Instant::now().checked_add(budget),
            interrupted,
        };

        // The old behaviour can be measured only while the old program is still there.
        let needs_rate = !is_measured(self.evidence.before) || !self.evidence.has_change();
        if self.evidence.program == ProgramChange::Unchanged && needs_rate {
            self.measure_rate(&reruns, on_progress)?;
            write_json(&self.rate_file, &self.evidence.before)?;
        }
        if self.evidence.has_change() {
            self.rerun_test(&reruns, on_progress)?;
            if !self.evidence.is_settled()
                && u64::from(self.evidence.after.passed) >= self.evidence.needed_runs()
            {
                self.run_nearby(&reruns, on_progress)?;
            }
            if !self.evidence.is_settled() && self.evidence.nearby.passed >= NEARBY_TESTS {
                self.check_data_directory(&reruns)?;
            }
        }

        if let Some(failure) = &self.evidence.failure {
            self.catalog.render(&RunDirectory::open(&failure.run)?)?;
        }
        Ok(self.evidence.conclude())
    }

    /// Runs the test without the fix.
    fn measure_rate(&mut self, reruns: &Reruns<'_>, on_progress: &dyn Fn(Progress<'_>)) -> Result<(), Error> {
        let evidence = &mut self.evidence;
        let finding = evidence.finding.clone();
        // A deterministic test must not repeat the seeds that were counted already.
        let earlier = evidence.before.decided() as usize + usize::from(evidence.before.undecided);
        let plans = repetitions(&self.old_plan).skip(earlier).take(MAX_MEASURED_RUNS);
        reruns.run_each(&finding, plans, |recurrence, run| {
            recurrence.count_in(&mut evidence.before);
            on_progress(Progress {
                stage: Stage::Before,
                counts: evidence.before,
                needed: None,
                recurrence: &recurrence,
            });
            // With changed options, these failures are expected.
            if evidence.has_change() {
                return stop_if(is_measured(evidence.before));
            }
            evidence.note(&recurrence, run, Stage::Before);
            stop_if(is_measured(evidence.before) && evidence.failure.is_some())
        })
    }

    /// Runs the test with the fix, until it fails or has passed often enough.
    fn rerun_test(&mut self, reruns: &Reruns<'_>, on_progress: &dyn Fn(Progress<'_>)) -> Result<(), Error> {
        let needed = self.evidence.needed_runs();
        let plan = self.first.given().clone();
        // The seed of a deterministic run is the one most likely to fail again.
        let plans = plan.is_deterministic().then(|| plan.clone()).into_iter().chain(repetitions(&plan));
        self.run_until_passed(reruns, Stage::After, plans, needed, on_progress)
    }

    /// Runs variants of the test, until one fails or enough have passed.
    fn run_nearby(&mut self, reruns: &Reruns<'_>, on_progress: &dyn Fn(Progress<'_>)) -> Result<(), Error> {
        // Longer faults may exceed what the target claims to tolerate.
        let is_possible = |plan: &TestPlan| RealTest::new(self.catalog, plan, Path::new(RESULTS)).is_ok();
        let plans = nearby::nearby_tests(self.run, self.first.given(), &reruns.directory, is_possible)?;
        self.run_until_passed(reruns, Stage::Nearby, plans, NEARBY_TESTS.into(), on_progress)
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
        let plan = TestPlan { capture: true, ..self.first.given().clone() };
        let Some((run, verdict)) = reruns.run(&plan)? else {
            self.evidence.undecided = Some("it was interrupted".to_owned());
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

    /// Runs tests with the fix until `needed` have passed. A run that has tested too little is replaced by the next of the
    /// endless `plans`.
    fn run_until_passed(
        &mut self,
        reruns: &Reruns<'_>,
        stage: Stage,
        mut plans: impl Iterator<Item = TestPlan>,
        needed: u64,
        on_progress: &dyn Fn(Progress<'_>),
    ) -> Result<(), Error> {
        let Self { evidence, unmet, .. } = self;
        let finding = evidence.finding.clone();
        let mut counts = ReproductionCounts::default();
        let must_stop = |evidence: &Evidence, counts: ReproductionCounts| {
            evidence.is_settled() || counts.undecided > counts.passed.saturating_add(MAX_EXCESS_THIN)
        };
        while u64::from(counts.passed) < needed && !must_stop(evidence, counts) && reruns.has_time() {
            let batch = plans.by_ref().take((needed - u64::from(counts.passed)) as usize);
            reruns.run_each(&finding, batch, |recurrence, run| {
                let recurrence = demand_events(recurrence, unmet);
                recurrence.count_in(&mut counts);
                on_progress(Progress { stage, counts, needed: Some(needed), recurrence: &recurrence });
                evidence.note(&recurrence, run, stage);
                stop_if(must_stop(evidence, counts))
            })?;
        }
        *(if stage == Stage::Nearby { &mut evidence.nearby } else { &mut evidence.after }) = counts;
        Ok(())
    }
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
        self.failure.is_some() || self.undecided.is_some()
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

/// Endless repetitions of a test. A deterministic test would do the same again, so each of its repetitions has another seed.
fn repetitions(plan: &TestPlan) -> impl Iterator<Item = TestPlan> {
    let seed = plan.seeds.get(0).unwrap_or_default();
    (1..).map(move |number| {
        plan.with_seed(if plan.is_deterministic() { seed.wrapping_add(number) } else { seed })
    })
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
