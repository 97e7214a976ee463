//! Measures how many seeds the simulator needs to find planted bugs: the mutation score of the harness.

mod draws;

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use anyhow::Context;
pub use draws::Telling;
use ordalia_checker::{Budget, TestVerdict, Verdict};
use ordalia_node::BugInfo;
use ordalia_sim::{Go, SimSettings, Tried, try_sweep};
use ordalia_store::plan::TestPlan;
use serde::Serialize;

use crate::Catalog;
use crate::Failure;
use crate::catalog::{TargetEntry, check_bugs};
use crate::run::{SimTest, SimTests, fault_lines, shrink_if};

/// The distance between the first seeds of two rounds.
pub const ROUND: u64 = 1_000_000;

/// The settings of a search for planted bugs.
pub struct Search<'a> {
    /// The catalog in which the names of targets and workloads are looked up.
    pub catalog: &'a Catalog,
    /// The settings of all tests. The target and its options come from the bug. Missing settings are random.
    pub plan: TestPlan,
    /// How many seeds a round tries at most.
    pub seeds: u64,
    /// How many rounds there are for each bug, each with other seeds; at least 1.
    pub rounds: u64,
    /// How many more seeds are run for each bug that was found, to see which drawn settings matter.
    pub sample: u64,
    /// How many tests run in parallel.
    pub jobs: usize,
    /// The time limit for shrinking the first failing test of each bug; `None` disables shrinking.
    pub shrink: Option<Duration>,
    /// The directory for the shrunk tests, one file for each bug.
    pub keep: Option<PathBuf>,
}

/// A target with one planted bug.
#[derive(Clone, Copy, Debug)]
pub struct Mutant {
    target: TargetEntry,
    bug: BugInfo,
}

/// How a bug was found in one round.
#[derive(Clone, Debug, Serialize)]
pub struct Found {
    /// How many seeds were needed.
    pub seeds: u64,
    /// How many seconds were needed.
    pub seconds: f64,
    /// The seed that found the bug.
    pub seed: u64,
    /// The name of the workload that found the bug.
    pub workload: String,
    /// The checkers that failed.
    pub checkers: Vec<String>,
    /// The kinds of faults in that test.
    pub faults: Vec<String>,
}

/// The result for one bug.
#[derive(Clone, Debug, Serialize)]
pub struct Row {
    /// The target's name.
    pub target: String,
    /// The bug's name.
    pub bug: String,
    /// One entry for each round; `None` if the round missed the bug.
    pub rounds: Vec<Option<Found>>,
    /// The median of the seeds; absent if half of the rounds missed the bug.
    pub median_seeds: Option<u64>,
    /// The seconds of the median round.
    pub median_seconds: Option<f64>,
    /// The drawn settings that matter for the bug.
    pub telling: Vec<Telling>,
    /// The faults in the shrunk test, as text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shrunk: Option<Vec<String>>,
    /// The number of operations in the shrunk test.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shrunk_operations: Option<u64>,
}

/// A failing test: the workload, the verdict, and the kinds of faults.
type Failing = (String, TestVerdict, Vec<String>);

impl Mutant {
    /// The mutants of one target, or of all, with the given bugs, or with all.
    ///
    /// # Errors
    /// Fails if there is no such target, if it does not have one of the bugs, or if there are no bugs at all.
    pub fn all(catalog: &Catalog, target: Option<&str>, bugs: &[String]) -> Result<Vec<Self>, Failure> {
        let targets = match target {
            Some(name) => vec![catalog.find_target(name)?],
            None => catalog.targets().to_vec(),
        };
        let is_requested =
            |bug: &&BugInfo| bugs.is_empty() || bugs.iter().any(|requested| requested == bug.name);
        let mut all = Vec::new();
        for target in targets {
            check_bugs(&target.info.into(), bugs)?;
            let requested = target.info.bugs.iter().filter(is_requested);
            all.extend(requested.map(|bug| Self { target, bug: *bug }));
        }
        if all.is_empty() {
            let program = catalog.program();
            let without = target.unwrap_or(program);
            return Err(Failure::usage(format!("{without} has no planted bugs; see `{program} list bugs`")));
        }
        Ok(all)
    }

