//! The arguments of `run`.

use std::ops::Range;
use std::path::PathBuf;

use clap::Args;
use ordalia::deterministic::StopAt;
use ordalia_store::plan::{Mode, Seeds, TestPlan};

use super::{HostArgs, OutputArgs, TargetArgs, TestArgs};

/// The arguments of `run`.
#[derive(Debug, Args)]
pub struct RunArgs {
    #[command(flatten)]
    pub target: TargetArgs,
    #[command(flatten)]
    pub test: TestArgs,
    /// Seed of all random choices [default: random]
    #[arg(long, help_heading = "Test")]
    pub seed: Option<u64>,
    /// Run one test for each seed from A to B, B excluded, and stop at the first that is not valid
    #[arg(long, value_name = "A..B", value_parser = Seeds::parse_range, conflicts_with = "seed", help_heading = "Test")]
    pub seeds: Option<Range<u64>>,
    /// Repeat a stored run with its settings and its faults; --seeds then draw only its operations
    #[arg(long, value_name = "RUN", conflicts_with = "seed", help_heading = "Test")]
    pub replay: Option<PathBuf>,
    /// Stop the repeat of a deterministic run at this time of the load, or at the finding, and leave core files and the nodes' files
    #[arg(long, value_name = "TIME|finding", requires = "replay", conflicts_with_all = ["seeds", "dry_run"], help_heading = "Test")]
    pub stop_at: Option<StopAt>,
    /// Run the whole test, even if a violation is already certain
    #[arg(long, help_heading = "Test")]
    pub no_fail_fast: bool,
    /// Do not ask before repeating a run that was not made here, or before a test that can change your own data
    #[arg(long, help_heading = "Test")]
    pub yes: bool,
    /// Print what would be done where and what a valid verdict requires, and do nothing
    #[arg(long, conflicts_with = "json", help_heading = "Test")]
    pub dry_run: bool,
    /// Test the nodes of another build of this program; the fault upgrade changes them to this build
    #[arg(long, value_name = "FILE", help_heading = "Test")]
    pub executable: Option<PathBuf>,
    #[command(flatten)]
    pub hosts: HostArgs,
    #[command(flatten)]
    pub output: OutputArgs,
}

impl RunArgs {
    /// The plan of the test.
    pub fn plan(&self) -> TestPlan {
        TestPlan {
            executable: self.executable.clone(),
            hosts: self.hosts.all(),
            seeds: self.seed.map(Seeds::from).unwrap_or_default(),
            ..self.target.plan(&self.test, Mode::Real)
        }
    }
}
