//! The arguments of `campaign`.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use ordalia_campaign::FailFast;
use ordalia_store::plan::{Seeds, ValueError, span};

use super::{BatchArgs, CheckLimitArgs, OutputArgs};

/// The arguments of `campaign`.
#[derive(Debug, Args)]
pub struct CampaignArgs {
    /// Campaign file that defines the test matrix. Command-line flags override the limits set in the file
    #[arg(value_name = "FILE.toml")]
    pub file: PathBuf,
    /// Seeds for every cell, instead of those in the file: a range (B is exclusive), an open-ended range, or `random` for as many
    /// fresh seeds as the cell has
    #[arg(long, value_name = "A..B|A..|random", value_parser = SeedChoice::parse)]
    pub seeds: Option<SeedChoice>,
    /// Number of real-process tests to run in parallel [default: from the campaign file, or 1]
    #[arg(long, value_name = "JOBS", value_parser = clap::value_parser!(u16).range(1..=256))]
    pub real_jobs: Option<u16>,
    /// Stop after the first invalid run. Use --fail-fast=unknown to also stop on an unknown verdict, or
    /// --fail-fast=cell to stop only the affected matrix cell
    #[arg(
        long,
        value_name = "WHEN",
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "invalid",
        value_parser = |text: &str| text.parse::<FailFast>()
    )]
    pub fail_fast: Option<FailFast>,
    /// Shrink failing simulated tests before storing them
    #[arg(long)]
    pub shrink: bool,
    /// Time limit for shrinking each failing test
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = span::parse, requires = "shrink")]
    pub shrink_time: Duration,
    /// Skip the confirmation prompt for tests that could modify your data
    #[arg(long)]
    pub yes: bool,
    #[command(flatten)]
    pub batch: BatchArgs,
    #[command(flatten)]
    pub check_limits: CheckLimitArgs,
    #[command(flatten)]
    pub output: OutputArgs,
}

/// The value of `campaign --seeds`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SeedChoice {
    /// These seeds.
    Range(Range<u64>),
    /// As many seeds as each cell has, from a random first one.
    Random,
}

impl SeedChoice {
    fn parse(text: &str) -> Result<Self, ValueError> {
        if text == "random" { Ok(Self::Random) } else { Seeds::parse_open_range(text).map(Self::Range) }
    }
}