    /// The target and its bug: `TARGET BUG`.
    pub fn name(&self) -> String {
        format!("{} {}", self.target.info.name, self.bug.name)
    }

    /// The tests of a plan with this bug: those of a sweep, or those of each workload that the bug needs.
    pub fn tests(&self, catalog: &Catalog, plan: &TestPlan) -> Result<Vec<SimTests>, Failure> {
        let Self { target, bug } = self;
        let options = bug.with.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        let plan = TestPlan {
            target: target.info.name.to_owned(),
            bugs: vec![bug.name.to_owned()],
            options: options.collect(),
            ..plan.clone()
        };
        let shown_by = target.shown_by.iter().find(|(name, _)| *name == bug.name && plan.workload.is_none());
        let Some((_, workloads)) = shown_by else {
            return Ok(vec![SimTests::with_all_workloads(catalog, &plan)?]);
        };
        let with = |name: &&str| {
            SimTests::new(catalog, &TestPlan { workload: Some((*name).to_owned()), ..plan.clone() })
        };
        workloads.iter().map(with).collect()
    }
}

impl Search<'_> {
    /// Searches for one bug. `on_round` is called at the start of each round, with its number from 0.
    ///
    /// # Errors
    /// Fails if the tests cannot be run.
    pub fn find(&self, mutant: &Mutant, on_round: &dyn Fn(u64)) -> Result<Row, Failure> {
        let Mutant { target, bug } = mutant;
        let tests = mutant.tests(self.catalog, &self.plan)?;
        let mut rounds = Vec::new();
        for round in 0..self.rounds {
            on_round(round);
            rounds.push(self.run_round(&tests, round * ROUND)?);
        }
        let shrunk = match (self.shrink, rounds.iter().flatten().next()) {
            (Some(time), Some(found)) => {
                let tests =
                    tests.iter().find(|tests| tests.workload_names().contains(&found.workload.as_str()));
                tests.map(|tests| self.shrink(&tests.test(found.seed), found, time, bug)).transpose()?
            }
            _ => None,
        };
        let telling = match rounds.iter().flatten().next() {
            Some(_) => self.telling(&tests)?,
            None => Vec::new(),
        };
        let median = median(&rounds);
        let (shrunk, shrunk_operations) = shrunk.unzip();
        Ok(Row {
            target: target.info.name.to_owned(),
            bug: bug.name.to_owned(),
            median_seeds: median.map(|found| found.seeds),
            median_seconds: median.map(|found| found.seconds),
            rounds,
            telling,
            shrunk,
            shrunk_operations,
        })
    }

    /// Runs seeds until the bug is found.
    fn run_round(&self, tests: &[SimTests], start: u64) -> Result<Option<Found>, Failure> {
        let started = Instant::now();
        let mut found: Option<(u64, Failing)> = None;
        let run = |seed| run_seed(tests, seed);
        try_sweep(start..start + self.seeds, self.jobs, &AtomicBool::new(false), run, |seed, failing| {
            let Some(failing) = failing else { return Go::On };
            // All smaller seeds are running or done, so the smallest failing seed is among the results.
            if found.as_ref().is_none_or(|(least, _)| seed < *least) {
                found = Some((seed, failing));
            }
            Go::Stop
        })?;
        Ok(found.map(|(seed, (workload, verdict, faults))| Found {
            seeds: seed - start + 1,
            seconds: started.elapsed().as_secs_f64(),
            seed,
            workload,
            checkers: failing_checkers(&verdict),
            faults,
        }))
    }

    /// Runs more seeds, and finds the drawn settings that the failing ones have in common.
    fn telling(&self, tests: &[SimTests]) -> Result<Vec<Telling>, Failure> {
        let start = self.rounds * ROUND;
        let mut seen = Vec::new();
        let run = |seed| run_seed(tests, seed);
        try_sweep(start..start + self.sample, self.jobs, &AtomicBool::new(false), run, |seed, failing| {
            seen.push((seed, failing.is_some()));
            Go::On
        })?;
        // All workloads of a seed have the same draws.
        let choices = |(seed, fails)| Some((tests.first()?.test(seed).settings.choices(), fails));
        let seeds: Vec<_> = seen.into_iter().filter_map(choices).collect();
        Ok(draws::telling(&seeds))
    }

    /// Shrinks a failing test, and returns its faults as text and the number of its operations.
    fn shrink(
        &self,
        test: &SimTest,
        found: &Found,
        time: Duration,
        bug: &BugInfo,
    ) -> Result<(Vec<String>, u64), Failure> {
        let checkers: Vec<&str> = found.checkers.iter().map(String::as_str).collect();
        // The test must not fail without the bug.
        let because_of_bug = |test: &SimTest| {
            let (verdict, effort) = without_bugs(test).check(&Budget::default())?;
            Ok(Tried { fails: verdict.valid != Verdict::Invalid, events: effort.events })
        };
        let shrunk = shrink_if(test, &checkers, &Budget::default(), time, &because_of_bug)?;
        if let Some(directory) = &self.keep {
            std::fs::create_dir_all(directory).with_context(|| directory.display().to_string())?;
            test.with(&shrunk.settings).write(&directory.join(format!("{}.json", bug.name)))?;
        }
        let (_, effort) = test.with(&shrunk.settings).check(&Budget::default())?;
        Ok((fault_lines(&shrunk.settings), effort.operations))
    }
}

