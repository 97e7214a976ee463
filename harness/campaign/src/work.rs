//! The jobs of a campaign, as the source of a batch.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use ordalia_history::verdict::Verdict;

use crate::batch::{Batch, BatchJournal, Earlier, Recording, Source, TimeBudget};
use crate::{
    CampaignError, CampaignOutcome, CampaignStopReason, Cell, FailFast, Job, JobExecutor, JobOutcome, Plan,
    Row,
};

/// Receives the progress of a campaign.
pub trait CampaignObserver: Sync {
    /// Called with a message for the user.
    fn note(&self, _text: &str) {}

    /// Called when a round starts. `left` lists its unfinished jobs.
    fn starts(&self, _jobs: usize, _left: &[&Cell], _limits: Limits) {}

    /// Called when a job begins.
    fn begun(&self, _cell: &Cell, _job: Job) {}

    /// Called when a job is done.
    fn done(&self, _cell: &Cell, _job: Job, _row: &Row) {}

    /// Called when jobs are skipped because their cell has already found its violation.
    fn skipped(&self, _cell: &Cell, _jobs: u64) {}

    /// Called when a job is interrupted and will need to be rerun.
    fn interrupted(&self, _cell: &Cell, _job: Job) {}
}

/// The limits for running jobs.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The number of simulated tests that run in parallel, at least 1.
    pub jobs: usize,
    /// The number of real tests that run in parallel, at least 1.
    pub real_jobs: usize,
    /// Whether the campaign ends early after a failure.
    pub fail_fast: FailFast,
    /// When no more jobs start.
    pub budget: TimeBudget,
    /// The end of the budget that is reserved for real tests.
    pub reserve: Duration,
}

/// Returns the cells and seeds of a further round, given the results so far. None ends the campaign.
pub type NextRound<'a> = &'a dyn Fn(&CampaignOutcome) -> Vec<Job>;

/// The jobs of a plan, and what is needed to run them.
pub struct CampaignRunner<'a> {
    /// The matrix whose jobs are run.
    pub plan: &'a Plan,
    /// Runs one job.
    pub executor: &'a dyn JobExecutor,
    /// Receives the progress.
    pub observer: &'a dyn CampaignObserver,
    /// The journal of the campaign.
    pub journal: &'a BatchJournal,
    /// The limits of all rounds together.
    pub limits: Limits,
    /// Returns true to stop the campaign gracefully.
    pub is_interrupted: &'a (dyn Fn() -> bool + Sync),
}

struct Queue<'a> {
    runner: &'a CampaignRunner<'a>,
    /// The jobs of one engine that have not begun.
    waiting: VecDeque<Job>,
    outcome: CampaignOutcome,
    /// The seed after which each cell has ended, because it has found a violation.
    last_seeds: BTreeMap<usize, u64>,
}

