//! Runs the jobs of a campaign: in which order, on how many threads, and until when.
//!
//! # Campaigns run in the process of the controller
//! The nodes of a real run must end with the controller, and with a controller process for each run this would be needed at
//! two levels. A panic in a job is a finding of that job.

use std::collections::{BTreeMap, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use ordalia_history::verdict::Verdict;
use serde::{Deserialize, Serialize};

use crate::journal::{Journal, Line, Past};
use crate::{CampaignError, Cell, Job, JobExecutor, JobOutcome, JobResult, Plan, StopEarly};
use ordalia_store::plan::Mode;

/// Receives the progress of a campaign. It is called from the threads that run the jobs.
pub trait Watcher: Sync {
    /// Called with a message for the user.
    fn note(&self, _text: &str) {}

    /// The campaign begins. `left` are the jobs that are not done yet.
    fn starts(&self, _jobs: usize, _left: &[&Cell], _limits: Limits) {}

    /// Called when a job begins.
    fn begun(&self, cell: &Cell, job: Job);

    /// Called when a job is done.
    fn done(&self, cell: &Cell, job: Job, result: &JobResult);

    /// A job was interrupted and will be run again.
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
    pub stop_early: StopEarly,
    /// No job begins after this time.
    pub deadline: Option<Instant>,
    /// No simulated test begins this long before the deadline, so that time is left for real tests.
    pub reserve: Duration,
}

impl Limits {
    /// Whether no more tests of this mode may begin.
    fn is_over(&self, mode: Mode) -> bool {
        let reserve = if mode == Mode::Sim { self.reserve } else { Duration::ZERO };
        self.deadline.is_some_and(|deadline| Instant::now() + reserve >= deadline)
    }
}

/// Why a campaign ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Ended {
    /// All requested jobs are done.
    All,
    /// The rule of `stop_early` applied, for this reason.
    Stopped(String),
    /// The time limit was reached.
    OutOfTime,
    /// The campaign was interrupted.
    Interrupted,
}

/// The results of a campaign.
#[derive(Clone, Debug, PartialEq)]
pub struct Worked {
    /// The results, including those of earlier processes.
    pub done: BTreeMap<Job, JobResult>,
    /// Why the campaign ended.
    pub ended: Ended,
}

/// The jobs of a plan, and what is needed to run them.
pub struct Work<'a> {
    /// The matrix whose jobs are run.
    pub plan: &'a Plan,
    /// Runs one job.
    pub executor: &'a dyn JobExecutor,
    /// Receives the progress.
    pub watcher: &'a dyn Watcher,
    /// Ends the campaign in order when it returns true.
    pub stop: &'a (dyn Fn() -> bool + Sync),
}

/// The shared state of the threads.
struct Workers<'a> {
    work: &'a Work<'a>,
    limits: Limits,
    state: Mutex<State>,
}

struct State {
    waiting: VecDeque<Job>,
    journal: Journal,
    done: BTreeMap<Job, JobResult>,
    ended: Ended,
    broken: Option<CampaignError>,
}

impl Work<'_> {
    /// Runs the jobs that are not done yet, in their order: first the simulated ones, then the real ones. Jobs that
    /// an earlier process has begun but not completed are marked as abandoned, and run again.
    ///
    /// # Errors
    /// Fails if the journal cannot be written, or if threads cannot be started. The content of the journal stays valid.
    pub fn run(
        &self,
        jobs: &[Job],
        journal: Journal,
        past: &Past,
        limits: Limits,
    ) -> Result<Worked, CampaignError> {
        let mut journal = journal;
        self.mark_abandoned(&mut journal, past)?;
        let done = self.done_before(past);
        let left = jobs.iter().filter(|job| !done.contains_key(job));
        let left: Vec<&Cell> = left.filter_map(|job| self.plan.cell(*job)).collect();
        self.watcher.starts(jobs.len(), &left, limits);
        let mut state = State { waiting: VecDeque::new(), journal, done, ended: Ended::All, broken: None };
        if let Some(why) = state.done.values().find_map(|result| limits.stop_early.because_of(result)) {
            state.ended = Ended::Stopped(why);
            return Ok(Worked { done: state.done, ended: state.ended });
        }
        let workers = Workers { work: self, limits, state: Mutex::new(state) };
        for (mode, threads) in [(Mode::Sim, limits.jobs), (Mode::Real, limits.real_jobs)] {
            workers.fill(jobs, mode);
            let run_jobs = || workers.run_jobs();
            thread::scope(|scope| {
                let start = |_| thread::Builder::new().spawn_scoped(scope, run_jobs).map(drop);
                if let Err(source) = (0..threads.max(1)).try_for_each(start) {
                    workers.state().broken.get_or_insert(CampaignError::Threads { threads, source });
                }
            });
        }
        let mut state = workers.state.into_inner().unwrap_or_else(PoisonError::into_inner);
        if jobs.iter().all(|job| state.done.contains_key(job)) {
            state.ended = Ended::All;
        } else if jobs.iter().all(|job| state.is_settled(*job, limits)) {
            state.ended = Ended::Stopped("each cell is done, or has an invalid run".to_owned());
        } else if state.ended == Ended::All {
            state.ended = Ended::OutOfTime;
        }
        match state.broken {
            Some(error) => Err(error),
            None => Ok(Worked { done: state.done, ended: state.ended }),
        }
    }

    /// Marks the jobs that were running when an earlier process died.
    fn mark_abandoned(&self, journal: &mut Journal, past: &Past) -> Result<(), CampaignError> {
        for ((cell, seed), directory) in &past.begun {
            if let Some(directory) = directory {
                let marked = self.executor.abandon(directory);
                marked.map_err(|why| CampaignError::Mark { directory: directory.clone(), why })?;
            }
            let line = Line::Abandoned { cell: cell.clone(), seed: *seed, directory: directory.clone() };
            journal.add(&line)?;
        }
        Ok(())
    }

    /// The results of earlier processes, by the jobs of this plan.
    fn done_before(&self, past: &Past) -> BTreeMap<Job, JobResult> {
        let mut done = BTreeMap::new();
        for (at, cell) in self.plan.cells.iter().enumerate() {
            for seed in cell.plan.seeds.iter() {
                if let Some(result) = past.done.get(&(cell.name.clone(), seed)) {
                    done.insert(Job { cell: at, seed }, result.clone());
                }
            }
        }
        done
    }
}

