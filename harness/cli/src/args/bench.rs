//! The arguments of `bench`.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use ordalia_store::plan::{Seeds, span};

use super::{BatchArgs, OutputArgs, TestArgs};

/// The subcommands of `bench`.
#[derive(Debug, Subcommand)]
pub enum BenchCommand {
    /// Plant known bugs and count how many seeds the simulator needs to find them
    Bugs(Box<BenchBugsArgs>),
    /// Check that each target's claims hold under its assumptions and fail when those assumptions are
    /// violated
    Claims(Box<BenchClaimsArgs>),
}

/// The arguments of `bench bugs`.
#[derive(Debug, Args)]
pub struct BenchBugsArgs {
    /// System under test [default: all]
    pub target: Option<String>,
    /// Planted bug to search for (may be repeated) [default: all of the target's bugs]
    #[arg(long = "bug", value_name = "NAME", help_heading = "Search")]
    pub bugs: Vec<String>,
    /// Range of seeds to try for each bug (B is exclusive). A bug is reported as missed if none of these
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
