//! Runs the jobs of a campaign: in which order, on how many threads, and until when.
//!
//! # Campaigns run in the process of the controller
//! The nodes of a real run must end with the controller, and with a controller process for each run this would be needed at
//! two levels. A panic in a job is a finding of that job.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use ordalia_history::verdict::Verdict;
use serde::{Deserialize, Serialize};

use crate::journal::{Journal, JournalEntry, JournalState};
use crate::pool::{self, JobSource};
use crate::{CampaignError, Cell, FailFast, Job, JobExecutor, JobOutcome, JobResult, Plan};

/// Receives the progress of a campaign.
pub trait CampaignObserver: Sync {
    /// Called with a message for the user.
    fn note(&self, _text: &str) {}

    /// Called when the campaign starts. `left` lists the unfinished jobs.
    fn starts(&self, _jobs: usize, _left: &[&Cell], _limits: Limits) {}

    /// Called when a job begins.
    fn begun(&self, cell: &Cell, job: Job);

    /// Called when a job is done.
    fn done(&self, cell: &Cell, job: Job, result: &JobResult);

    /// Called when jobs are skipped because their cell has already found its violation.
    fn skipped(&self, _cell: &Cell, _jobs: u64) {}

    /// Called when a job is interrupted and will need to be rerun.
    fn interrupted(&self, cell: &Cell, job: Job);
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
    /// The time after which no new jobs start.
    pub deadline: Option<Instant>,
    /// The time reserved for real tests. No simulated test starts within this period before the deadline.
    pub reserve: Duration,
}

impl Limits {
    /// Whether no more simulated tests, or no more real ones, may begin.
    fn is_over(&self, is_simulated: bool) -> bool {
        let reserve = if is_simulated { self.reserve } else { Duration::ZERO };
        self.deadline.is_some_and(|deadline| Instant::now() + reserve >= deadline)
    }
}

/// Why a campaign ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CampaignStopReason {
    /// All requested jobs are done, or need not run because their cell has found the violation that it expects.
    All,
    /// `fail_fast` stopped the campaign, for the given reason.
    Stopped(String),
    /// The budget was spent.
    OutOfTime,
    /// The campaign was interrupted.
    Interrupted,
}

/// The results of a campaign.
#[derive(Clone, Debug, PartialEq)]
pub struct CampaignOutcome {
    /// The results, including any from earlier processes.
    pub done: BTreeMap<Job, JobResult>,
    /// Why the campaign ended.
    pub ended: CampaignStopReason,
}

/// The jobs of a plan, and what is needed to run them.
pub struct CampaignRunner<'a> {
    /// The matrix whose jobs are run.
    pub plan: &'a Plan,
    /// Runs one job.
    pub executor: &'a dyn JobExecutor,
    /// Receives the progress.
    pub observer: &'a dyn CampaignObserver,
    /// Returns true to stop the campaign gracefully.
    pub stop: &'a (dyn Fn() -> bool + Sync),
}

/// The jobs of a campaign, as a source for the pool.
struct Queue<'a> {
    runner: &'a CampaignRunner<'a>,
    limits: Limits,
    /// The threads of the jobs also write to the journal, when their runs get a directory.
    journal: &'a Mutex<Journal>,
    /// The jobs that have not begun. The simulated ones come first.
    waiting: VecDeque<Job>,
    /// True while the simulated jobs run, and false once the real ones do.
    is_simulating: bool,
    done: BTreeMap<Job, JobResult>,
    /// Why no more jobs are started. `None` while the campaign is running.
    ended: Option<CampaignStopReason>,
    is_out_of_time: bool,
    /// True if jobs were left out because their cell had found a violation that it does not expect.
    has_stopped_cell: bool,
}