impl CampaignRunner<'_> {
    /// Runs the unfinished jobs in order, simulated before real, and then any further rounds. A job that an earlier process has
    /// left unfinished is marked as abandoned, and is rerun unless it shows a violation.
    ///
    /// # Errors
    /// Fails if the journal cannot be written, or if threads cannot be started. The content of the journal
    /// stays valid.
    ///
    /// # Panics
    /// Panics if a job is not part of the plan.
    pub fn run(
        &self,
        jobs: &[Job],
        earlier: Earlier,
        next_round: NextRound<'_>,
    ) -> Result<CampaignOutcome, CampaignError> {
        let outcome = CampaignOutcome { done: BTreeMap::new(), ended: CampaignStopReason::All };
        let mut queue =
            Queue { runner: self, waiting: VecDeque::new(), outcome, last_seeds: BTreeMap::new() };
        // The rows of earlier processes can end a cell or the campaign, as new ones do.
        for (job, row) in self.restore(earlier)? {
            queue.add(job, row);
        }
        queue.run_round(jobs)?;
        queue.conclude(jobs);

        while queue.outcome.ended == CampaignStopReason::All && !self.limits.budget.is_spent() {
            let round = queue.outcome.done.keys().map(|job| job.round + 1).max().unwrap_or(0);
            let jobs = Vec::from_iter(next_round(&queue.outcome).into_iter().map(|job| Job { round, ..job }));
            if jobs.is_empty() {
                break;
            }
            queue.run_round(&jobs)?;
            if (self.is_interrupted)() {
                queue.outcome.ended = CampaignStopReason::Interrupted;
            }
        }
        Ok(queue.outcome)
    }

    fn cell(&self, job: Job) -> &Cell {
        &self.plan.cells[job.cell]
    }

    fn recording(&self, job: Job, directory: &str) -> Recording {
        Recording {
            cell: self.cell(job).name.clone(),
            seed: job.seed,
            round: job.round,
            directory: directory.to_owned(),
        }
    }

    /// Returns the rows of earlier processes, and marks the runs that were in progress when one of them died.
    fn restore(&self, earlier: Earlier) -> Result<BTreeMap<Job, Row>, CampaignError> {
        let job_of = self.plan.job_finder();
        let mut done =
            BTreeMap::from_iter(earlier.rows.into_iter().filter_map(|row| Some((job_of(&row)?, row))));
        for recording in earlier.recordings {
            let Recording { cell, seed, round, directory } = recording.clone();
            let job = job_of(&Row { cell: cell.clone(), seed, round, ..Row::default() });
            if job.is_some_and(|job| done.contains_key(&job)) {
                continue;
            }
            let marked = self.executor.abandon(&directory);
            marked
                .map_err(|why| CampaignError::Mark { directory: directory.clone(), why: why.to_string() })?;
            let recover =
                |job| Some((job, self.executor.recover_violation(self.cell(job), seed, &directory)?));
            match job.and_then(recover) {
                Some((job, row)) => {
                    let row = Row { cell, seed, round, ..row };
                    self.journal.push([row.clone()]);
                    self.journal.flush((), Duration::ZERO)?;
                    done.insert(job, row);
                }
                None => self.journal.note_abandoned(recording)?,
            }
        }
        Ok(done)
    }

    fn execute(&self, job: Job) -> JobOutcome {
        // If the journal is broken, writing the row reports that.
        let recording = |directory: &str| drop(self.journal.note_recording(self.recording(job, directory)));
        self.executor.execute(self.cell(job), job, &recording)
    }
}

impl Source for Queue<'_> {
    type Test = Job;
    type Outcome = JobOutcome;
    type Error = CampaignError;

    fn next(&mut self) -> Result<Option<Job>, CampaignError> {
        let Some(job) = self.waiting.pop_front() else { return Ok(None) };
        let cell = self.runner.cell(job);
        // The next seed of a range without an end comes last, so that closed ranges finish first.
        if cell.plan.seeds.open_start().is_some() && (self.outcome.done.len() as u64) < Plan::MAX_JOBS {
            self.waiting.extend(self.first_undone(Job { seed: job.seed.saturating_add(1), ..job }));
        }
        self.runner.observer.begun(cell, job);
        Ok(Some(job))
    }

    fn finish(&mut self, job: Job, outcome: JobOutcome) -> Result<Vec<Row>, CampaignError> {
        let runner = self.runner;
        let cell = runner.cell(job);
        match outcome {
            JobOutcome::Done(row) => {
                let row = Row { cell: cell.name.clone(), seed: job.seed, round: job.round, ..*row };
                runner.observer.done(cell, job, &row);
                self.add(job, row.clone());
                return Ok(vec![row]);
            }
            // The journal lists the run as begun, so the next process abandons and repeats it.
            JobOutcome::DiskFull(full) => {
                runner.observer.interrupted(cell, job);
                return Err(CampaignError::DiskFull(full));
            }
            JobOutcome::Interrupted(Some(directory)) => {
                runner.journal.note_abandoned(runner.recording(job, &directory))?
            }
            JobOutcome::Interrupted(None) => {}
        }
        runner.observer.interrupted(cell, job);
        Ok(Vec::new())
    }

    fn is_decided(&self) -> bool {
        matches!(self.outcome.ended, CampaignStopReason::Stopped(_))
    }
}

