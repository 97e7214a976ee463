//! Runs simulated tests for many seeds in parallel.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use ordalia_campaign::batch::{Batch, BatchJournal, Earlier, Source, TimeBudget};
use ordalia_campaign::junit::TestCase;
use ordalia_campaign::shard::MissingResults;
use ordalia_campaign::{CheckerVerdict, Finding, Row};
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::many;
use ordalia_judge::{BatchVerdict, Ledger, Requirement};
use ordalia_node::Assertions;
use ordalia_sim::RecordingOptions;
use ordalia_store::record::RecordError;
use serde::Serialize;

use crate::Error;
use crate::resume::{NoteCallback, ResumeOptions, plan_fingerprint};
use crate::run::SimTests;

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
    ledger: Ledger,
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
    /// The runs that are invalid or unknown, apart from thin ones.
    #[serde(skip)]
    problems: Vec<Row>,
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

/// Returns the number of CPUs on this machine.
pub fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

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
        on_row: &mut dyn FnMut(&Row),
    ) -> Result<SweepSummary, Error> {
        let plan = self.tests.plan();
        let settings = (&self.seeds, self.check_determinism, plan);
        let open = |resume: ResumeOptions<'_>| {
            resume.open("sim", &settings, plan_fingerprint([plan]), self.time, watcher.note)
        };
        let (journal, earlier) = self.resume.map(open).transpose()?.unzip();
        let Earlier { rows, totals, elapsed, .. } = earlier.unwrap_or_default();

        let budget = TimeBudget::new(self.time).after(elapsed);
        let mut source = SeedSource {
            sweep: self,
            watcher,
            on_row,
            budget,
            swept: SweepSummary { assertions: totals, ..self.empty() },
            next_seed: self.seeds.start,
            done_before: BTreeSet::new(),
            has_lost_journal: false,
        };
        source.restore(&rows);
        let batch =
            Batch { journal: journal.as_ref(), ..Batch::new(self.jobs, budget, watcher.is_interrupted) };
        batch.run(&mut source, |seed| self.run_test(*seed))?;
        source.conclude(journal.as_ref())
    }

    /// Runs and checks a test.
    fn run_test(&self, seed: u64) -> Result<(Row, Assertions), Error> {
        let test = self.tests.test(seed);
        let difference = if self.check_determinism { test.difference()? } else { None };

        let (verdict, run, _) = test.judged(RecordingOptions::default(), &self.tests.plan().budget())?;
        let mut row = Row {
            virtual_ns: run.effort.virtual_ns,
            messages: run.effort.messages,
            ..Row::judged(seed, &verdict)
        };
        if let Some(why) = difference {
            row.verdict = Verdict::Invalid;
            row.not_valid = vec![CheckerVerdict::new(DETERMINISM, Verdict::Invalid, why)];
        }
        Ok((row, run.info.assertions))
    }
}

/// The seeds of a sweep, as the source of a batch.
struct SeedSource<'a> {
    sweep: &'a Sweep<'a>,
    watcher: SweepWatcher<'a>,
    on_row: &'a mut dyn FnMut(&Row),
    budget: TimeBudget,
    swept: SweepSummary,
    next_seed: u64,
    /// The seeds that earlier processes have finished, and that this one has not passed yet.
    done_before: BTreeSet<u64>,
    has_lost_journal: bool,
}

impl SeedSource<'_> {
    /// Takes over the rows of earlier processes.
    fn restore(&mut self, rows: &[Row]) {
        for row in rows {
            if self.sweep.seeds.contains(&row.seed) && self.done_before.insert(row.seed) {
                self.swept.add(row);
                (self.on_row)(row);
            }
        }
        self.skip_done();
        if self.swept.ran > 0 {
            let done = many(self.swept.ran, "seed");
            (self.watcher.note)(&format!("resuming after {done}; --fresh starts over"));
        }
    }

    fn skip_done(&mut self) {
        while self.done_before.remove(&self.next_seed) {
            self.next_seed += 1;
        }
    }

    fn conclude(mut self, journal: Option<&BatchJournal<Row, Assertions>>) -> Result<SweepSummary, Error> {
        let seeds = &self.sweep.seeds;
        let has_all_seeds = self.swept.ran == seeds.end - seeds.start;
        let is_over = self.budget.is_spent() || self.is_decided();
        self.swept.interrupted = !has_all_seeds && (self.owes_test() || !is_over);
        self.swept.wall_s = self.budget.elapsed().as_secs_f64();
        if seeds.end == u64::MAX {
            // Seeds are begun in order, and all that were begun were finished.
            self.swept.seeds[1] = seeds.start + self.swept.ran;
        }
        self.swept.conclude(seeds);

        let Some(journal) = journal else { return Ok(self.swept) };
        // A larger budget resumes the sweep, instead of repeating its seeds.
        let exhausted =
            self.sweep.time.filter(|_| !self.swept.interrupted && !has_all_seeds && self.swept.invalid == 0);
        if self.swept.interrupted || exhausted.is_some() {
            let saved = journal.flush(self.totals(), self.budget.elapsed());
            saved
                .and_then(|()| exhausted.map_or(Ok(()), |time| journal.note_exhausted(time)))
                .or_else(|error| self.on_journal_error(error))?;
        } else {
            journal.remove()?;
        }
        Ok(self.swept)
    }
}

