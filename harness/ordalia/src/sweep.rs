//! Runs simulated tests for many seeds in parallel.
//!
//! A seed takes only milliseconds, so syncing a journal line for each would slow the sweep down. Results are
//! therefore journalled once per second. A killed sweep loses the last second, but those seeds produce the
//! same results when rerun.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::{Duration, Instant};

use ordalia_campaign::junit::TestCase;
use ordalia_campaign::pool::{self, JobSource};
use ordalia_campaign::shard::MissingResults;
use ordalia_campaign::{CheckerVerdict, Checkpoint, not_valid};
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::many;
use ordalia_judge::{BatchVerdict, Coverage, CoveragePool, Requirement};
use ordalia_node::Assertions;
use ordalia_sim::RecordingOptions;
use ordalia_store::plan::span;
use serde::{Deserialize, Serialize};

use crate::Error;
use crate::resume::{NoteCallback, ResumeOptions, StoredBatch, plan_fingerprint};
use crate::run::SimTests;

/// The least time between two lines of the journal.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);

/// How many seeds of each verdict a test case describes.
const MAX_DESCRIBED: usize = 20;

/// A range of seeds to run.
pub struct Sweep<'a> {
    /// The tests.
    pub tests: &'a SimTests,
    /// The half-open range of seeds to run, one test per seed. An end of `u64::MAX` means as many seeds as
    /// the time limit allows.
    pub seeds: Range<u64>,
    /// How many tests run in parallel, at least 1.
    pub jobs: usize,
    /// The time after which no new tests are started, including time spent before the sweep was resumed.
    pub time: Option<Duration>,
    /// Whether to stop at the first failure.
    pub fail_fast: bool,
    /// Whether to run each seed twice and compare the events.
    pub check_determinism: bool,
    /// Whether the sweep is valid only if it reached every coverage point of the nodes.
    pub requires_points: bool,
    /// Where the sweep keeps its journal. Without a journal it cannot be resumed.
    pub resume: Option<ResumeOptions<'a>>,
}

/// Hooks for monitoring and stopping a sweep.
#[derive(Clone, Copy)]
pub struct SweepWatcher<'a> {
    /// Stops the sweep cleanly when it returns true.
    pub is_interrupted: &'a dyn Fn() -> bool,
    /// Called after each seed, with the result so far.
    pub on_progress: &'a dyn Fn(&SweepSummary),
    /// Receives messages about the journal.
    pub note: NoteCallback<'a>,
}

impl SweepWatcher<'_> {
    /// A watcher that shows nothing, and never stops the sweep.
    pub const SILENT: SweepWatcher<'static> =
        SweepWatcher { is_interrupted: &|| false, on_progress: &|_| {}, note: &|_| {} };
}

/// The result of a sweep.
#[derive(Debug, Default, Serialize)]
pub struct SweepSummary {
    /// The target's name.
    pub target: String,
    /// The names of the workloads, separated by commas.
    pub workload: String,
    /// The first seed, and the one after the last.
    pub seeds: [u64; 2],
    /// The number of seeds that were run.
    pub ran: u64,
    /// The number of valid runs.
    pub valid: u64,
    /// The number of unknown runs, excluding those that merely lack evidence on their own.
    pub unknown: u64,
    /// The number of invalid runs.
    pub invalid: u64,
    /// The pooled evidence of all seeds, with the verdict. It is set when the sweep ends.
    pub coverage: BatchVerdict,
    #[serde(skip)]
    pool: CoveragePool,
    /// The duration of the sweep, in seconds of wall time.
    pub wall_s: f64,
    /// The total virtual time across all tests, in seconds.
    pub virtual_s: f64,
    /// The number of messages that nodes received.
    pub messages: u64,
    /// For each checker, the number of seeds whose runs it did not accept.
    pub by_checker: BTreeMap<String, u64>,
    /// The invalid seeds in ascending order, each with a checker and its reason.
    pub failures: Vec<(u64, String, String)>,
    /// The seeds with an unknown verdict in ascending order, each with a checker and its reason.
    pub unknowns: Vec<(u64, String, String)>,
    /// The nodes' assertions, merged across all runs.
    pub assertions: Assertions,
    /// Whether all coverage points must be reached.
    #[serde(skip)]
    pub requires_points: bool,
    /// Whether the sweep was interrupted.
    pub interrupted: bool,
    /// Why the results of a sweep that was merged from shards are incomplete.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<MissingResults>,
}