impl Workers<'_> {
    fn state(&self) -> std::sync::MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Puts the remaining jobs of a mode on the queue.
    fn fill(&self, jobs: &[Job], mode: Mode) {
        let mut state = self.state();
        let of_mode = |job: &Job| self.work.plan.cell(*job).is_some_and(|cell| cell.plan.mode == mode);
        let waiting =
            jobs.iter().copied().filter(|job| of_mode(job) && !state.done.contains_key(job)).collect();
        state.waiting = waiting;
        // The time for simulated tests ends earlier than that for real tests.
        if state.ended == Ended::OutOfTime {
            state.ended = Ended::All;
        }
    }

    /// Runs one job after the other, until none is left or none may begin.
    fn run_jobs(&self) {
        while let Some((job, cell)) = self.next() {
            self.work.watcher.begun(cell, job);
            let outcome = self.execute(job, cell);
            self.record(job, cell, outcome);
        }
    }

    /// Takes the next job, and records its start in the journal.
    fn next(&self) -> Option<(Job, &Cell)> {
        let mut state = self.state();
        while state.waiting.front().is_some_and(|job| state.is_settled(*job, self.limits)) {
            state.waiting.pop_front();
        }
        let job = *state.waiting.front()?;
        let cell = self.work.plan.cell(job)?;
        if state.ended == Ended::All && (self.work.stop)() {
            state.ended = Ended::Interrupted;
        }
        if state.ended == Ended::All && self.limits.is_over(cell.plan.mode) {
            state.ended = Ended::OutOfTime;
        }
        if state.ended != Ended::All || state.broken.is_some() {
            return None;
        }
        state.waiting.pop_front();
        state.note(&Line::Begun { cell: cell.name.clone(), seed: job.seed }).then_some((job, cell))
    }

    /// Runs a job. A panic ends that job, but not the campaign.
    fn execute(&self, job: Job, cell: &Cell) -> JobOutcome {
        let recording = |directory: &str| {
            let cell = cell.name.clone();
            let directory = directory.to_owned();
            self.state().note(&Line::Recording { cell, seed: job.seed, directory });
        };
        let outcome = catch_unwind(AssertUnwindSafe(|| self.work.executor.execute(cell, job, &recording)));
        outcome.unwrap_or_else(|panic| {
            let message = panic.downcast_ref::<String>().map(String::as_str);
            let message = message.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("no message");
            let why = format!("the harness panicked: {message}");
            JobOutcome::Done(Box::new(JobResult::failed(why, None, self.work.executor.repeat(cell, job), 0)))
        })
    }

    /// Records the result of a job.
    fn record(&self, job: Job, cell: &Cell, outcome: JobOutcome) {
        let name = cell.name.clone();
        let seed = job.seed;
        match outcome {
            JobOutcome::Done(result) => {
                let mut state = self.state();
                if !state.note(&Line::Done { cell: name, seed, result: result.clone() }) {
                    return;
                }
                state.done.insert(job, (*result).clone());
                if let (Ended::All, Some(why)) = (&state.ended, self.limits.stop_early.because_of(&result)) {
                    state.ended = Ended::Stopped(format!("{} seed {seed} is {why}", cell.name));
                }
                drop(state);
                self.work.watcher.done(cell, job, &result);
            }
            JobOutcome::Interrupted(directory) => {
                let mut state = self.state();
                state.note(&Line::Abandoned { cell: name, seed, directory });
                state.ended = Ended::Interrupted;
                drop(state);
                self.work.watcher.interrupted(cell, job);
            }
        }
    }
}

impl State {
    /// Whether a job need not be run any more: it is done, or its cell ended at an invalid run.
    fn is_settled(&self, job: Job, limits: Limits) -> bool {
        let runs = Job { cell: job.cell, seed: 0 }..=Job { cell: job.cell, seed: u64::MAX };
        let is_found = || self.done.range(runs).any(|(_, result)| result.verdict == Verdict::Invalid);
        self.done.contains_key(&job) || (limits.stop_early == StopEarly::Cell && is_found())
    }

    /// Adds a line to the journal. False if writing has failed. Then no more jobs begin.
    fn note(&mut self, line: &Line) -> bool {
        if self.broken.is_none() {
            self.broken = self.journal.add(line).err().map(CampaignError::from);
        }
        self.broken.is_none()
    }
}

impl StopEarly {
    /// The reason why this result ends the campaign, if it does.
    fn because_of(self, result: &JobResult) -> Option<String> {
        let bound = match self {
            StopEarly::Never | StopEarly::Cell => return None,
            StopEarly::Unknown => Verdict::Unknown,
            StopEarly::Invalid => Verdict::Invalid,
        };
        (result.verdict >= bound).then(|| result.verdict.to_string())
    }
}
