//! A sweep of simulated runs as a test.

use std::time::Duration;

use ordalia_checker::Verdict;
use ordalia_history::verdict::text::many;
use ordalia_node::Node;

use super::{Test, conclude};
use crate::catalog::TargetEntry;
use crate::run::{SimTest, SimTests, command_for_file, fault_lines, keep, shrink};
use crate::sweep::{DETERMINISM, Sweep, SweepWatcher, processors};
use crate::{Catalog, Failure};

/// Marks a [`Test`] that runs in the simulator.
#[derive(Clone, Copy, Debug)]
pub struct Simulated {
    shrink_time: Duration,
    check_determinism: bool,
}

/// A test of nodes of type `N` in the simulator, by default with the seeds `0..100`. See the [crate](crate) for an example.
pub fn sim<N: Node + 'static>() -> Test<Simulated> {
    Test::simulating(TargetEntry::new::<N>())
}

impl Test<Simulated> {
    /// A test of any target that can be simulated, by default with the seeds `0..100`.
    pub fn simulating(target: TargetEntry) -> Self {
        let driver = Simulated { shrink_time: Duration::from_secs(30), check_determinism: false };
        Self::new(Catalog::default().with_entry(target), target.info.name, 0..100, driver)
    }

    /// Also runs each seed twice with a trace, and fails at the first event that differs.
    pub fn check_determinism(self) -> Self {
        Self { driver: Simulated { check_determinism: true, ..self.driver }, ..self }
    }

    /// Limits the time for shrinking a failing run. The default is 30 seconds.
    pub fn shrink_time(self, shrink_time: Duration) -> Self {
        Self { driver: Simulated { shrink_time, ..self.driver }, ..self }
    }

    /// Runs the seeds in parallel, until one is invalid. Nothing is stored if all are valid.
    ///
    /// # Panics
    /// Panics if a run is invalid or unknown, or if the settings are wrong. The message has the finding, the shrunk
    /// schedule, the path of a report, and the command that repeats the seed.
    #[track_caller]
    pub fn assert_valid(self) {
        if !self.catalog.hand_over() {
            conclude(self.first_failure());
        }
    }

    fn first_failure(&self) -> Result<Option<String>, Failure> {
        if self.plan.workload.is_none() && self.catalog.find_target(&self.plan.target)?.workloads.is_empty() {
            return Err(Failure::usage(
                "expected a workload: call `workload`, or list some in Node::WORKLOADS",
            ));
        }
        let tests = SimTests::with_all_workloads(&self.catalog, &self.plan)?;
        let sweep = Sweep {
            tests: &tests,
            seeds: self.chosen_seeds()?,
            jobs: processors(),
            time: None,
            fail_fast: true,
            check_determinism: self.driver.check_determinism,
            requires_points: false,
            resume: None,
        };
        let swept = sweep.run(SweepWatcher::SILENT)?;
        let verdict = swept.verdict();
        match swept.failures.first().or(swept.unknowns.first()) {
            Some((seed, checker, why)) if checker == DETERMINISM => Ok(Some(format!(
                "seed {seed} is not deterministic: {why}\n\nrepeat      {}",
                self.repeat_command(*seed)
            ))),
            Some((seed, checker, why)) => {
                let details = self.describe(
                    tests.test(*seed),
                    *seed,
                    (verdict == Verdict::Invalid).then_some(checker.as_str()),
                )?;
                Ok(Some(format!("seed {seed} is {verdict}: {checker}: {why}\n\n{details}")))
            }
            None => Ok((verdict != Verdict::Valid)
                .then(|| format!("the sweep is {verdict}: {}", swept.coverage.unmet.join("\n")))),
        }
    }

    /// Stores a run that is not valid, and describes it. It is shrunk first if a checker has `failed`.
    fn describe(&self, mut test: SimTest, seed: u64, failed: Option<&str>) -> Result<String, Failure> {
        let budget = self.plan.budget();
        let command = self.repeat_command(seed);
        if let Some(checker) = failed {
            test = test.with(&shrink(&test, &[checker], &budget, self.driver.shrink_time)?.settings);
        }
        test.command = Some(command.clone());
        let kept = keep(&self.catalog, &test, &std::path::absolute(&self.results)?, &budget, &|_| {})?;
        let title = if failed.is_some() { "shrunk to" } else { "ran" };
        let faults = fault_lines(&test.settings);
        let sizes = [
            many(test.settings.nodes(), "node"),
            many(kept.operations, "operation"),
            many(faults.len(), "fault"),
        ];
        let schedule: String = faults.iter().flat_map(|fault| ["  ", fault, "\n"]).collect();
        let summary = self.report(&kept.directory, seed)?;
        let mut real = String::new();
        if !self.catalog.find_target(&self.plan.target)?.has_real_nodes {
            real = format!("\nreal        {}", command_for_file(kept.directory.root())?);
        }
        Ok(format!(
            "{title} {}\n{schedule}  with {}\n\n{summary}repeat      {command}{real}",
            sizes.join(", "),
            test.described()
        ))
    }
}
