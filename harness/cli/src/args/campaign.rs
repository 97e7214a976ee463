//! The arguments of `campaign`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};
use ordalia::shard::Submission;
use ordalia_campaign::StopEarly;
use ordalia_campaign::shard::Shard;
use ordalia_store::plan::span;

use super::{BudgetArgs, JobsArgs, OutputArgs};

/// The arguments of `campaign`.
#[derive(Debug, Args)]
pub struct CampaignArgs {
    /// File with the matrix of tests
    #[arg(value_name = "FILE.toml")]
    pub file: PathBuf,
    #[command(flatten)]
    pub jobs: JobsArgs,
    /// Number of tests with real processes that run in parallel [default: from the file, or 1]
    #[arg(long, value_name = "JOBS", value_parser = clap::value_parser!(u16).range(1..=256))]
    pub real_jobs: Option<u16>,
    /// Start no more runs after this time [default: from the file, or no limit]
    #[arg(long = "budget", value_name = "TIME", value_parser = span::parse)]
    pub time: Option<Duration>,
    /// Stop at the first run with this verdict or a worse one: unknown or invalid. With cell, stop each cell at its first
    /// invalid run [default: from the file]
    #[arg(long, value_name = "VERDICT", value_parser = |text: &str| text.parse::<StopEarly>())]
    pub stop_early: Option<StopEarly>,
    /// Start a new campaign, even if an unfinished one could be resumed
    #[arg(long)]
    pub fresh: bool,
    /// Shrink failing simulated tests before they are stored
    #[arg(long)]
    pub shrink: bool,
    /// Time limit for shrinking one failing test
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = span::parse)]
    pub shrink_time: Duration,
    /// Run only part I of N, counted from 1, for `merge`; --results may be s3://BUCKET/PREFIX
    #[arg(long, value_name = "I/N", conflicts_with_all = ["on", "print", "json"], help_heading = "Several machines")]
    pub shard: Option<Shard>,
    /// Where the tests run; for a scheduler, the file has a table with its name
    #[arg(
        long,
        value_enum,
        value_name = "WHERE",
        default_value = "local",
        help_heading = "Several machines"
    )]
    pub on: On,
    /// Print the script or manifest for the scheduler, and submit nothing
    #[arg(long, conflicts_with_all = ["fresh", "json"], help_heading = "Several machines")]
    pub print: bool,
    /// The submission that has started this worker; the status is then 0 if the result was published
    #[arg(long, hide = true, requires = "shard")]
    pub submission: Option<Submission>,
    #[command(flatten)]
    pub budget: BudgetArgs,
    #[command(flatten)]
    pub output: OutputArgs,
}

/// Where the tests of a campaign run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum On {
    Local,
    Slurm,
    Kubernetes,
}
