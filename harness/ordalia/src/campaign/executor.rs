//! Runs the jobs of a campaign in this process.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use ordalia_campaign::{CampaignObserver, Cell, CheckerVerdict, Job, JobOutcome, Row, not_valid};
use ordalia_checker::{Budget, TestVerdict, Verdict};
use ordalia_judge::RunVerdict;
use ordalia_node::{Assertions, BoxError};
use ordalia_runner::Observer;
use ordalia_store::metrics::{Metrics, metrics_of};
use ordalia_store::plan::{Engine, TestPlan, span};
use ordalia_store::record::{
    ConfinedPath, DirectoryLock, DiskFull, RunDirectory, RunInfo, inside, write_json,
};
use tokio::sync::watch;

use super::Campaign;
use crate::Error;
use crate::calibration::with_timing;
use crate::run::{RealTest, SimTest, SimTests, info_of, keep, shrink};

/// How many simulated runs of one cell are stored. For the others, the summary has the verdict, reason and command.
pub(super) const KEPT_PER_CELL: u32 = 20;

/// Runs the jobs of a campaign.
pub(super) struct LocalExecutor<'a> {
    campaign: &'a Campaign<'a>,
    observer: &'a dyn CampaignObserver,
    /// The timing of each cell that was given or has been measured. All seeds of a cell share it.
    timings: Mutex<BTreeMap<String, TestPlan>>,
    /// Becomes true when the campaign is to stop.
    interrupted: watch::Receiver<bool>,
    /// Where runs are stored: the directory of results, or the work directory of a shard.
    directory: PathBuf,
    kept_per_cell: u32,
    /// For each cell, how many of its simulated runs were stored, and their lowest seed.
    kept: Mutex<BTreeMap<String, (u32, u64)>>,
}

/// Called with the directory of a run as soon as it exists.
type OnDirectory<'a> = &'a (dyn Fn(&Path) + Sync);

/// An observer that only reports the directory of a run.
struct DirectoryObserver<'a> {
    on_directory: OnDirectory<'a>,
}

impl Observer for DirectoryObserver<'_> {
    fn directory(&self, root: &Path) {
        (self.on_directory)(root);
    }
}

/// An observer that passes the notes of a calibration on to the campaign's watcher.
struct NoteObserver<'a>(&'a dyn CampaignObserver);

impl Observer for NoteObserver<'_> {
    fn note(&self, text: &str) {
        self.0.note(text);
    }
}

/// The result of a test.
struct TestResult {
    verdict: RunVerdict,
    metrics: Metrics,
    assertions: Assertions,
    directory: Option<String>,
    reproduce: String,
}

impl<'a> LocalExecutor<'a> {
    /// An executor that has stored no run yet.
    pub(super) fn new(
        campaign: &'a Campaign<'a>,
        observer: &'a dyn CampaignObserver,
        interrupted: watch::Receiver<bool>,
    ) -> Self {
        let directory = campaign.results.clone();
        let timings = Mutex::new(campaign.timings.clone());
        Self {
            campaign,
            observer,
            timings,
            interrupted,
            directory,
            kept_per_cell: KEPT_PER_CELL,
            kept: Mutex::default(),
        }
    }

    /// Stores the runs in another directory, with another limit for the simulated runs of a cell.
    pub(super) fn storing(self, directory: PathBuf, kept_per_cell: u32) -> Self {
        Self { directory, kept_per_cell, ..self }
    }

    /// The directory of a run, relative to the results directory.
    fn relative(&self, root: &Path) -> String {
        root.strip_prefix(&self.directory).unwrap_or(root).display().to_string()
    }

    /// The plan of one job.
    fn plan(&self, cell: &Cell, seed: u64) -> TestPlan {
        let plan = cell.plan.with_seed(seed);
        let check_time = self.campaign.check_time.or(plan.check_time);
        let check_memory = self.campaign.check_memory.or(plan.check_memory);
        TestPlan { check_time, check_memory, ..plan }
    }

    /// Runs a test in the simulator. If it is not valid, it is run again with a complete record, and stored.
    fn run_simulated(
        &self,
        cell: &Cell,
        seed: u64,
        on_directory: OnDirectory<'_>,
    ) -> Result<TestResult, Error> {
        let plan = self.plan(cell, seed);
        let test = SimTests::with_all_workloads(self.campaign.catalog, &plan)?.test(seed);
        let budget = plan.budget();
        let (verdict, metrics, info) = test.measured(&budget)?;

        // A test that also fails without the planted bug has found something else.
        if verdict.valid == Verdict::Invalid && cell.expected_violation().is_some() && !plan.bugs.is_empty() {
            let (control, _) = test.without_bugs().check(&budget)?;
            if control.valid == Verdict::Invalid {
                return Err(anyhow::anyhow!("this test also fails without the planted bug").into());
            }
        }

        let reproduce = test.command.clone().unwrap_or_default();
        let mut result =
            TestResult { verdict, metrics, assertions: info.assertions, directory: None, reproduce };
        if result.verdict.valid != Verdict::Valid
            && !result.verdict.coverage().is_thin
            && self.campaign.stores_simulated
            && self.may_keep(cell, seed)
        {
            result.directory = Some(self.keep(test, &result.verdict, &budget, on_directory)?);
        }
        Ok(result)
    }

