//! Measures how many seeds the simulator needs to find planted bugs.
//!
//! The measurement is a campaign. It has a cell for each bug and round, which expects a violation and ends at the first.

use std::collections::BTreeSet;
use std::ops::{ControlFlow, Range};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use ordalia::catalog::PlantedBug;
use ordalia::run::{SimTest, SimTests, fault_lines, shrink_if};
use ordalia::{Catalog, Error};
use ordalia_campaign::batch::{Batch, TimeBudget};
use ordalia_campaign::{Cell, CellSummary, Expectation, Plan, Summary};
use ordalia_checker::{Budget, Verdict};
use ordalia_sim::ShrinkAttempt;
use ordalia_store::plan::{Seeds, TestPlan};
use serde::Serialize;

use super::correlation::{self, SettingCorrelation};

/// The distance between the first seeds of two rounds.
const SEEDS_PER_ROUND: u64 = 1_000_000;

/// The settings of a measurement.
pub struct DetectionBenchmark<'a> {
    /// The catalog in which the names of targets and workloads are looked up.
    pub catalog: &'a Catalog,
    /// The bugs to find.
    pub bugs: Vec<PlantedBug>,
    /// The settings of all tests. The target and its options come from the bug. Missing settings are random.
    pub plan: TestPlan,
    /// The seeds of the first round. Each further round adds a million to them.
    pub seeds: Range<u64>,
    /// How many rounds there are for each bug; at least 1.
    pub rounds: u64,
    /// The number of extra seeds to run per detected bug, to find which sampled settings matter.
    pub sample: u64,
    /// The number of extra seeds that run in parallel.
    pub jobs: usize,
    /// The time limit for shrinking the first failing test of each bug; `None` disables shrinking.
    pub shrink: Option<Duration>,
    /// The directory for the shrunk tests, one file for each bug.
    pub keep: Option<PathBuf>,
}

/// How a bug was found in one round.
#[derive(Clone, Debug, Serialize)]
pub struct BugDetection {
    /// How many seeds were needed.
    pub seeds: u64,
    /// The total time of their tests, in seconds.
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
#[derive(Clone, Debug, Default, Serialize)]
pub struct DetectionSummary {
    /// The target's name.
    pub target: String,
    /// The bug's name.
    pub bug: String,
    /// One entry for each round; `None` if the round missed the bug.
    pub rounds: Vec<Option<BugDetection>>,
    /// The median number of seeds needed; absent if half of the rounds missed the bug.
    pub median_seeds: Option<u64>,
    /// The duration of the median round, in seconds.
    pub median_seconds: Option<f64>,
    /// The sampled settings that correlate with finding the bug.
    pub correlations: Vec<SettingCorrelation>,
    /// The faults in the shrunk test, as text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shrunk: Option<Vec<String>>,
    /// The number of operations in the shrunk test.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shrunk_operations: Option<u64>,
}

impl DetectionBenchmark<'_> {
    /// The campaign that searches for the bugs. The rounds of a bug are consecutive cells.
    ///
    /// # Errors
    /// Fails if the tests of a bug cannot be run, or if there would be too many.
    pub fn campaign(&self) -> Result<Plan, Error> {
        let seeds = self.seeds.end - self.seeds.start;
        let jobs = seeds.saturating_mul(self.rounds).saturating_mul(self.bugs.len() as u64);
        if self.seeds.end > SEEDS_PER_ROUND || jobs > Plan::MAX_JOBS {
            return Err(Error::usage(format!(
                "expected seeds below {SEEDS_PER_ROUND}, and at most {} tests for all bugs and rounds, found {jobs}",
                Plan::MAX_JOBS
            )));
        }

        let mut cells: Vec<Cell> = Vec::new();
        for bug in &self.bugs {
            let plan = bug.plan(&self.plan);
            SimTests::with_all_workloads(self.catalog, &plan)?;
            let workload = plan.workload.as_deref().unwrap_or("all workloads");
            for round in 0..self.rounds {
                let name = format!("sim {} · {workload} · round {}", plan.target_words(), round + 1);
                // With a given workload, the entries of a bug for several workloads are the same.
                if cells.iter().any(|cell| cell.name == name) {
                    continue;
                }
                let offset = round * SEEDS_PER_ROUND;
                let seeds = Seeds::from(self.seeds.start + offset..self.seeds.end + offset);
                let plan = TestPlan { seeds, ..plan.clone() };
                cells.push(Cell { name, plan, expect: Some(Expectation::any_violation()), base_of: None });
            }
        }
        Ok(Plan::new("planted-bugs", cells))
    }

