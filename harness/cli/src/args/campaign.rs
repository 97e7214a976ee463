//! The arguments of `campaign`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use ordalia_campaign::FailFast;
use ordalia_store::plan::span;

use super::{BatchArgs, CheckLimitArgs, OutputArgs};

/// The arguments of `campaign`.
#[derive(Debug, Args)]
pub struct CampaignArgs {
    /// File with the matrix of tests; the flags override its limits
    #[arg(value_name = "FILE.toml")]
    pub file: PathBuf,
    /// Number of tests with real processes that run in parallel [default: from the file, or 1]
    #[arg(long, value_name = "JOBS", value_parser = clap::value_parser!(u16).range(1..=256))]
    pub real_jobs: Option<u16>,
    /// Stop at the first invalid run. With =unknown, stop at the first that is not valid; with =cell, stop only its cell
    #[arg(
        long,
        value_name = "WHEN",
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "invalid",
        value_parser = |text: &str| text.parse::<FailFast>()
    )]
    pub fail_fast: Option<FailFast>,
    /// Shrink failing simulated tests before they are stored
    #[arg(long)]
    pub shrink: bool,
    /// Time limit for shrinking one failing test
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = span::parse)]
    pub shrink_time: Duration,
    #[command(flatten)]
    pub batch: BatchArgs,
    #[command(flatten)]
    pub check_limits: CheckLimitArgs,
    #[command(flatten)]
    pub output: OutputArgs,
}
