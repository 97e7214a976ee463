//! The arguments of `bench`.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use ordalia_store::plan::{Mode, Rate, Seeds, TestPlan, span};

use super::{BatchArgs, OutputArgs, TargetArgs, TestArgs};

/// The arguments of `bench sim`.
#[derive(Debug, Args)]
pub struct BenchSimArgs {
    #[command(flatten)]
    pub target: TargetArgs,
    /// Number of nodes
    #[arg(short, long, default_value_t = 5, value_parser = clap::value_parser!(u16).range(1..=99))]
    pub nodes: u16,
    /// Duration of each test, in virtual time [default: 30s]
    #[arg(short, long, value_name = "TIME", value_parser = span::parse)]
    pub time_limit: Option<Duration>,
    /// Repeat all measurements this many times and print the medians
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..))]
    pub rounds: u32,
    /// Print the measurements as JSON
    #[arg(long)]
    pub json: bool,
    /// Range of seeds to run for each measurement (B is exclusive)
    #[arg(long, value_name = "A..B", default_value = "0..60", value_parser = Seeds::parse_range)]
    pub seeds: Range<u64>,
    /// Total operations per second of virtual time across all clients, or `max` for no limit
    #[arg(short, long, default_value = "200")]
    pub rate: Rate,
}

impl BenchSimArgs {
    /// A plan with the target and its options only.
    pub fn plan(&self) -> TestPlan {
        self.target.plan(&TestArgs::default(), Mode::Real)
    }
}

/// The subcommands of `bench`.
#[derive(Debug, Subcommand)]
pub enum BenchCommand {
    /// Plant known bugs and count how many seeds the simulator needs to find them
    Bugs(Box<BenchBugsArgs>),
    /// Check that each target's claims hold under its assumptions and fail when those assumptions are
    /// violated
    Claims(Box<BenchClaimsArgs>),
    /// Measure simulator throughput in tests per minute, with and without faults, on one core and on all
    /// cores
    Sim(BenchSimArgs),
}

/// The arguments of `bench bugs`.
#[derive(Debug, Args)]
pub struct BenchBugsArgs {
    /// System under test [default: all]
    pub target: Option<String>,
    /// Planted bug to search for (may be repeated) [default: all of the target's bugs]
    #[arg(long = "bug", value_name = "NAME", help_heading = "Search")]
    pub bugs: Vec<String>,
    /// Range of seeds for the first round (B is exclusive). A bug is reported as missed if none of these
    /// seeds finds it
    #[arg(long, value_name = "A..B", default_value = "0..1000", value_parser = Seeds::parse_range, help_heading = "Search")]
    pub seeds: Range<u64>,
    /// Number of times to search for each bug, using different seeds each time
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=1000), help_heading = "Search")]
    pub rounds: u64,
    /// Number of extra seeds to run for each detected bug, to identify which randomized settings help expose
    /// it
    #[arg(long, value_name = "NUMBER", default_value_t = 64, help_heading = "Search")]
    pub sample: u64,
    /// Shrink the first failing test for each bug and print its faults
    #[arg(long, conflicts_with_all = ["shard", "on"], help_heading = "Search")]
    pub shrink: bool,
    /// Time limit for shrinking each failing test
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = span::parse, help_heading = "Search")]
    pub shrink_time: Duration,
    /// Save the minimized tests in this directory, one file per bug
    #[arg(long, value_name = "DIR", requires = "shrink", help_heading = "Search")]
    pub keep: Option<PathBuf>,
    #[command(flatten)]
    pub batch: BatchArgs,
    #[command(flatten)]
    pub test: TestArgs,
    #[command(flatten)]
    pub output: OutputArgs,
}

/// The arguments of `bench claims`.
#[derive(Debug, Args)]
pub struct BenchClaimsArgs {
    /// Only test the claims of these targets
    pub targets: Vec<String>,
    /// Range of seeds for the tests that respect the target's assumptions (B is exclusive)
    #[arg(long, value_name = "A..B", default_value = "0..100", value_parser = Seeds::parse_range)]
    pub seeds: Range<u64>,
    #[command(flatten)]
    pub batch: BatchArgs,
    #[command(flatten)]
    pub output: OutputArgs,
}
