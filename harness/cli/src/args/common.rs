//! The arguments that `run`, `sim` and `search` share.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use ordalia::Error;
use ordalia_campaign::Plan;
use ordalia_store::plan::{Seeds, TestPlan, span};

use super::{BatchArgs, HostArgs, OutputArgs, TargetArgs, TestArgs};

/// The test, its seeds, and how a batch of them runs.
#[derive(Debug, Args)]
pub struct CommonArgs {
    #[command(flatten)]
    pub target: TargetArgs,
    #[command(flatten)]
    pub test: TestArgs,
    /// Seed for all random choices. With --budget, and in a search, later tests use the following seeds [default: random]
    #[arg(long, value_parser = clap::value_parser!(u64).range(..u64::MAX - 1), help_heading = "Test")]
    pub seed: Option<u64>,
    /// Print the test plan without running anything
    #[arg(long, conflicts_with = "json", help_heading = "Test")]
    pub dry_run: bool,
    /// Run one test per seed from A up to but not including B. An open-ended range (A..) requires --budget
    #[arg(long, value_name = "A..B", value_parser = Seeds::parse_open_range, conflicts_with = "seed", help_heading = "Batch")]
    pub seeds: Option<Range<u64>>,
    #[command(flatten)]
    pub batch: BatchArgs,
    /// Complete each test, and run the remaining seeds, even after a violation
    #[arg(long, conflicts_with = "fail-fast", help_heading = "Failures")]
    pub no_fail_fast: bool,
    /// Shrink the first failing test. A batch of simulated tests always does this
    #[arg(long, conflicts_with_all = ["shard", "on"], help_heading = "Failures")]
    pub shrink: bool,
    /// Time limit for shrinking, and for the experiment that follows the finding of a search. Confirming the result with real processes takes a few more tests [default: 10m]
    #[arg(long, value_name = "TIME", value_parser = span::parse, help_heading = "Failures")]
    shrink_time: Option<Duration>,
    #[command(flatten)]
    pub output: OutputArgs,
}

/// Rejects a bounded range with more seeds than a batch can keep a result for.
pub fn check_seed_count(seeds: Option<&Range<u64>>) -> Result<(), Error> {
    match seeds.filter(|seeds| seeds.end < u64::MAX).map(|seeds| seeds.end - seeds.start) {
        Some(count) if count > Plan::MAX_JOBS => {
            Err(Error::usage(format!("--seeds: expected at most {}, found {count}", Plan::MAX_JOBS)))
        }
        _ => Ok(()),
    }
}

impl CommonArgs {
    /// The plan of the tests, without their seeds.
    pub fn plan(&self) -> TestPlan {
        self.target.plan(&self.test)
    }

    /// The time limit for shrinking.
    pub fn shrink_time(&self) -> Duration {
        self.shrink_time.unwrap_or(Duration::from_secs(600))
    }

    /// Rejects `--shrink-time` without `--shrink`, for the tests that are shrunk only on request.
    pub fn check_shrink_time(&self) -> Result<(), Error> {
        if self.shrink_time.is_some() && !self.shrink {
            return Err(Error::usage("--shrink-time does not apply without --shrink; add that, or omit it"));
        }
        Ok(())
    }

    /// Returns the seeds of the requested batch, or `None` for a single test. Without `--seeds`, a batch starts at `first`.
    ///
    /// # Errors
    /// Fails if the range is open-ended and there is no budget.
    pub fn batch_seeds(&self, first: u64) -> Result<Option<Range<u64>>, Error> {
        let has_budget = self.batch.limits.budget.is_some();
        if let Some(seeds) = &self.seeds {
            if seeds.end == u64::MAX && !has_budget {
                return Err(Error::usage(format!(
                    "--seeds {}.. is open-ended, so it requires --budget",
                    seeds.start
                )));
            }
            return Ok(Some(seeds.clone()));
        }
        if !has_budget && self.batch.junit.is_none() && self.batch.is_local() {
            return Ok(None);
        }
        Ok(Some(if has_budget { first..u64::MAX } else { first..first.saturating_add(1) }))
    }
}

/// The arguments that apply only to real processes.
#[derive(Debug, Args)]
pub struct ProcessArgs {
    /// Skip the confirmation prompt when replaying a run recorded elsewhere or running a test that could modify your data
    #[arg(long, help_heading = "Test")]
    pub yes: bool,
    /// Run the nodes from a different build of this binary. The `upgrade` fault switches nodes over to the current build
    #[arg(long, value_name = "FILE", help_heading = "Test")]
    pub executable: Option<PathBuf>,
    #[command(flatten)]
    pub hosts: HostArgs,
    /// Also print the controller's log, which each run stores as controller.log
    #[arg(short, long, help_heading = "Output")]
    pub verbose: bool,
}

impl ProcessArgs {
    /// The plan of the tests with these processes, and with `--seed` if it was given.
    pub fn plan(&self, common: &CommonArgs) -> TestPlan {
        TestPlan {
            executable: self.executable.clone(),
            hosts: self.hosts.all(),
            seeds: common.seed.map(Seeds::from).unwrap_or_default(),
            ..common.plan()
        }
    }

    /// Rejects the flags that would have no effect in the simulator.
    pub fn expect_unused(&self) -> Result<(), Error> {
        if self.executable.is_some() || !self.hosts.all().is_empty() || self.verbose {
            return Err(Error::usage(
                "--executable, --hosts and --verbose apply only to real processes, not to the simulator",
            ));
        }
        Ok(())
    }
}
