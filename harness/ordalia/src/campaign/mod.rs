//! Runs and resumes campaigns over the targets and workloads of a catalog.

mod executor;
mod known;
mod shards;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use executor::LocalExecutor;
use ordalia_campaign::batch::{BatchJournal, Earlier};
use ordalia_campaign::gate::Declarations;
use ordalia_campaign::{
    CampaignDirectory, CampaignObserver, CampaignOutcome, CampaignRunner, Cell, FileError, Job, Limits, Plan,
    PlanRecord, SchedulerSettings, StoredCampaign, Summary, read_plan, read_schedulers,
};
use ordalia_history::verdict::text::many;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{ConfinedPath, DirectoryLock, Fingerprint};
pub use shards::{MergedCampaign, merge};
use tokio::sync::watch;

use crate::Catalog;
use crate::resume::discarded;
use crate::run::RealTest;
use crate::{CalibrationRun, Error};

/// Reads and validates a campaign file.
///
/// # Errors
/// Fails if the file cannot be read. An unknown name in the file is a usage error.
pub fn read(catalog: &Catalog, file: &Path) -> Result<(Plan, String), Error> {
    read_plan(file, catalog).map_err(file_failure)
}

/// Reads a campaign file's `[slurm]` and `[kubernetes]` tables.
///
/// # Errors
/// Fails for the same reasons as [`read`].
pub fn schedulers(catalog: &Catalog, file: &Path) -> Result<SchedulerSettings, Error> {
    read_schedulers(file, catalog).map_err(file_failure)
}

/// Returns the parts of a cell's test that its target defines. A simulated target defines them in code, so it has none.
///
/// # Errors
/// Fails if the cell's target cannot be loaded.
pub fn declarations(catalog: &Catalog, cell: &Cell) -> Result<Declarations, Error> {
    if cell.plan.is_simulated() {
        return Ok(Declarations::default());
    }
    let entry = catalog.startable_with(&cell.plan.target, &cell.plan.options)?;
    let test = RealTest::new(catalog, &cell.plan, Path::new("results"))?;
    let with_defaults = entry.with_defaults(cell.plan.clone());
    let declared = Declarations::new(&cell.plan, &with_defaults, &test.target().info().programs);
    Ok(declared.with_rules(entry.test_rules(&cell.plan)))
}

fn file_failure(error: FileError) -> Error {
    match &error {
        FileError::Read(cause) if !cause.is_bad_content() => Error::harness(error),
        _ => Error::usage_from(error),
    }
}

/// Continues a campaign after its first round, as a gate does.
pub trait Rounds {
    /// Returns the jobs of a further round, given the results so far. An empty list ends the campaign.
    fn next_round(&self, summary: &Summary) -> Vec<Job>;

    /// Records the [outcome of the gate](Summary::gate) before the summary is stored.
    fn conclude(&self, summary: &mut Summary);
}

/// A campaign to run: its plan, its limits, and the directory for its results.
pub struct Campaign<'a> {
    /// The catalog in which the names of targets and workloads are looked up.
    pub catalog: &'a Catalog,
    /// The cells and seeds of the campaign, as read from its file.
    pub plan: &'a Plan,
    /// The text of the file, which is stored with the results.
    pub text: &'a str,
    /// The jobs to run, in this order: all jobs of the plan, or some of them.
    pub order: Vec<Job>,
    /// How many jobs run in parallel, and when the campaign stops.
    pub limits: Limits,
    /// The directory for campaigns and runs.
    pub results: PathBuf,
    /// The checker time limit per run; overrides the plan.
    pub check_time: Option<Duration>,
    /// The checker memory limit in bytes; overrides the plan.
    pub check_memory: Option<u64>,
    /// The time limit for shrinking each failing simulated test; `None` disables shrinking.
    pub shrink: Option<Duration>,
    /// True to start a new campaign, even if an unfinished one could be resumed.
    pub fresh: bool,
    /// Whether the user vouches that the systems under test are the same as in the invocation that is resumed.
    pub is_unchanged: bool,
    /// Timings that real cells use instead of calibrating, keyed by cell name.
    pub timings: BTreeMap<String, TestPlan>,
    /// True if no fault of a real test outlasts its planned end, so that the tests depend only on the seed and the timing.
    /// Its runs can then be compared with another campaign's.
    pub has_fixed_schedules: bool,
    /// Whether simulated runs that are not valid are stored with their reports.
    pub stores_simulated: bool,
    /// Whether the user has consented to the [hazards](RealTest::allow_hazards) of all real tests.
    pub allows_hazards: bool,
    /// Adds further rounds. Without it, each job runs once.
    pub rounds: Option<&'a (dyn Rounds + Sync)>,
}