    /// Returns a row for each bug from the summary of the campaign. This also runs the sample and shrinks.
    ///
    /// # Errors
    /// Fails if a test cannot be run, or if a shrunk test cannot be written.
    pub fn rows(&self, summary: &Summary) -> Result<Vec<DetectionSummary>, Error> {
        let mut rows = Vec::new();
        for cells in summary.cells.chunks(self.rounds as usize) {
            let plan = &cells[0].cell.plan;
            let tests = SimTests::with_all_workloads(self.catalog, plan)?;
            let rounds: Vec<Option<BugDetection>> = cells.iter().map(|cell| found_in(cell, &tests)).collect();
            let median = median(&rounds);
            let mut row = DetectionSummary {
                target: plan.target.clone(),
                bug: plan.bugs.concat(),
                median_seeds: median.map(|found| found.seeds),
                median_seconds: median.map(|found| found.seconds),
                ..DetectionSummary::default()
            };
            if let Some(first) = rounds.iter().flatten().next() {
                row.correlations = self.correlations(&tests)?;
                if let Some(time) = self.shrink {
                    self.shrink(&tests.test(first.seed), first, time, &mut row)?;
                }
            }
            rows.push(DetectionSummary { rounds, ..row });
        }
        Ok(rows)
    }

    /// Runs more seeds, and finds the randomized settings that the failing ones have in common.
    fn correlations(&self, tests: &SimTests) -> Result<Vec<SettingCorrelation>, Error> {
        let first_seed = self.rounds * SEEDS_PER_ROUND;
        let seeds = first_seed..first_seed.saturating_add(self.sample);
        let mut sampled = Vec::new();
        let execute = |seed: &u64| fails_because_of_bug(&tests.test(*seed));
        let batch: Batch<'_> = Batch::new(self.jobs, TimeBudget::new(None), &|| false);
        batch.run_each(seeds, execute, |seed, fails| {
            sampled.push((tests.test(seed).settings.choices(), fails?));
            Ok::<_, Error>(ControlFlow::Continue(Vec::new()))
        })?;
        Ok(correlation::correlations(&sampled))
    }

    /// Shrinks a failing test, and adds its faults and the number of its operations to the row.
    fn shrink(
        &self,
        test: &SimTest,
        found: &BugDetection,
        time: Duration,
        row: &mut DetectionSummary,
    ) -> Result<(), Error> {
        let budget = Budget::default();
        let checkers: Vec<&str> = found.checkers.iter().map(String::as_str).collect();
        let passes_without_bug = |test: &SimTest| {
            let (verdict, effort) = test.without_bugs().check(&budget)?;
            Ok(ShrinkAttempt { fails: verdict.valid != Verdict::Invalid, events: effort.events })
        };
        let shrunk = shrink_if(test, &checkers, &budget, time, &passes_without_bug)?;
        let smallest = test.with(&shrunk.settings);
        if let Some(directory) = &self.keep {
            std::fs::create_dir_all(directory).with_context(|| directory.display().to_string())?;
            smallest.write(&directory.join(format!("{}.json", row.bug)))?;
        }
        let (_, effort) = smallest.check(&budget)?;
        row.shrunk = Some(fault_lines(&shrunk.settings));
        row.shrunk_operations = Some(effort.operations);
        Ok(())
    }
}

/// How the cell of one round has found its bug.
fn found_in(cell: &CellSummary, tests: &SimTests) -> Option<BugDetection> {
    let detection = cell.detection.as_ref()?;
    let test = tests.test(detection.seed);
    let kinds: BTreeSet<_> = test.settings.schedule.faults.iter().map(|timed| timed.fault.kind()).collect();
    Some(BugDetection {
        seeds: detection.runs,
        seconds: detection.wall_ms as f64 / 1e3,
        seed: detection.seed,
        workload: test.workload_name().to_owned(),
        checkers: detection.checkers.clone(),
        faults: kinds.into_iter().map(|kind| kind.name().to_owned()).collect(),
    })
}

/// The round with the median number of seeds. A round that missed the bug is worse than any other.
fn median(rounds: &[Option<BugDetection>]) -> Option<&BugDetection> {
    let mut found: Vec<&BugDetection> = rounds.iter().flatten().collect();
    found.sort_by_key(|found| found.seeds);
    found.get(rounds.len().saturating_sub(1) / 2).copied()
}

/// True if a test fails, but passes without its planted bug.
fn fails_because_of_bug(test: &SimTest) -> Result<bool, Error> {
    let is_invalid =
        |test: &SimTest| Ok::<_, Error>(test.check(&Budget::default())?.0.valid == Verdict::Invalid);
    Ok(is_invalid(test)? && !is_invalid(&test.without_bugs())?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn median_seeds(rounds: &[Option<u64>]) -> Option<u64> {
        let found = |seeds| BugDetection {
            seeds,
            seconds: 0.0,
            seed: 0,
            workload: String::new(),
            checkers: Vec::new(),
            faults: Vec::new(),
        };
        let rounds: Vec<Option<BugDetection>> = rounds.iter().map(|seeds| seeds.map(found)).collect();
        median(&rounds).map(|found| found.seeds)
    }

    #[test]
    fn a_missed_round_counts_as_the_worst() {
        assert_eq!(median_seeds(&[Some(9), None, Some(2)]), Some(9));
        assert_eq!(median_seeds(&[None, None, Some(2)]), None);
    }
}
