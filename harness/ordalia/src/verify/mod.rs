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

use ordalia_store::plan::TestPlan;
use ordalia_store::record::{
    DirectoryLock, RecordError, ReproductionCounts, RunDirectory, ShrinkExperiment, inside, read_json,
    write_json,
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
/// The file of the failure rate before the fix, in that directory.
const RATE_FILE: &str = "before.json";

/// The time after which no further test begins, unless the user sets another.
pub const DEFAULT_BUDGET: Duration = Duration::from_secs(600);

/// A failure rate is measured with at least this many runs. It continues until so many have failed, or up to the maximum.
const MIN_MEASURED_RUNS: u32 = 10;
const MEASURED_FAILURES: u16 = 5;
const MAX_MEASURED_RUNS: u64 = 40;
/// The fixed program must pass at least this many runs, however reliable the failure was.
const MIN_RUNS: u64 = 5;
/// The reruns are given up if this many more are undecided than have passed.
const MAX_EXCESS_UNDECIDED: u16 = 8;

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
    /// The same test with the changed options. [Consent to its hazards](RealTest::allow_hazards) applies to all runs.
    pub first: RealTest,
    evidence: Evidence,
}

/// Returns the run whose test is repeated, and its failure rate as far as `shrink` has measured it. That is the shrunk test if
/// there is one, because it is quicker and fails more reliably.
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
        if before.failed == 0 {
            before = read_json(&run.file(DIRECTORY).join(RATE_FILE), "a failure rate").unwrap_or(before);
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
            planned_nearby: 0,
            failure: None,
            undecided: None,
        };
        Ok(Self {
            catalog,
            run,
            old_plan,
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
        let needs_rate = self.evidence.before.failed == 0 || !self.evidence.has_change();
        if self.evidence.program == ProgramChange::Unchanged && needs_rate {
            self.measure_rate(&reruns, on_progress)?;
            write_json(&directory.join(RATE_FILE), &self.evidence.before)?;
        }
        if self.evidence.has_change() {
            self.rerun_test(&reruns, on_progress)?;
            if self.evidence.failure.is_none()
                && u64::from(self.evidence.after.passed) >= self.evidence.needed_runs()
            {
                self.run_nearby(&reruns, on_progress)?;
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
        let plans = repetitions(&self.old_plan).take(MAX_MEASURED_RUNS as usize);
        let mut counts = ReproductionCounts::default();
        reruns.run_each(&finding, plans, |recurrence, run| {
            recurrence.count_in(&mut counts);
            on_progress(Progress { stage: Stage::Before, counts, needed: None, recurrence: &recurrence });
            // With changed options, these failures are expected.
            if !evidence.has_change() {
                evidence.note(&recurrence, run, false);
            }
            stop_if(counts.decided() >= MIN_MEASURED_RUNS && counts.failed >= MEASURED_FAILURES)
        })?;
        // A deterministic test has repeated the same seeds, so the runs of earlier calls are not added.
        if counts.decided() >= evidence.before.decided().min(MIN_MEASURED_RUNS) {
            evidence.before = counts;
        }
        Ok(())
    }

    /// Runs the test with the fix, until it fails or has passed often enough.
    fn rerun_test(&mut self, reruns: &Reruns<'_>, on_progress: &dyn Fn(Progress<'_>)) -> Result<(), Error> {
        let evidence = &mut self.evidence;
        let finding = evidence.finding.clone();
        let needed = evidence.needed_runs().max(MIN_RUNS);
        let plan = self.first.given();
        // The seed of a deterministic run is the one most likely to fail again.
        let mut plans = plan.deterministic.then(|| plan.clone()).into_iter().chain(repetitions(plan));
        let is_hopeless = |evidence: &Evidence| {
            evidence.failure.is_some()
                || evidence.after.undecided > evidence.after.passed.saturating_add(MAX_EXCESS_UNDECIDED)
        };

        // Each further batch replaces the undecided runs of the previous one.
        while u64::from(evidence.after.passed) < needed && !is_hopeless(evidence) && reruns.has_time() {
            let batch = plans.by_ref().take((needed - u64::from(evidence.after.passed)) as usize);
            reruns.run_each(&finding, batch, |recurrence, run| {
                recurrence.count_in(&mut evidence.after);
                let counts = evidence.after;
                on_progress(Progress {
                    stage: Stage::After,
                    counts,
                    needed: Some(needed),
                    recurrence: &recurrence,
                });
                evidence.note(&recurrence, run, false);
                stop_if(is_hopeless(evidence))
            })?;
        }
        Ok(())
    }

    /// Runs the variants of the test, until one fails.
    fn run_nearby(&mut self, reruns: &Reruns<'_>, on_progress: &dyn Fn(Progress<'_>)) -> Result<(), Error> {
        let mut plans = nearby::nearby_tests(self.run, self.first.given(), &reruns.directory)?;
        // Longer faults may exceed what the target claims to tolerate.
        plans.retain(|plan| RealTest::new(self.catalog, plan, Path::new(RESULTS)).is_ok());

        let evidence = &mut self.evidence;
        let finding = evidence.finding.clone();
        evidence.planned_nearby = plans.len();
        let needed = Some(plans.len() as u64);
        reruns.run_each(&finding, plans.into_iter(), |recurrence, run| {
            recurrence.count_in(&mut evidence.nearby);
            on_progress(Progress {
                stage: Stage::Nearby,
                counts: evidence.nearby,
                needed,
                recurrence: &recurrence,
            });
            evidence.note(&recurrence, run, true);
            stop_if(evidence.failure.is_some())
        })
    }
}

impl Evidence {
    /// Remembers the first failing run, and the reason for an undecided one.
    fn note(&mut self, recurrence: &Recurrence, run: Option<PathBuf>, is_nearby: bool) {
        let other_checker = match recurrence {
            Recurrence::Passed => return,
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
    (1..).map(move |number| plan.with_seed(if plan.deterministic { seed.wrapping_add(number) } else { seed }))
}

fn stop_if(is_done: bool) -> ControlFlow<()> {
    if is_done { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
}