impl Source<Row, Assertions> for SeedSource<'_> {
    type Test = u64;
    type Outcome = Result<(Row, Assertions), Error>;
    type Error = Error;

    fn next(&mut self) -> Result<Option<u64>, Error> {
        let seed = self.next_seed;
        if seed >= self.sweep.seeds.end {
            return Ok(None);
        }
        self.next_seed += 1;
        self.skip_done();
        Ok(Some(seed))
    }

    fn finish(&mut self, _seed: u64, outcome: Self::Outcome) -> Result<Vec<Row>, Error> {
        let (mut row, assertions) = outcome?;
        row.coverage.take_if(|coverage| !self.swept.ledger.needs(coverage));
        self.swept.add(&row);
        (self.on_row)(&row);
        self.swept.assertions.merge(&assertions);
        self.swept.wall_s = self.budget.elapsed().as_secs_f64();
        (self.watcher.on_progress)(&self.swept);
        Ok(vec![row])
    }

    fn is_decided(&self) -> bool {
        self.sweep.fail_fast && self.swept.invalid > 0
    }

    /// A killed process leaves holes below its last seed. They are filled, so that the seeds of the sweep are one range.
    fn owes_test(&self) -> bool {
        !self.done_before.is_empty()
    }

    fn totals(&self) -> Assertions {
        self.swept.assertions.clone()
    }

    /// A sweep stores nothing else, so it also works in a read-only directory.
    fn on_journal_error(&mut self, error: RecordError) -> Result<(), Error> {
        if !std::mem::replace(&mut self.has_lost_journal, true) {
            (self.watcher.note)(&format!("this sweep cannot be resumed: {error}"));
        }
        Ok(())
    }
}

impl SweepSummary {
    /// Summarizes the whole sweep as a single test case. `tests` supplies the commands that reproduce its
    /// seeds.
    pub fn test_case(&self, tests: &SimTests) -> TestCase {
        let mut findings = Finding::all(&self.problems);
        for Finding { first, .. } in &mut findings {
            first.reproduce = tests.test(first.seed).command.unwrap_or_default();
        }
        TestCase::of_runs(
            &format!("sim {}", tests.plan().target_words()),
            self.wall_s,
            &findings,
            &self.coverage.unmet,
        )
    }

    pub(crate) fn add(&mut self, row: &Row) {
        self.ran += 1;
        self.ledger.add(row.verdict, row.coverage.as_deref());
        self.virtual_s += Duration::from_nanos(row.virtual_ns).as_secs_f64();
        self.messages = self.messages.saturating_add(row.messages);
        let (list, count) = match row.verdict {
            Verdict::Valid => return self.valid += 1,
            Verdict::Unknown if row.is_thin() => return,
            Verdict::Unknown => (&mut self.unknowns, &mut self.unknown),
            Verdict::Invalid => (&mut self.failures, &mut self.invalid),
        };
        *count += 1;
        list.extend(row.not_valid.first().map(|worst| (row.seed, worst.checker.clone(), worst.why.clone())));
        for CheckerVerdict { checker, .. } in &row.not_valid {
            *self.by_checker.entry(checker.clone()).or_default() += 1;
        }
        self.problems.push(Row { coverage: None, ..row.clone() });
    }

    /// Pools the evidence of the seeds that were run, out of the `planned` ones.
    pub(crate) fn conclude(&mut self, planned: &Range<u64>) {
        // The tests finish in any order, but the output must not depend on it.
        self.failures.sort();
        self.unknowns.sort();
        self.problems.sort_by_key(|row| row.seed);
        if planned.end != u64::MAX && !self.interrupted {
            let change = format!(
                "use a longer --budget, or --seeds {}.. to run as many seeds as the budget allows",
                planned.start
            );
            self.ledger.require_seeds(planned.end.saturating_sub(planned.start), self.ran, &change);
        }
        self.ledger.require_completion(self.interrupted, &self.gaps);
        if self.requires_points {
            let has_all = self.assertions.missing().next().is_none();
            self.ledger.require(Requirement::CoveragePoints, has_all, || "run more seeds".to_owned());
        }
        self.coverage = self.ledger.conclude();
    }

    /// Returns the verdict for the whole sweep, which is unknown until the sweep finishes.
    pub fn verdict(&self) -> Verdict {
        self.coverage.verdict()
    }
}