/// The median round. A round that missed the bug is worse than any other.
fn median(rounds: &[Option<Found>]) -> Option<&Found> {
    let mut sorted: Vec<Option<&Found>> = rounds.iter().map(Option::as_ref).collect();
    sorted.sort_by(|a, b| match (a, b) {
        (Some(a), Some(b)) => a.seeds.cmp(&b.seeds).then(a.seconds.total_cmp(&b.seconds)),
        (None, None) => Ordering::Equal,
        (None, Some(_)) => Ordering::Greater,
        (Some(_), None) => Ordering::Less,
    });
    sorted.get(sorted.len().saturating_sub(1) / 2).copied().flatten()
}

/// Runs the tests of a seed until one fails. A test that also fails without the bug does not count, because it found
/// something else.
pub fn run_seed(tests: &[SimTests], seed: u64) -> Result<Option<Failing>, Failure> {
    for tests in tests {
        let verdict = tests.check(seed, &Budget::default())?.0;
        if verdict.valid != Verdict::Invalid {
            continue;
        }
        let test = tests.test(seed);
        if without_bugs(&test).check(&Budget::default())?.0.valid != Verdict::Invalid {
            return Ok(Some((test.workload_name().to_owned(), verdict, kinds(&test.settings))));
        }
    }
    Ok(None)
}

/// The same test without the planted bug.
fn without_bugs(test: &SimTest) -> SimTest {
    let mut correct = test.clone();
    correct.settings.target.bugs.clear();
    correct
}

/// The checkers that failed.
fn failing_checkers(verdict: &TestVerdict) -> Vec<String> {
    let failing = verdict.checkers.iter().filter(|(_, judgement)| judgement.valid == Verdict::Invalid);
    failing.map(|(name, _)| name.clone()).collect()
}

/// The kinds of faults in a test, each once.
fn kinds(settings: &SimSettings) -> Vec<String> {
    let kinds: BTreeSet<_> = settings.schedule.faults.iter().map(|fault| fault.fault.kind()).collect();
    kinds.into_iter().map(|kind| kind.name().to_owned()).collect()
}