impl Queue<'_> {
    fn run_round(&mut self, jobs: &[Job]) -> Result<(), CampaignError> {
        let runner = self.runner;
        let Limits { budget, reserve, .. } = runner.limits;
        let left = Vec::from_iter(jobs.iter().filter_map(|job| self.first_undone(*job)));
        runner.observer.starts(
            jobs.len(),
            &Vec::from_iter(left.iter().map(|job| runner.cell(*job))),
            runner.limits,
        );

        let simulating =
            budget.limit.map_or(budget, |limit| budget.with_limit(limit.saturating_sub(reserve)));
        for (is_simulated, threads, budget) in
            [(true, runner.limits.jobs, simulating), (false, runner.limits.real_jobs, budget)]
        {
            self.waiting = left
                .iter()
                .copied()
                .filter(|job| runner.cell(*job).plan.is_simulated() == is_simulated)
                .collect();
            let batch =
                Batch { journal: Some(runner.journal), ..Batch::new(threads, budget, runner.is_interrupted) };
            batch.run(self, |job| runner.execute(*job))?;
        }
        Ok(())
    }

    /// The job itself, unless it is done or its cell has ended. In a range without an end, the first such job from there on.
    fn first_undone(&self, mut job: Job) -> Option<Job> {
        while self.outcome.done.contains_key(&job) {
            self.runner.cell(job).plan.seeds.open_start()?;
            job.seed = job.seed.checked_add(1)?;
        }
        self.last_seeds.get(&job.cell).is_none_or(|last| job.seed < *last).then_some(job)
    }

    /// Keeps the row of a job, and ends its cell or the campaign if the row calls for that.
    fn add(&mut self, job: Job, row: Row) {
        let cell = self.runner.cell(job);
        let fail_fast = self.runner.limits.fail_fast;
        let is_detected = cell.is_detected_by(&row.not_valid);
        match cell.expected_violation() {
            // A rate needs all seeds. Without a rate, the first violation is enough.
            Some(expectation) if is_detected && expectation.rate.is_none() => self.end_cell(job),
            Some(_) => {}
            None if is_detected && fail_fast == FailFast::Cell => self.end_cell(job),
            None if !row.is_thin() && fail_fast.ends_campaign_at(row.verdict) && !self.is_decided() => {
                let why = format!("{} seed {} is {}", cell.name, job.seed, row.verdict);
                self.outcome.ended = CampaignStopReason::Stopped(why);
            }
            None => {}
        }
        self.outcome.done.insert(job, row);
    }

    /// Skips the later seeds of a job's cell. Earlier seeds still run, so the first seed with a violation does not depend on when
    /// the campaign was interrupted.
    fn end_cell(&mut self, last: Job) {
        let last_seed = self.last_seeds.entry(last.cell).or_insert(last.seed);
        *last_seed = last.seed.min(*last_seed);
        let before = self.waiting.len();
        self.waiting.retain(|job| job.cell != last.cell || job.seed < last.seed);
        self.runner.observer.skipped(self.runner.cell(last), (before - self.waiting.len()) as u64);
    }

    /// Determines why the first round has ended.
    fn conclude(&mut self, jobs: &[Job]) {
        let is_open = self.runner.plan.open_cell().is_some();
        let missing = Vec::from_iter(jobs.iter().filter(|job| !self.outcome.done.contains_key(job)));
        self.outcome.ended = match &self.outcome.ended {
            _ if missing.is_empty() && !is_open => CampaignStopReason::All,
            stopped @ CampaignStopReason::Stopped(_) => stopped.clone(),
            _ if (self.runner.is_interrupted)() => CampaignStopReason::Interrupted,
            _ if missing.iter().any(|job| self.first_undone(**job).is_some()) => {
                CampaignStopReason::OutOfTime
            }
            _ if missing.iter().any(|job| self.runner.cell(**job).expected_violation().is_none()) => {
                CampaignStopReason::Stopped("every cell has either finished or had an invalid run".to_owned())
            }
            // A range without an end is finished when its budget is.
            _ => CampaignStopReason::All,
        };
    }
}

impl FailFast {
    /// True if a run with this verdict ends the whole campaign.
    fn ends_campaign_at(self, verdict: Verdict) -> bool {
        match self {
            FailFast::Never | FailFast::Cell => false,
            FailFast::Unknown => verdict >= Verdict::Unknown,
            FailFast::Invalid => verdict == Verdict::Invalid,
        }
    }
}