impl Campaign<'_> {
    /// Returns the [hazards](RealTest::hazards) of the first test of each cell.
    pub fn hazards(&self) -> Vec<String> {
        BTreeSet::from_iter(self.first_real_tests().flat_map(|test| test.hazards())).into_iter().collect()
    }

    /// Returns the first test of each cell with real processes. A test that cannot be created fails when it is run.
    fn first_real_tests(&self) -> impl Iterator<Item = RealTest> {
        let cells = self.plan.cells.iter().filter(|cell| !cell.plan.is_simulated());
        cells.filter_map(|cell| RealTest::new(self.catalog, &cell.plan, &self.results).ok())
    }

    /// Runs the jobs that are not done yet, and writes the summary and the page. It stops cleanly when `interrupted`
    /// becomes true.
    ///
    /// # Errors
    /// Fails if the results cannot be written.
    pub fn run(
        &self,
        observer: &dyn CampaignObserver,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<(CampaignDirectory, Summary), Error> {
        if let Some(cell) = self.plan.open_cell()
            && self.limits.budget.limit.is_none()
        {
            let why = format!(
                "{}: an open-ended seed range requires a budget; set `budget` in the file, or use \
                 --budget",
                cell.name
            );
            return Err(Error::usage(why));
        }
        if !self.allows_hazards {
            self.first_real_tests().try_for_each(|test| test.check_consent())?;
        }
        let (directory, record) = self.directory(observer)?;
        let (journal, earlier) = open_journal(directory.journal(), &record.system, observer)?;
        let _lock = DirectoryLock::new(directory.root())?;
        if !earlier.rows.is_empty() {
            observer.note(&format!("already done: {}", many(earlier.rows.len(), "run")));
        }
        let executor = LocalExecutor::new(self, observer, interrupted.clone());
        let outcome = self.run_jobs(&executor, (&journal, earlier), &record, observer, interrupted)?;
        let mut summary = Summary::new(self.plan, &record, &outcome);
        if let Some(rounds) = self.rounds {
            rounds.conclude(&mut summary);
        }
        directory.write_summary(&summary)?;
        ordalia_report::render_campaign(&summary, &directory.page())?;
        Ok((directory, summary))
    }

    fn run_jobs(
        &self,
        executor: &LocalExecutor<'_>,
        (journal, earlier): (&BatchJournal, Earlier),
        record: &PlanRecord,
        observer: &dyn CampaignObserver,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<CampaignOutcome, Error> {
        let is_interrupted = &|| *interrupted.borrow();
        let runner = CampaignRunner {
            plan: self.plan,
            executor,
            observer,
            journal,
            limits: self.limits,
            is_interrupted,
        };
        let next_round = |outcome: &CampaignOutcome| {
            self.rounds
                .map(|rounds| rounds.next_round(&Summary::new(self.plan, record, outcome)))
                .unwrap_or_default()
        };
        Ok(runner.run(&self.order, earlier, &next_round)?)
    }

    /// Calibrates each real cell that requires it. Returns the [timings](Self::timings) and any invalid
    /// calibrations, both keyed by cell name. If a calibration measured nothing, its cell has no timing, so
    /// the cell's runs recalibrate and report the failure.
    pub fn calibrate(
        &self,
        observer: &dyn CampaignObserver,
        interrupted: &watch::Receiver<bool>,
    ) -> (BTreeMap<String, TestPlan>, BTreeMap<String, CalibrationRun>) {
        let executor = LocalExecutor::new(self, observer, interrupted.clone());
        let mut invalid = BTreeMap::<String, CalibrationRun>::new();
        for cell in self.plan.cells.iter().filter(|cell| !cell.plan.is_simulated()) {
            let seed = cell.plan.seeds.get(0).unwrap_or_default();
            let Err(failure) = executor.calibrated_test(cell, seed) else { continue };
            observer.note(&format!("{}: {failure}", cell.name));
            if let Error::Calibration(calibration) = failure
                && calibration.verdict.valid == ordalia_checker::Verdict::Invalid
            {
                invalid.insert(cell.name.clone(), *calibration);
            }
        }

        // A baseline may accept the violation, and its gate must then run the tests of the cell instead of another calibration.
        let mut timings = executor.into_timings();
        for (cell, calibration) in &invalid {
            if calibration.timing.failover_time.is_some() {
                timings.insert(cell.clone(), calibration.timing.clone());
            }
        }
        (timings, invalid)
    }

    /// Resolves one test of a real cell without running it, and calibrates the system if necessary.
    ///
    /// # Errors
    /// Fails for the same reasons as [`RealTest::calibrated`].
    pub fn resolve(
        &self,
        cell: &Cell,
        seed: u64,
        observer: &dyn CampaignObserver,
        interrupted: &watch::Receiver<bool>,
    ) -> Result<RealTest, Error> {
        LocalExecutor::new(self, observer, interrupted.clone()).calibrated_test(cell, seed)
    }

    /// Returns the version of the systems under test, together with any overrides of cell settings.
    fn fingerprint(&self) -> Fingerprint {
        let mut system = self.catalog.fingerprint(self.plan.cells.iter().map(|cell| &cell.plan));
        system.add_value("a checker limit", format!("{:?} {:?}", self.check_time, self.check_memory));
        system.add_value("a cell's timing", serde_json::to_vec(&self.timings).unwrap_or_default());
        system.vouched_for(self.is_unchanged)
    }

    /// The directory of the campaign to resume, or a new directory.
    fn directory(&self, observer: &dyn CampaignObserver) -> Result<(CampaignDirectory, PlanRecord), Error> {
        let record = PlanRecord { system: self.fingerprint(), ..PlanRecord::new(self.plan) };
        let stored = if self.fresh {
            StoredCampaign::Nothing
        } else {
            CampaignDirectory::find(&self.results, &record)?
        };
        match stored {
            StoredCampaign::Unfinished(directory) => {
                observer.note(&format!("resuming {}", directory.root().display()));
                let record = PlanRecord { system: record.system, ..directory.record()? };
                return Ok((directory, record));
            }
            StoredCampaign::Outdated(directory, stale) => {
                observer.note(&format!("{stale}, so {} will not be resumed", directory.root().display()));
            }
            StoredCampaign::Nothing => {}
        }
        let stamp = ordalia_store::record::time_stamp();
        let directory = CampaignDirectory::create(&self.results, &stamp, &record, self.text)?;
        let runs = match self.plan.open_cell() {
            Some(_) => "as many runs as the budget allows".to_owned(),
            None => many(self.order.len(), "run"),
        };
        let cells = many(self.plan.cells.len(), "cell");
        observer.note(&format!("{runs} in {cells}; recording to {}", directory.root().display()));
        Ok((directory, record))
    }
}

/// Opens and locks a journal, and returns it with the results of earlier processes. Stale results are discarded with a note.
fn open_journal(
    path: ConfinedPath,
    system: &Fingerprint,
    observer: &dyn CampaignObserver,
) -> Result<(BatchJournal, Earlier), Error> {
    let (journal, earlier) = BatchJournal::open(path, system.clone(), false, None)?;
    journal.lock()?;
    if let Some(stale) = &earlier.discarded {
        observer.note(&discarded(stale));
    }
    Ok((journal, earlier))
}
