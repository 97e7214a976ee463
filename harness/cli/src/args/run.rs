//! The arguments of `run`.

use std::ops::Range;
use std::path::PathBuf;

use clap::Args;
use ordalia::deterministic::ReplayStopPoint;
use ordalia_store::plan::{Seeds, TestPlan};

use super::{HostArgs, OutputArgs, TargetArgs, TestArgs};

/// The arguments of `run`.
#[derive(Debug, Args)]
pub struct RunArgs {
    #[command(flatten)]
    pub target: TargetArgs,
    #[command(flatten)]
    pub test: TestArgs,
    /// Seed for all random choices [default: random]
    #[arg(long, help_heading = "Test")]
    pub seed: Option<u64>,
    /// Run one test per seed from A up to but not including B, stopping at the first invalid or unknown
    /// verdict
    #[arg(long, value_name = "A..B", value_parser = Seeds::parse_range, conflicts_with = "seed", help_heading = "Test")]
    pub seeds: Option<Range<u64>>,
    /// Replay a stored run with the same settings and faults. Options of the target may be changed. When combined with --seeds, only the operations
    /// vary from seed to seed
    #[arg(long, value_name = "RUN", conflicts_with = "seed", help_heading = "Test")]
    pub replay: Option<PathBuf>,
    /// Stop a deterministic replay at this point in the load phase, or when the violation occurs, and save
    /// core dumps and the nodes' files
    #[arg(long, value_name = "TIME|finding", requires = "replay", conflicts_with_all = ["seeds", "dry_run"], help_heading = "Test")]
    pub stop_at: Option<ReplayStopPoint>,
    /// Run the test to completion even after a violation is detected
    #[arg(long, help_heading = "Test")]
    pub no_fail_fast: bool,
    /// Skip the confirmation prompt when replaying a run recorded elsewhere or running a test that could
    /// modify your data
    #[arg(long, help_heading = "Test")]
    pub yes: bool,
    /// Print the test plan and the requirements for a valid verdict without running anything
    #[arg(long, conflicts_with = "json", help_heading = "Test")]
    pub dry_run: bool,
    /// Run the nodes from a different build of this binary. The `upgrade` fault switches nodes over to the
    /// current build
    #[arg(long, value_name = "FILE", help_heading = "Test")]
    pub executable: Option<PathBuf>,
    #[command(flatten)]
    pub hosts: HostArgs,
    #[command(flatten)]
    pub output: OutputArgs,
    /// Also print the controller's log, which each run stores as controller.log
    #[arg(short, long, help_heading = "Output")]
    pub verbose: bool,
}

impl RunArgs {
    /// The plan of the test.
    pub fn plan(&self) -> TestPlan {
        TestPlan {
            executable: self.executable.clone(),
            hosts: self.hosts.all(),
            seeds: self.seed.map(Seeds::from).unwrap_or_default(),
            ..self.target.plan(&self.test)
        }
    }
}