    /// Whether one more run of this cell may be stored. If so, it is counted. Threads finish in any order, so the
    /// lowest seed, to which the summary links, is stored even beyond the limit.
    fn may_keep(&self, cell: &Cell, seed: u64) -> bool {
        let mut kept = self.kept.lock().unwrap_or_else(PoisonError::into_inner);
        let (count, lowest) = kept.entry(cell.name.clone()).or_insert((0, seed));
        *count += 1;
        *lowest = seed.min(*lowest);
        *count <= self.kept_per_cell || *lowest == seed
    }

    fn keep(
        &self,
        mut test: SimTest,
        verdict: &TestVerdict,
        budget: &Budget,
        on_directory: OnDirectory<'_>,
    ) -> Result<String, Error> {
        let worst = not_valid(verdict).into_iter().find(|checked| checked.verdict == Verdict::Invalid);
        if let (Some(time), Some(worst)) = (self.campaign.shrink, worst) {
            test = test.with(&shrink(&test, &[&worst.checker], budget, time)?.settings);
        }
        let kept = keep(self.campaign.catalog, &test, &self.directory, budget, on_directory)?;
        self.campaign.catalog.render(&kept.directory)?;
        kept.directory.compress()?;
        Ok(self.relative(kept.directory.root()))
    }

    fn row(&self, cell: &Cell, seed: u64, test: TestResult) -> Row {
        let judged = Row::judged(seed, &test.verdict).with_metrics(test.metrics);
        let mut result = Row { directory: test.directory, reproduce: test.reproduce, ..judged };
        if self.campaign.plan.require_coverage {
            result.not_reached = Some(test.assertions.missing().map(|(point, _)| point.to_owned()).collect());
        }
        // A checker that has not judged the run has shown nothing.
        if let Some(expectation) = cell.expect.as_ref().filter(|expectation| !expectation.violation) {
            for checker in &expectation.checkers {
                if !test.verdict.checkers.contains_key(checker) {
                    let why =
                        "the cell expects a result from this checker, but the checker did not run".to_owned();
                    result.not_valid.push(CheckerVerdict::new(checker, Verdict::Unknown, why));
                    result.verdict = result.verdict.max(Verdict::Unknown);
                    // No other run can make up for that.
                    result.coverage.take_if(|coverage| coverage.is_thin);
                }
            }
        }
        result
    }

    fn real_test(&self, plan: &TestPlan) -> Result<RealTest, Error> {
        let mut test = RealTest::new(self.campaign.catalog, plan, &self.campaign.results)?;
        if self.campaign.allows_hazards {
            test.allow_hazards();
        }
        Ok(test.stored_in(&self.directory))
    }

    /// Returns the test of a seed with the timing of its cell. The first seed that needs a timing calibrates the system.
    pub(super) fn calibrated_test(&self, cell: &Cell, seed: u64) -> Result<RealTest, Error> {
        let catalog = self.campaign.catalog;
        if let Some(head) =
            self.campaign.plan.cells.iter().find(|head| Some(&head.name) == cell.base_of.as_ref())
        {
            return self.base_test(cell, &self.calibrated_test(head, seed)?);
        }
        let mut test = self.real_test(&self.plan(cell, seed))?;
        // Other jobs wait for the calibration, because they would disturb it.
        let mut timings = self.timings.lock().unwrap_or_else(PoisonError::into_inner);
        if !timings.contains_key(&cell.name) && test.needs_calibration(catalog) {
            let observer = NoteObserver(self.observer);
            let timing = test.timing(catalog, self.campaign.is_unchanged, &observer, &self.interrupted)?;
            timings.insert(cell.name.clone(), timing);
        }
        if let Some(timing) = timings.get(&cell.name) {
            test = test.with_plan(catalog, &with_timing(catalog, test.given(), timing)?)?;
        }
        if self.campaign.has_fixed_schedules { test.with_fixed_schedule(catalog) } else { Ok(test) }
    }

    /// Returns the head's test with the target of the base commit's cell.
    fn base_test(&self, base: &Cell, head: &RealTest) -> Result<RealTest, Error> {
        let TestPlan { target, executable, bugs, .. } = base.plan.clone();
        let test = self.real_test(&TestPlan { target, executable, bugs, ..head.settings().plan.clone() })?;
        if test.settings().schedule.faults != head.settings().schedule.faults {
            let why = "its target file leads to another fault schedule; to make both equal, give the cell a `schedule`";
            return Err(Error::usage(why));
        }
        Ok(test)
    }

    /// The command that reproduces a job. Empty if its test cannot be created.
    fn command(&self, cell: &Cell, seed: u64) -> String {
        let plan = self.plan(cell, seed);
        let command = match plan.engine() {
            Engine::Sim => SimTests::with_all_workloads(self.campaign.catalog, &plan)
                .map(|tests| tests.test(seed).command),
            Engine::Native | Engine::Deterministic => {
                self.real_test(&plan).map(|test| Some(test.settings().command.clone()))
            }
        };
        command.ok().flatten().unwrap_or_default()
    }