impl CampaignRunner<'_> {
    /// Runs the unfinished jobs in order, simulated before real. Jobs that an earlier process started but did
    /// not complete are marked as abandoned, and are rerun unless they show a violation.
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
        journal: Journal,
        journal_state: &JournalState,
        limits: Limits,
    ) -> Result<CampaignOutcome, CampaignError> {
        let mut journal = journal;
        let recovered = self.mark_abandoned(&mut journal, journal_state)?;
        let journal = Mutex::new(journal);

        let mut done_before = self.done_before(journal_state);
        done_before.extend(recovered);
        let mut waiting = Vec::from_iter(jobs.iter().filter_map(|job| self.first_undone(*job, &done_before)));
        waiting.sort_by_key(|job| !self.cell(*job).plan.is_simulated());
        let left: Vec<&Cell> = waiting.iter().map(|job| self.cell(*job)).collect();
        self.observer.starts(jobs.len(), &left, limits);

        let mut queue = Queue {
            runner: self,
            limits,
            journal: &journal,
            waiting: waiting.into(),
            is_simulating: true,
            done: BTreeMap::new(),
            ended: None,
            is_out_of_time: false,
            has_stopped_cell: false,
        };
        // The results of earlier processes can end a cell or the campaign, as new ones do.
        for (job, result) in done_before {
            queue.add_result(job, result);
        }
        for (is_simulating, threads) in [(true, limits.jobs), (false, limits.real_jobs)] {
            queue.is_simulating = is_simulating;
            pool::run(&mut queue, threads, |job| self.execute(*job, &journal))?;
        }
        Ok(queue.conclude(jobs))
    }

    fn cell(&self, job: Job) -> &Cell {
        &self.plan.cells[job.cell]
    }

    /// The job itself, unless it is done. In a range without an end, the first job from there on that is not done.
    fn first_undone(&self, mut job: Job, done: &BTreeMap<Job, JobResult>) -> Option<Job> {
        while done.contains_key(&job) {
            self.cell(job).plan.seeds.open_start()?;
            job.seed = job.seed.checked_add(1)?;
        }
        Some(job)
    }

    /// Runs a job. After a panic, the journal lists it as begun, so a resumed campaign repeats it.
    fn execute(&self, job: Job, journal: &Mutex<Journal>) -> JobOutcome {
        let cell = self.cell(job);
        let recording = |directory: &str| {
            let line = JournalEntry::Recording {
                cell: cell.name.clone(),
                seed: job.seed,
                directory: directory.to_owned(),
            };
            // If the journal is broken, the next line of the queue reports that.
            let _ = add_line(journal, &line);
        };
        self.executor.execute(cell, job, &recording)
    }

    /// Marks the jobs that were running when an earlier process died. Returns the results of those that show a violation.
    fn mark_abandoned(
        &self,
        journal: &mut Journal,
        journal_state: &JournalState,
    ) -> Result<BTreeMap<Job, JobResult>, CampaignError> {
        let mut recovered = BTreeMap::new();
        for ((cell, seed), directory) in &journal_state.begun {
            if let Some(directory) = directory {
                let marked = self.executor.abandon(directory);
                marked.map_err(|why| CampaignError::Mark {
                    directory: directory.clone(),
                    why: why.to_string(),
                })?;
                if let Some(position) = self.plan.cells.iter().position(|planned| planned.name == *cell)
                    && let Some(result) =
                        self.executor.recover_violation(&self.plan.cells[position], *seed, directory)
                {
                    journal.add(&JournalEntry::Done {
                        cell: cell.clone(),
                        seed: *seed,
                        result: Box::new(result.clone()),
                    })?;
                    recovered.insert(Job { cell: position, seed: *seed }, result);
                    continue;
                }
            }
            let line =
                JournalEntry::Abandoned { cell: cell.clone(), seed: *seed, directory: directory.clone() };
            journal.add(&line)?;
        }
        Ok(recovered)
    }

    /// The results of earlier processes, by the jobs of this plan.
    fn done_before(&self, journal_state: &JournalState) -> BTreeMap<Job, JobResult> {
        let mut done = BTreeMap::new();
        for (at, cell) in self.plan.cells.iter().enumerate() {
            for range in cell.plan.seeds.ranges() {
                let keys = (cell.name.clone(), range.start)..(cell.name.clone(), range.end);
                for ((_, seed), result) in journal_state.done.range(keys) {
                    done.insert(Job { cell: at, seed: *seed }, result.clone());
                }
            }
        }
        done
    }
}

fn add_line(journal: &Mutex<Journal>, line: &JournalEntry) -> Result<(), CampaignError> {
    Ok(journal.lock().unwrap_or_else(PoisonError::into_inner).add(line)?)
}