/// The result of one test.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct SeedResult {
    pub seed: u64,
    pub verdict: Verdict,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    not_valid: Vec<CheckerVerdict>,
    /// Absent if the earlier seeds have already provided all of its evidence. That keeps journals and shards small.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    coverage: Option<Box<Coverage>>,
    virtual_ns: u64,
    messages: u64,
}

impl SeedResult {
    pub fn is_thin(&self) -> bool {
        self.verdict == Verdict::Unknown && self.coverage.as_ref().is_some_and(|coverage| coverage.is_thin)
    }
}

/// What a worker returns for a test.
struct Outcome {
    result: SeedResult,
    assertions: Assertions,
}

/// A line of the journal: the seeds that were finished since the last line.
#[derive(Default, Serialize, Deserialize)]
struct Chunk {
    results: Vec<SeedResult>,
    assertions: Assertions,
    /// The time of the sweep so far in all of its processes, in milliseconds.
    elapsed_ms: u64,
}

/// Returns the number of CPUs on this machine.
pub fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// The kind of the checkpoint of a sweep.
const CHECKPOINT_KIND: &str = "sim";

/// The checker name for tests that are not deterministic.
pub const DETERMINISM: &str = "determinism";

impl Sweep<'_> {
    /// Runs and checks all seeds that no earlier process has finished.
    ///
    /// # Errors
    /// Fails if a test recorded no history, if the threads cannot be started, or if the journal is damaged.
    pub fn run(&self, watcher: SweepWatcher<'_>) -> Result<SweepSummary, Error> {
        self.run_each(watcher, &mut |_| {})
    }

    /// The result before any seed was run.
    pub(crate) fn empty(&self) -> SweepSummary {
        SweepSummary {
            target: self.tests.plan().target.clone(),
            workload: self.tests.workload_names().join(","),
            seeds: [self.seeds.start, self.seeds.end],
            requires_points: self.requires_points,
            ..SweepSummary::default()
        }
    }

    /// Like [`Sweep::run`], but also passes each seed's result to `on_result`, including results from earlier
    /// processes.
    pub(crate) fn run_each(
        &self,
        watcher: SweepWatcher<'_>,
        on_result: &mut dyn FnMut(&SeedResult),
    ) -> Result<SweepSummary, Error> {
        let mut source = SeedSource {
            sweep: self,
            watcher,
            on_result,
            swept: self.empty(),
            next_seed: self.seeds.start,
            done_before: BTreeSet::new(),
            time_before: Duration::ZERO,
            started: Instant::now(),
            batch: None,
            checkpoint: None,
            chunk: Chunk::default(),
            chunk_started: Instant::now(),
        };
        if let Some(resume) = self.resume {
            source.resume(resume)?;
        }
        pool::run(&mut source, self.jobs, |seed| self.run_test(*seed))?;
        source.conclude()
    }

    /// Returns the settings, other than the plan, that must match for a sweep to resume an earlier one.
    fn identity(&self) -> impl Serialize {
        (self.seeds.clone(), self.check_determinism)
    }

    /// Runs and checks a test.
    fn run_test(&self, seed: u64) -> Result<Outcome, Error> {
        let test = self.tests.test(seed);
        let difference = if self.check_determinism { test.difference()? } else { None };

        let (verdict, run, _) = test.judged(RecordingOptions::default(), &self.tests.plan().budget())?;
        let mut result = SeedResult {
            seed,
            verdict: verdict.valid,
            not_valid: not_valid(&verdict),
            coverage: Some(Box::new(verdict.coverage().clone())),
            virtual_ns: run.effort.virtual_ns,
            messages: run.effort.messages,
        };
        if let Some(why) = difference {
            result.verdict = Verdict::Invalid;
            result.not_valid = vec![CheckerVerdict::new(DETERMINISM, Verdict::Invalid, why)];
        }

        Ok(Outcome { result, assertions: run.info.assertions })
    }
}

