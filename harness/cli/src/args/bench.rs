//! The arguments of `bench`.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use ordalia_store::plan::{Mode, Rate, Seeds, TestPlan, span};

use super::{BatchArgs, OutputArgs, TargetArgs, TestArgs};

/// The arguments of `bench`.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct BenchArgs {
    #[command(subcommand)]
    pub command: Option<BenchCommand>,
    #[command(flatten)]
    pub target: TargetArgs,
    /// Numbers of clients to measure with, comma-separated
    #[arg(
        long,
        value_name = "NUMBERS",
        value_delimiter = ',',
        default_value = "1,10,50",
        conflicts_with = "sim"
    )]
    pub clients: Vec<usize>,
    /// Number of nodes
    #[arg(short, long, default_value_t = 5, value_parser = clap::value_parser!(u16).range(1..=99))]
    pub nodes: u16,
    /// Duration of each measurement [default: 5s; with --sim, 30s of virtual time per test]
    #[arg(short, long, value_name = "TIME", value_parser = span::parse)]
    pub time_limit: Option<Duration>,
    /// Repeat all measurements this many times and print the medians
    #[arg(long, default_value_t = 3)]
    pub rounds: u32,
    /// Also measure these installed systems with the same workload, comma-separated
    #[arg(long, value_name = "SYSTEMS", value_delimiter = ',', conflicts_with = "sim")]
    pub beside: Vec<String>,
    /// Print the measurements as JSON
    #[arg(long)]
    pub json: bool,
    /// Measure the simulator: tests per minute, with and without faults, on one core and on all
    #[arg(long, help_heading = "Simulator")]
    pub sim: bool,
    /// Seeds to run in each measurement, B excluded
    #[arg(
        long,
        value_name = "A..B",
        default_value = "0..60",
        value_parser = Seeds::parse_range,
        requires = "sim",
        help_heading = "Simulator"
    )]
    pub seeds: Range<u64>,
    /// Operations per second of virtual time, all clients together, or max
    #[arg(short, long, default_value = "200", requires = "sim", help_heading = "Simulator")]
    pub rate: Rate,
}

impl BenchArgs {
    /// A plan with the target and its options only.
    pub fn plan(&self) -> TestPlan {
        self.target.plan(&TestArgs::default(), Mode::Real)
    }
}

/// The subcommands of `bench`, which measure the tests instead of a target.
#[derive(Debug, Subcommand)]
pub enum BenchCommand {
    /// Plant known bugs, and count the seeds until the simulator finds them
    Bugs(Box<BenchBugsArgs>),
    /// Test that the claims of targets hold within their assumptions, and fail beyond them
    Claims(Box<BenchClaimsArgs>),
}

/// The arguments of `bench bugs`.
#[derive(Debug, Args)]
pub struct BenchBugsArgs {
    /// System under test [default: all]
    pub target: Option<String>,
    /// Search for this bug; can be repeated [default: all bugs of the target]
    #[arg(long = "bug", value_name = "NAME", help_heading = "Search")]
    pub bugs: Vec<String>,
    /// Seeds of the first round, B excluded; if none of them finds a bug, it counts as missed
    #[arg(long, value_name = "A..B", default_value = "0..1000", value_parser = Seeds::parse_range, help_heading = "Search")]
    pub seeds: Range<u64>,
    /// Search for each bug this many times, each time with other seeds
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=1000), help_heading = "Search")]
    pub rounds: u64,
    /// Run this many more seeds for each bug that was found, to say which drawn settings matter
    #[arg(long, value_name = "NUMBER", default_value_t = 64, help_heading = "Search")]
    pub sample: u64,
    /// Shrink the first failing test of each bug, and print its faults
    #[arg(long, conflicts_with_all = ["shard", "on"], help_heading = "Search")]
    pub shrink: bool,
    /// Time limit for shrinking one failing test
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = span::parse, help_heading = "Search")]
    pub shrink_time: Duration,
    /// Store the shrunk tests in this directory, one file per bug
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
    /// Test only the claims of these targets
    pub targets: Vec<String>,
    /// Seeds to run within the assumptions, B excluded
    #[arg(long, value_name = "A..B", default_value = "0..100", value_parser = Seeds::parse_range)]
    pub seeds: Range<u64>,
    #[command(flatten)]
    pub batch: BatchArgs,
    #[command(flatten)]
    pub output: OutputArgs,
}