impl JobSource for Queue<'_> {
    type Job = Job;
    type Outcome = JobOutcome;
    type Error = CampaignError;

    fn next_job(&mut self) -> Result<Option<Job>, CampaignError> {
        let Some(&job) = self.waiting.front() else { return Ok(None) };
        let cell = self.runner.cell(job);
        if self.ended.is_some() || cell.plan.is_simulated() != self.is_simulating {
            return Ok(None);
        }
        if (self.runner.stop)() {
            self.ended = Some(CampaignStopReason::Interrupted);
            return Ok(None);
        }
        // The time for simulated tests ends earlier than that for real tests, which may still begin.
        if self.limits.is_over(self.is_simulating) {
            self.is_out_of_time = true;
            self.waiting.retain(|job| self.runner.cell(*job).plan.is_simulated() != self.is_simulating);
            return Ok(None);
        }

        self.waiting.pop_front();
        self.continue_open_range(job);
        add_line(self.journal, &JournalEntry::Begun { cell: cell.name.clone(), seed: job.seed })?;
        self.runner.observer.begun(cell, job);
        Ok(Some(job))
    }

    fn finish(&mut self, job: Job, outcome: JobOutcome) -> Result<(), CampaignError> {
        let cell = self.runner.cell(job);
        let name = cell.name.clone();
        match outcome {
            JobOutcome::Done(result) => {
                add_line(
                    self.journal,
                    &JournalEntry::Done { cell: name, seed: job.seed, result: result.clone() },
                )?;
                self.runner.observer.done(cell, job, &result);
                self.add_result(job, *result);
            }
            JobOutcome::DiskFull(full) => {
                // The journal lists the job as begun, so the next process abandons its run and repeats it.
                self.runner.observer.interrupted(cell, job);
                return Err(CampaignError::DiskFull(full));
            }
            JobOutcome::Interrupted(directory) => {
                add_line(self.journal, &JournalEntry::Abandoned { cell: name, seed: job.seed, directory })?;
                self.runner.observer.interrupted(cell, job);
                self.ended = Some(CampaignStopReason::Interrupted);
            }
        }
        Ok(())
    }
}

impl Queue<'_> {
    /// Queues the next seed of a range without an end, after the other jobs of this phase, so that closed ranges finish first.
    fn continue_open_range(&mut self, begun: Job) {
        if self.runner.cell(begun).plan.seeds.open_start().is_none()
            || self.done.len() as u64 >= Plan::MAX_JOBS
        {
            return;
        }
        let next = Job { seed: begun.seed.saturating_add(1), ..begun };
        if let Some(next) = self.runner.first_undone(next, &self.done) {
            let position = self
                .waiting
                .partition_point(|job| self.runner.cell(*job).plan.is_simulated() == self.is_simulating);
            self.waiting.insert(position, next);
        }
    }

    /// Keeps the result of a job, and ends its cell or the campaign if the result calls for that.
    fn add_result(&mut self, job: Job, result: JobResult) {
        let cell = self.runner.cell(job);
        let is_detected = cell.is_detected_by(&result.not_valid);
        match cell.expected_violation() {
            // A rate needs all seeds. Without a rate, the first violation is enough.
            Some(expectation) if is_detected && expectation.rate.is_none() => {
                self.skip_later_seeds(job);
            }
            Some(_) => {}
            None if is_detected && self.limits.fail_fast == FailFast::Cell => {
                self.has_stopped_cell |= self.skip_later_seeds(job) > 0;
            }
            None if !result.is_thin() && self.limits.fail_fast.ends_campaign_at(result.verdict) => {
                let why = format!("{} seed {} is {}", cell.name, job.seed, result.verdict);
                self.ended.get_or_insert(CampaignStopReason::Stopped(why));
            }
            None => {}
        }
        self.done.insert(job, result);
    }

    /// Removes the waiting jobs of a job's cell that have later seeds, and returns their number. Earlier seeds still run, so
    /// the first seed with a violation does not depend on when the campaign was interrupted.
    fn skip_later_seeds(&mut self, last: Job) -> u64 {
        let before = self.waiting.len();
        self.waiting.retain(|job| job.cell != last.cell || job.seed < last.seed);
        let skipped = (before - self.waiting.len()) as u64;
        self.runner.observer.skipped(self.runner.cell(last), skipped);
        skipped
    }

    fn conclude(self, jobs: &[Job]) -> CampaignOutcome {
        let ended = match self.ended {
            // A range without an end is finished when its budget is.
            Some(ended) if self.runner.plan.open_cell().is_some() => ended,
            _ if jobs.iter().all(|job| self.done.contains_key(job)) => CampaignStopReason::All,
            Some(ended) => ended,
            None if self.is_out_of_time => CampaignStopReason::OutOfTime,
            None if self.has_stopped_cell => {
                CampaignStopReason::Stopped("every cell has either finished or had an invalid run".to_owned())
            }
            None => CampaignStopReason::All,
        };
        CampaignOutcome { done: self.done, ended }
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