/// The seeds of a sweep, as a source for the pool.
struct SeedSource<'a> {
    sweep: &'a Sweep<'a>,
    watcher: SweepWatcher<'a>,
    on_result: &'a mut dyn FnMut(&SeedResult),
    swept: SweepSummary,
    next_seed: u64,
    /// The seeds that earlier processes have finished, and that this one has not passed yet.
    done_before: BTreeSet<u64>,
    time_before: Duration,
    started: Instant,
    batch: Option<StoredBatch<'a>>,
    checkpoint: Option<Checkpoint<Chunk>>,
    /// The results that are not in the journal yet.
    chunk: Chunk,
    chunk_started: Instant,
}

impl<'a> SeedSource<'a> {
    /// Takes over the results of earlier processes.
    fn resume(&mut self, resume: ResumeOptions<'a>) -> Result<(), Error> {
        let plan = self.sweep.tests.plan();
        let settings = (self.sweep.identity(), plan);
        let batch = resume.batch(CHECKPOINT_KIND, &settings, plan_fingerprint([plan]), self.watcher.note)?;
        let batch = batch.with_time_limit(self.sweep.time)?;

        let (checkpoint, chunks) = batch.open::<Chunk>()?;
        self.batch = Some(batch);
        self.checkpoint = Some(checkpoint);
        for chunk in chunks {
            for result in &chunk.results {
                if self.sweep.seeds.contains(&result.seed) && self.done_before.insert(result.seed) {
                    self.swept.add(result);
                    (self.on_result)(result);
                }
            }
            self.swept.assertions.merge(&chunk.assertions);
            self.time_before = Duration::from_millis(chunk.elapsed_ms);
        }
        if self.swept.ran > 0 {
            let done = many(self.swept.ran, "seed");
            (self.watcher.note)(&format!("resuming after {done}; --fresh starts over"));
        }
        Ok(())
    }

    fn elapsed(&self) -> Duration {
        self.time_before.saturating_add(self.started.elapsed())
    }

    /// True if the time is over, or if the sweep has the failure at which it stops.
    fn is_over(&self) -> bool {
        let is_out_of_time = self.sweep.time.is_some_and(|time| self.elapsed() >= time);
        is_out_of_time || (self.sweep.fail_fast && self.has_failure())
    }

    fn has_failure(&self) -> bool {
        self.swept.invalid > 0
    }

    /// Writes pending results to the journal. If that fails, the sweep continues without a journal.
    fn write_chunk(&mut self) {
        let mut chunk = std::mem::take(&mut self.chunk);
        chunk.elapsed_ms = span::in_ms(self.elapsed());
        self.chunk_started = Instant::now();
        if let Some(checkpoint) = &mut self.checkpoint
            && let Err(error) = checkpoint.add(&chunk)
        {
            (self.watcher.note)(&format!("this sweep cannot be resumed: {error}"));
            self.checkpoint = None;
        }
    }

    fn conclude(mut self) -> Result<SweepSummary, Error> {
        let seeds = &self.sweep.seeds;
        let has_all_seeds = self.swept.ran == seeds.end - seeds.start;
        let has_holes = !self.done_before.is_empty();
        self.swept.interrupted = !has_all_seeds && (has_holes || !self.is_over());
        self.swept.wall_s = self.elapsed().as_secs_f64();
        if seeds.end == u64::MAX {
            // Seeds are begun in order, and all that were begun were finished.
            self.swept.seeds[1] = seeds.start + self.swept.ran;
        }

        // A larger budget resumes the sweep, instead of repeating its seeds.
        let is_exhausted = !self.swept.interrupted && !has_all_seeds && !self.has_failure();
        if is_exhausted
            && self.checkpoint.is_some()
            && let Some((batch, time)) = self.batch.as_ref().zip(self.sweep.time)
            && let Err(error) = batch.note_exhausted(time)
        {
            (self.watcher.note)(&format!("this sweep cannot be resumed: {error}"));
        }
        let may_go_on = self.swept.interrupted || is_exhausted;
        // The tests finish in any order, but the output must not depend on it.
        self.swept.failures.sort();
        self.swept.unknowns.sort();
        self.swept.conclude(seeds);

        if may_go_on {
            self.write_chunk();
        } else if let Some(checkpoint) = self.checkpoint {
            checkpoint.finish()?;
        }
        Ok(self.swept)
    }
}