    /// The timings of all cells that have one.
    pub(super) fn into_timings(self) -> BTreeMap<String, TestPlan> {
        self.timings.into_inner().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs a test with real processes. The result is `None` if it was interrupted before it showed a violation.
    fn run_real(
        &self,
        cell: &Cell,
        seed: u64,
        on_directory: OnDirectory<'_>,
    ) -> Result<Option<TestResult>, Error> {
        let test = match self.calibrated_test(cell, seed) {
            Err(Error::Calibration(invalid)) => {
                on_directory(&invalid.run);
                let directory = RunDirectory::open(&invalid.run)?.locked()?;
                return self.store_real(&directory, invalid.verdict, invalid.command).map(Some);
            }
            _ if *self.interrupted.borrow() => return Ok(None),
            calibrated => calibrated?,
        };
        let reproduce = test.settings().command.clone();
        let ran = test.run(&DirectoryObserver { on_directory }, &self.interrupted);
        let is_invalid = ran.as_ref().is_ok_and(|(_, verdict)| verdict.valid == Verdict::Invalid);
        if *self.interrupted.borrow() && !is_invalid {
            return Ok(None);
        }
        let (directory, verdict) = ran?;
        self.campaign.catalog.render(&directory)?;
        self.store_real(&directory, verdict, reproduce).map(Some)
    }

    /// Reads the metrics of a real run that has its report, and compresses the run.
    fn store_real(
        &self,
        directory: &RunDirectory,
        verdict: RunVerdict,
        reproduce: String,
    ) -> Result<TestResult, Error> {
        let metrics = metrics_of(directory)?;
        let assertions = RunInfo::read(&directory.run_json())?.assertions;
        directory.compress()?;
        let directory = Some(self.relative(directory.root()));
        Ok(TestResult { verdict, metrics, assertions, directory, reproduce })
    }
}

impl ordalia_campaign::JobExecutor for LocalExecutor<'_> {
    fn execute(&self, cell: &Cell, job: Job, recording: &(dyn Fn(&str) + Sync)) -> JobOutcome {
        let started = Instant::now();
        let seen = Mutex::new(None);
        let on_directory = |root: &Path| {
            let directory = self.relative(root);
            recording(&directory);
            *seen.lock().unwrap_or_else(PoisonError::into_inner) = Some(directory);
        };
        let result = if cell.plan.is_simulated() {
            self.run_simulated(cell, job.seed, &on_directory).map(Some)
        } else {
            self.run_real(cell, job.seed, &on_directory)
        };
        let wall_ms = span::in_ms(started.elapsed());
        let seen = || seen.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let result = match result {
            Ok(None) => return JobOutcome::Interrupted(seen()),
            Ok(Some(result)) => self.row(cell, job.seed, result),
            Err(failure) => match DiskFull::diagnose(&failure, &self.directory) {
                Some(full) => return JobOutcome::DiskFull(full),
                None => Row {
                    directory: seen(),
                    reproduce: self.command(cell, job.seed),
                    ..Row::failed(job.seed, failure.to_string())
                },
            },
        };
        JobOutcome::Done(Box::new(Row { wall_ms, ..result }))
    }

    fn recover_violation(&self, cell: &Cell, seed: u64, directory: &str) -> Option<Row> {
        // A simulated test has the same verdict when it is repeated.
        if cell.plan.is_simulated() {
            return None;
        }
        // A run that cannot be read or judged shows nothing, so its job is repeated.
        let run = RunDirectory::open(&inside(&self.directory, directory).ok()?).ok()?;
        let run = Some(run).filter(RunDirectory::was_made_here)?.locked().ok()?;
        let verdict = self.real_test(&self.plan(cell, seed)).ok()?.judge(&run).ok()?;
        if verdict.valid != Verdict::Invalid {
            return None;
        }
        let reproduce = info_of(&run).ok()?.command;
        self.campaign.catalog.render(&run).ok()?;
        Some(self.row(cell, seed, self.store_real(&run, verdict, reproduce).ok()?))
    }

    fn abandon(&self, directory: &str) -> Result<(), BoxError> {
        let run = inside(&self.directory, directory)?;
        let run_json = ConfinedPath::new(&run).join("run.json");
        // If the run was killed before its settings were written, there is nothing to mark.
        if !run_json.exists() {
            return Ok(());
        }
        let _lock = DirectoryLock::new(&run)?;
        let mut info = RunInfo::read(&run_json)?;
        // A complete run keeps its verdict; only the campaign has no record of it.
        if info.heal.is_some() {
            return Ok(());
        }
        info.ended_early.get_or_insert_with(|| "its campaign was killed".to_owned());
        // A stranger's run must not get a seal.
        let written = match RunDirectory::open(&run).ok().filter(RunDirectory::was_made_here) {
            Some(own) => own.write_info(&info),
            None => write_json(&run_json, &info),
        };
        Ok(written?)
    }
}
