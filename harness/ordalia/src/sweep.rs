//! Runs the simulated tests of many seeds in parallel.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use ordalia_campaign::shard::Gap;
use ordalia_campaign::{CheckerVerdict, not_valid};
use ordalia_checker::Verdict;
use ordalia_node::Assertions;
use ordalia_sim::Go;
use serde::{Deserialize, Serialize};

use crate::Failure;
use crate::run::SimTests;

/// A range of seeds to run.
pub struct Sweep<'a> {
    /// The tests.
    pub tests: &'a SimTests,
    /// The seeds to run, one test for each. The end is excluded.
    pub seeds: Range<u64>,
    /// How many tests run in parallel, at least 1.
    pub jobs: usize,
    /// The time after which no more tests begin.
    pub time: Option<Duration>,
    /// Whether to stop at the first failure.
    pub fail_fast: bool,
    /// Whether to run each seed twice and compare the events.
    pub check_determinism: bool,
    /// Whether the sweep is valid only if it reached every coverage point of the nodes.
    pub demands_points: bool,
}

/// The result of a sweep.
#[derive(Debug, Default, Serialize)]
pub struct Swept {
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
    /// The number of unknown runs.
    pub unknown: u64,
    /// The number of invalid runs.
    pub invalid: u64,
    /// The duration of the sweep, in seconds of wall time.
    pub wall_s: f64,
    /// The virtual time of all tests together, in seconds.
    pub virtual_s: f64,
    /// The number of messages that nodes received.
    pub messages: u64,
    /// For each checker, the number of seeds whose runs it did not accept.
    pub by_checker: BTreeMap<String, u64>,
    /// The invalid seeds in ascending order, each with a checker and its reason.
    pub failures: Vec<(u64, String, String)>,
    /// The seeds with an unknown verdict in ascending order, each with a checker and its reason.
    pub unknowns: Vec<(u64, String, String)>,
    /// What the nodes asserted in all runs together.
    pub assertions: Assertions,
    /// Whether all coverage points must be reached.
    #[serde(skip)]
    pub demands_points: bool,
    /// Whether the sweep was interrupted.
    pub interrupted: bool,
    /// Why the results of a sweep that was merged from shards are incomplete.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<Gap>,
}

/// The result of one test.
#[derive(Serialize, Deserialize)]
pub(crate) struct SeedResult {
    pub seed: u64,
    pub verdict: Verdict,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    not_valid: Vec<CheckerVerdict>,
    virtual_ns: u64,
    messages: u64,
}

/// The number of processors of this machine.
pub fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// The checker name for tests that are not deterministic.
pub const DETERMINISM: &str = "determinism";

impl Sweep<'_> {
    /// Runs and checks all seeds. It stops cleanly when `stop` becomes true. `on_progress` is called after each seed.
    ///
    /// # Errors
    /// Fails if a test recorded no history, or if the threads cannot be started.
    pub fn run(&self, stop: &AtomicBool, on_progress: &dyn Fn(&Swept)) -> Result<Swept, Failure> {
        self.run_each(stop, &mut |so_far, _| on_progress(so_far))
    }

    /// The result before any seed was run.
    pub(crate) fn empty(&self) -> Swept {
        Swept {
            target: self.tests.plan().target.clone(),
            workload: self.tests.workload_names().join(","),
            seeds: [self.seeds.start, self.seeds.end],
            demands_points: self.demands_points,
            ..Swept::default()
        }
    }

    /// Like [`Sweep::run`], but `on_result` also gets the result of each seed.
    pub(crate) fn run_each(
        &self,
        stop: &AtomicBool,
        on_result: &mut dyn FnMut(&Swept, SeedResult),
    ) -> Result<Swept, Failure> {
        let started = Instant::now();
        let mut swept = self.empty();
        let is_over = || self.time.is_some_and(|time| started.elapsed() >= time);
        let is_done = |swept: &Swept| self.fail_fast && swept.invalid > 0 || is_over();
        let run = |seed| self.run_test(seed);
        ordalia_sim::try_sweep(self.seeds.clone(), self.jobs, stop, run, |_, (result, assertions)| {
            swept.add(&result);
            swept.assertions.merge(&assertions);
            swept.wall_s = started.elapsed().as_secs_f64();
            on_result(&swept, result);
            if is_done(&swept) { Go::Stop } else { Go::On }
        })?;
        swept.wall_s = started.elapsed().as_secs_f64();
        swept.interrupted = swept.ran < self.seeds.end - self.seeds.start && !is_done(&swept);
        if self.time.is_some() {
            // Seeds are begun in order, and all that were begun were finished.
            swept.seeds[1] = self.seeds.start + swept.ran;
        }
        // The tests finish in any order, but the output must not depend on it.
        swept.failures.sort();
        swept.unknowns.sort();
        Ok(swept)
    }

    /// Runs and checks the test of a seed.
    fn run_test(&self, seed: u64) -> Result<(SeedResult, Assertions), Failure> {
        if self.check_determinism
            && let Some(why) = self.tests.test(seed).difference()?
        {
            let verdict = Verdict::Invalid;
            let not_valid = vec![CheckerVerdict::new(DETERMINISM, verdict, why)];
            let result = SeedResult { seed, verdict, not_valid, virtual_ns: 0, messages: 0 };
            return Ok((result, Assertions::default()));
        }
        let (verdict, run) = self.tests.check(seed, &self.tests.plan().budget())?;
        let not_valid = not_valid(&verdict);
        let verdict = verdict.valid;
        let virtual_ns = run.effort.virtual_ns;
        let messages = run.effort.messages;
        Ok((SeedResult { seed, verdict, not_valid, virtual_ns, messages }, run.info.assertions))
    }
}

impl Swept {
    pub(crate) fn add(&mut self, result: &SeedResult) {
        let SeedResult { seed, verdict, not_valid, virtual_ns, messages } = result;
        self.ran += 1;
        self.virtual_s += Duration::from_nanos(*virtual_ns).as_secs_f64();
        self.messages = self.messages.saturating_add(*messages);
        let (list, count) = match verdict {
            Verdict::Valid => return self.valid += 1,
            Verdict::Unknown => (&mut self.unknowns, &mut self.unknown),
            Verdict::Invalid => (&mut self.failures, &mut self.invalid),
        };
        *count += 1;
        for CheckerVerdict { checker, .. } in not_valid {
            *self.by_checker.entry(checker.clone()).or_default() += 1;
        }
        list.extend(not_valid.first().map(|worst| (*seed, worst.checker.clone(), worst.why.clone())));
    }

    /// The worst verdict of all seeds; unknown if none was run.
    pub fn verdict(&self) -> Verdict {
        match (self.invalid, self.unknown, self.ran) {
            (1.., ..) => Verdict::Invalid,
            (_, 1.., _) | (.., 0) => Verdict::Unknown,
            _ if self.interrupted || !self.gaps.is_empty() => Verdict::Unknown,
            _ if self.demands_points && self.assertions.missing().next().is_some() => Verdict::Unknown,
            _ => Verdict::Valid,
        }
    }
}