impl JobSource for SeedSource<'_> {
    type Job = u64;
    type Outcome = Result<Outcome, Error>;
    type Error = Error;

    fn next_job(&mut self) -> Result<Option<u64>, Error> {
        while self.done_before.remove(&self.next_seed) {
            self.next_seed += 1;
        }
        // A killed process leaves holes below its last seed. They are filled even if the sweep is over, so that its seeds are
        // one range.
        let is_hole = !self.done_before.is_empty();
        if self.next_seed >= self.sweep.seeds.end
            || (self.watcher.is_interrupted)()
            || (self.is_over() && !is_hole)
        {
            return Ok(None);
        }
        self.next_seed += 1;
        Ok(Some(self.next_seed - 1))
    }

    fn finish(&mut self, _seed: u64, outcome: Self::Outcome) -> Result<(), Error> {
        let Outcome { mut result, assertions } = outcome?;
        result.coverage.take_if(|coverage| !self.swept.pool.needs(coverage));
        self.swept.add(&result);
        (self.on_result)(&result);
        self.swept.assertions.merge(&assertions);
        self.swept.wall_s = self.elapsed().as_secs_f64();
        (self.watcher.on_progress)(&self.swept);

        if self.checkpoint.is_some() {
            self.chunk.results.push(result);
            self.chunk.assertions.merge(&assertions);
            if self.chunk_started.elapsed() >= CHECKPOINT_INTERVAL {
                self.write_chunk();
            }
        }
        Ok(())
    }
}

impl SweepSummary {
    /// Summarizes the whole sweep as a single test case. `tests` supplies the commands that reproduce its
    /// seeds.
    pub fn test_case(&self, tests: &SimTests) -> TestCase {
        let mut case = TestCase::new(&format!("sim {}", tests.plan().target_words()), self.wall_s);
        for (verdict, list) in [(Verdict::Invalid, &self.failures), (Verdict::Unknown, &self.unknowns)] {
            for (seed, checker, why) in list.iter().take(MAX_DESCRIBED) {
                let command = tests.test(*seed).command.unwrap_or_default();
                let title = format!("{checker} is {verdict} with seed {seed}");
                case.add_problem(verdict, &title, &format!("{why}\nto reproduce: {command}"));
            }
        }
        if self.failures.is_empty() {
            for unmet in &self.coverage.unmet {
                case.add_problem(Verdict::Unknown, "not tested", unmet);
            }
        }
        case
    }

    pub(crate) fn add(&mut self, result: &SeedResult) {
        let SeedResult { seed, verdict, not_valid, coverage, virtual_ns, messages } = result;
        self.ran += 1;
        self.pool.add(*verdict, coverage.as_deref());
        self.virtual_s += Duration::from_nanos(*virtual_ns).as_secs_f64();
        self.messages = self.messages.saturating_add(*messages);
        let (list, count) = match verdict {
            Verdict::Valid => return self.valid += 1,
            Verdict::Unknown if result.is_thin() => return,
            Verdict::Unknown => (&mut self.unknowns, &mut self.unknown),
            Verdict::Invalid => (&mut self.failures, &mut self.invalid),
        };
        *count += 1;
        list.extend(not_valid.first().map(|worst| (*seed, worst.checker.clone(), worst.why.clone())));
        for CheckerVerdict { checker, .. } in not_valid {
            *self.by_checker.entry(checker.clone()).or_default() += 1;
        }
    }

    /// Pools the evidence of the seeds that were run, out of the `planned` ones.
    pub(crate) fn conclude(&mut self, planned: &Range<u64>) {
        if planned.end != u64::MAX && !self.interrupted {
            let change = format!(
                "use a longer --budget, or --seeds {}.. to run as many seeds as the budget allows",
                planned.start
            );
            self.pool.require_seeds(planned.end.saturating_sub(planned.start), self.ran, &change);
        }
        self.pool.require_completion(self.interrupted, &self.gaps);
        if self.requires_points {
            let has_all = self.assertions.missing().next().is_none();
            self.pool.require(Requirement::CoveragePoints, has_all, || "run more seeds".to_owned());
        }
        self.coverage = self.pool.conclude();
    }

    /// Returns the verdict for the whole sweep, which is unknown until the sweep finishes.
    pub fn verdict(&self) -> Verdict {
        self.coverage.verdict()
    }
}
