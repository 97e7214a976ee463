//! The arguments of `mutants`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use ordalia_store::plan::span;

use super::{DisplayArgs, JobsArgs, TestArgs};

/// The arguments of `mutants`.
#[derive(Debug, Args)]
pub struct MutantsArgs {
    /// System under test [default: all]
    pub target: Option<String>,
    /// Search for this bug; can be repeated [default: all bugs of the target]
    #[arg(long = "bug", value_name = "NAME", help_heading = "Search")]
    pub bugs: Vec<String>,
    /// Try at most this many seeds in each round; then the bug counts as missed
    #[arg(
        long,
        value_name = "NUMBER",
        default_value_t = 1000,
        value_parser = clap::value_parser!(u64).range(1..),
        help_heading = "Search"
    )]
    pub seeds: u64,
    /// Search for each bug this many times, each time with other seeds
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..), help_heading = "Search")]
    pub rounds: u64,
    /// Run this many more seeds for each bug that was found, to say which drawn settings matter
    #[arg(long, value_name = "NUMBER", default_value_t = 64, help_heading = "Search")]
    pub sample: u64,
    #[command(flatten, next_help_heading = "Search")]
    pub jobs: JobsArgs,
    /// Shrink the first failing test of each bug for at most this time, and print its faults
    #[arg(long, value_name = "TIME", value_parser = span::parse, help_heading = "Search")]
    pub shrink: Option<Duration>,
    /// Store the shrunk tests in this directory, one file per bug
    #[arg(long, value_name = "DIR", requires = "shrink", help_heading = "Search")]
    pub keep: Option<PathBuf>,
    #[command(flatten)]
    pub test: TestArgs,
    #[command(flatten)]
    pub display: DisplayArgs,
}
