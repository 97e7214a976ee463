//! Tests in the simulator.

use std::time::Duration;

use ordalia_campaign::batch::catch_panic;
use ordalia_history::verdict::text::many;
use ordalia_history::verdict::{Finding, Verdict};
use ordalia_node::Node;

use super::report::findings;
use super::{FailedRun, Test, TestReport, assert_valid};
use crate::catalog::TargetEntry;
use crate::run::{SimTest, SimTests, command_for_file, fault_lines, keep, shrink};
use crate::sweep::{DETERMINISM, Sweep, SweepWatcher, processors};
use crate::{Catalog, Error};

/// Marks a [`Test`] that runs in the simulator.
#[derive(Clone, Copy, Debug)]
pub struct SimulatorEngine {
    shrink_time: Duration,
    check_determinism: bool,
}

/// Creates a test that runs nodes of type `N` in the simulator. The default seeds are `0..100`.
///
/// ```
/// # include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/integration/store.rs"));
/// # fn main() {
/// ordalia::sim::<Store>().workload_named("register").seeds(0..5).assert_valid();
/// # }
/// ```
pub fn sim<N: Node + 'static>() -> Test<SimulatorEngine> {
    Test::simulating(TargetEntry::new::<N>())
}

impl Test<SimulatorEngine> {
    /// Creates a test for a target with its own simulator, as `ordalia-turmoil` does.
    #[doc(hidden)]
    pub fn simulating(target: TargetEntry) -> Self {
        let engine = SimulatorEngine { shrink_time: Duration::from_secs(30), check_determinism: false };
        Self::new(Catalog::default().with_entry(target), target.info.name, 0..100, engine)
    }

    /// Also runs each seed twice with a trace, and fails at the first event that differs.
    pub fn check_determinism(self) -> Self {
        Self { engine: SimulatorEngine { check_determinism: true, ..self.engine }, ..self }
    }

    /// Limits the time spent shrinking a failing run. The default is 30 seconds.
    pub fn shrink_time(self, shrink_time: Duration) -> Self {
        Self { engine: SimulatorEngine { shrink_time, ..self.engine }, ..self }
    }

    /// Runs the test like `run`, and asserts that it passes.
    ///
    /// # Panics
    /// Panics if the verdict is invalid or unknown, or if the test cannot run. The message includes the finding, the shrunk
    /// schedule, the path to the report, and the command that reproduces the failure.
    #[track_caller]
    pub fn assert_valid(self) {
        if !self.catalog.hand_over() {
            assert_valid(self.sweep());
        }
    }

    /// Runs the seeds in parallel, and stops at the first violation. Only a failed run is stored, and a violation is shrunk first.
    ///
    /// With `ordalia-turmoil`, which re-executes the test function for every run, this must be the function's last test.
    ///
    /// # Errors
    /// Fails if the settings are invalid, or if a failed run cannot be stored. A violation is not an error: check
    /// [`TestReport::verdict`].
    pub fn run(self) -> Result<TestReport, Error> {
        if self.catalog.hand_over() {
            return Err(Error::usage(
                "`run` must be the last test in its function; move the later tests to another function",
            ));
        }
        // The simulator reports a panic in `start` or `step` as a finding, but other user code can panic too.
        catch_panic(|| self.sweep()).map_err(Error::harness)?
    }

    fn sweep(&self) -> Result<TestReport, Error> {
        self.check_settings(true)?;
        if self.plan.workload.is_none() && self.catalog.find_target(&self.plan.target)?.workloads.is_empty() {
            return Err(Error::usage(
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
            check_determinism: self.engine.check_determinism,
            requires_points: false,
            resume: None,
        };
        let summary = sweep.run(SweepWatcher::SILENT)?;
        let verdict = summary.verdict();
        let Some((seed, checker, why)) = summary.failures.first().or(summary.unknowns.first()) else {
            return Ok(TestReport::pooled(verdict, summary.coverage.unmet));
        };

        // The sweep keeps only a sentence per seed. It stands in for the findings if a second run cannot reproduce them.
        let finding =
            Finding { property: checker.clone(), ..Finding::new(verdict, "nondeterministic", why.clone()) };
        let mut run = FailedRun {
            seed: *seed,
            findings: vec![finding],
            directory: None,
            command: self.reproduce_command(*seed),
        };
        if checker == DETERMINISM {
            return Ok(TestReport::failed(
                verdict,
                run,
                &format!("seed {seed} is not deterministic: {why}\n\n"),
            ));
        }
        let violated = (verdict == Verdict::Invalid).then_some(checker.as_str());
        let details = self.store(tests.test(*seed), violated, &mut run)?;
        Ok(TestReport::failed(
            verdict,
            run,
            &format!("seed {seed} is {verdict}: {checker}: {why}\n\n{details}"),
        ))
    }

    /// Stores a failed test, completes `run` with the result, and returns a summary. The test is shrunk first if it `violated` a
    /// checker.
    fn store(&self, mut test: SimTest, violated: Option<&str>, run: &mut FailedRun) -> Result<String, Error> {
        let budget = self.plan.budget();
        if let Some(checker) = violated {
            test = test.with(&shrink(&test, &[checker], &budget, self.engine.shrink_time)?.settings);
        }
        test.command = Some(run.command.clone());
        let kept = keep(&self.catalog, &test, &std::path::absolute(&self.results)?, &budget, &|_| {})?;
        if kept.verdict.valid < run.findings[0].valid {
            return Ok(
                "The failure did not recur when the seed ran again, so the node is not deterministic. Use \
                 `check_determinism` to find the cause.\n\n"
                    .to_owned(),
            );
        }
        run.directory = Some(kept.directory.root().to_owned());

        let title = if violated.is_some() { "shrunk to" } else { "ran" };
        let faults = fault_lines(&test.settings);
        let sizes = [
            many(test.settings.nodes(), "node"),
            many(kept.operations, "operation"),
            many(faults.len(), "fault"),
        ];
        let schedule: String = faults.iter().flat_map(|fault| ["  ", fault, "\n"]).collect();
        let summary = self.report(&kept.directory, run.seed)?;
        run.findings = findings(&kept.directory, &kept.verdict);
        let mut real = String::new();
        if !self.catalog.find_target(&self.plan.target)?.has_real_nodes {
            real = format!("real        {}\n", command_for_file(&self.catalog, kept.directory.root())?);
        }
        Ok(format!("{title} {}\n{schedule}  with {}\n\n{summary}{real}", sizes.join(", "), test.described()))
    }
}
