//! Tests with real processes.
//!
//! # The test binary doubles as the node
//! `cargo test` builds no other binary that contains the user's node. A run therefore re-executes the test binary with only
//! the current test selected, and passes the node's settings in the environment.

use std::{env, process};

use anyhow::Context;
use ordalia_campaign::batch::catch_panic;
use ordalia_checker::Verdict;
use ordalia_host::{HostError, HostSettings};
use ordalia_judge::{Ledger, RunVerdict};
use ordalia_node::Node;
use ordalia_runner::{NoopObserver, PANICKED};
use ordalia_store::record::RunDirectory;
use tokio::sync::watch;

use super::report::findings;
use super::{FailedRun, Test, TestReport, assert_valid, test_function};
use crate::catalog::TargetFileSupport;
use crate::run::RealTest;
use crate::{Catalog, Error};

/// Marks a [`Test`] that runs real processes.
#[derive(Clone, Copy, Debug)]
pub struct RealProcessEngine {
    allows_hazards: bool,
}

/// Creates a test that runs nodes of type `N` as real processes. The default seed is 0.
///
/// Each node is the test binary, re-executed with only the current test selected. In those processes, this function runs the
/// node and never returns. Call it at the start of the test, on the test's own thread, and for only one node type, because
/// every node also executes the code that precedes it.
///
/// ```no_run
/// # include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/integration/store.rs"));
/// # fn main() -> Result<(), ordalia::Error> {
/// let report = ordalia::real::<Store>().workload_named("register").faults("kill").run()?;
/// report.assert_valid();
/// # Ok(())
/// # }
/// ```
///
/// # Panics
/// Panics only in a node process, if the node cannot start. The message appears in that node's log.
pub fn real<N: Node + 'static>() -> Test<RealProcessEngine> {
    if let Ok(settings) = env::var(HostSettings::VARIABLE) {
        match run_node::<N>(&settings) {
            Ok(()) => process::exit(0),
            Err(error) if matches!(error.downcast_ref(), Some(HostError::Panicked { .. })) => {
                process::exit(PANICKED.into())
            }
            Err(error) => panic!("the node cannot run: {error:#}"),
        }
    }
    Test::new(
        Catalog::default().target::<N>(),
        N::INFO.name,
        0..1,
        RealProcessEngine { allows_hazards: false },
    )
}

fn run_node<N: Node + 'static>(settings: &str) -> anyhow::Result<()> {
    let settings = serde_json::from_str(settings).context("expected the settings of a node as JSON")?;
    // After a restart, a node must not generate the same numbers again.
    Ok(ordalia_host::run::<N>(HostSettings { seed: rand::random(), ..settings })?)
}

/// Creates a test of any program. `target` is the path to a target file, which ends in `.toml`. The default seed is 0.
///
/// A test binary is multithreaded and cannot enter a user namespace, so partitions require a target that works with proxies.
///
/// ```no_run
/// let report = ordalia::system("my-kv.toml").faults("kill,partition").seeds(0..3).run()?;
/// report.assert_valid();
/// # Ok::<(), ordalia::Error>(())
/// ```
pub fn system(target: &str) -> Test<RealProcessEngine> {
    Test::new(catalog_with_files(), target, 0..1, RealProcessEngine { allows_hazards: false })
}

/// A catalog that loads target files.
pub(super) fn catalog_with_files() -> Catalog {
    let files = TargetFileSupport {
        load: ordalia_external::load,
        template: ordalia_external::TEMPLATE,
        schema: ordalia_external::SCHEMA,
        add_section: ordalia_external::add_section,
    };
    Catalog::default().with_files(files)
}

impl Test<RealProcessEngine> {
    /// Stops a run at its first violation. This is a usage error if all of the workload's checkers require the complete history.
    pub fn fail_fast(self) -> Self {
        self.plan(|plan| plan.fail_fast = true)
    }

    /// Allows the test to modify or delete your own data, as `--yes` does. Without this, a test is a usage error if it
    /// would write to an existing `data` directory, or change more than its own keys in a running system.
    pub fn allow_hazards(self) -> Self {
        Self { engine: RealProcessEngine { allows_hazards: true }, ..self }
    }

    /// Runs the test like `run`, and asserts that it passes.
    ///
    /// # Panics
    /// Panics if the verdict is invalid or unknown, or if the test cannot run. The message includes the finding, the path to
    /// the report, and the command that reruns the seed with the same operations and faults, but not the same timing.
    #[track_caller]
    pub fn assert_valid(self) {
        assert_valid(self.run());
    }

    /// Runs the seeds sequentially, and stops at the first run that fails. Every run is stored.
    ///
    /// # Errors
    /// Fails if the settings are invalid, the cluster cannot be started, the workload panics, or a run cannot be stored. A
    /// violation is not an error: check [`TestReport::verdict`].
    pub fn run(self) -> Result<TestReport, Error> {
        self.check_settings(false)?;
        if tokio::runtime::Handle::try_current().is_ok() {
            return Err(Error::usage(
                "a test starts its own async runtime; run it from `#[test]`, not `#[tokio::test]`",
            ));
        }
        if env::var_os(HostSettings::VARIABLE).is_some() {
            return Err(Error::usage(
                "this process is a node: expected `real` to come first in the test function",
            ));
        }
        // The user's workload and checkers run in this process.
        catch_panic(|| self.run_seeds()).map_err(Error::harness)?
    }

    fn run_seeds(&self) -> Result<TestReport, Error> {
        let results = std::path::absolute(&self.results)?;
        let (_sender, never) = watch::channel(false);
        let mut ledger = Ledger::default();
        for seed in self.chosen_seeds()? {
            let plan = self.plan.with_seed(seed);
            let command = self.reproduce_command(seed);
            let mut test = RealTest::new(&self.catalog, &plan, &results)?;
            if self.engine.allows_hazards {
                test.allow_hazards();
            }
            let test = match test.calibrated(&self.catalog, false, &NoopObserver, &never) {
                Err(Error::Calibration(invalid)) => {
                    return self.describe(
                        "the calibration",
                        seed,
                        &RunDirectory::open(&invalid.run)?,
                        &invalid.verdict,
                    );
                }
                calibrated => calibrated?,
            };
            let test = test.in_test_function(&self.catalog, &test_function(), command)?;
            let (run, verdict) = test.run(&NoopObserver, &never)?;
            ledger.add_run(&verdict);
            if verdict.valid != Verdict::Valid && !verdict.coverage().is_thin {
                return self.describe(&format!("seed {seed}"), seed, &run, &verdict);
            }
        }
        let pooled = ledger.conclude();
        Ok(TestReport::pooled(pooled.verdict(), pooled.unmet))
    }

    /// Renders the report of a failed run, and summarizes it under `title`.
    fn describe(
        &self,
        title: &str,
        seed: u64,
        run: &RunDirectory,
        verdict: &RunVerdict,
    ) -> Result<TestReport, Error> {
        let summary = format!("{title} is {}\n\n{}", verdict.valid, self.report(run, seed)?);
        let failed = FailedRun {
            seed,
            findings: findings(run, verdict),
            directory: Some(run.root().to_owned()),
            command: self.reproduce_command(seed),
        };
        Ok(TestReport::failed(verdict.valid, failed, &summary))
    }
}
