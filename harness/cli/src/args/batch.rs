//! The flags of every command that runs a batch of tests.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::{Args, ValueEnum};
use ordalia::shard::Submission;
use ordalia::sweep::processors;
use ordalia_campaign::shard::Shard;
use ordalia_store::plan::span;

const BATCH: &str = "Batch";
const MACHINES: &str = "Several machines";

/// How long a batch runs, and on how many threads.
#[derive(Debug, Args)]
pub struct LimitArgs {
    /// Begin no more tests after this time [default: no limit]
    #[arg(long, value_name = "TIME", value_parser = span::parse, help_heading = BATCH)]
    pub budget: Option<Duration>,
    /// Number of simulated tests that run in parallel [default: number of processors]
    #[arg(short, long, value_parser = clap::value_parser!(u16).range(1..=256), help_heading = BATCH)]
    jobs: Option<u16>,
    /// Begin anew, even if an unfinished batch could be resumed
    #[arg(long, help_heading = BATCH)]
    pub fresh: bool,
}

impl LimitArgs {
    /// The budget of a search, and of shrinking a real run, unless one is given.
    pub const DEFAULT_REAL_BUDGET: Duration = Duration::from_secs(600);

    /// The number of parallel tests, if it is given.
    pub fn jobs(&self) -> Option<usize> {
        self.jobs.map(usize::from)
    }

    /// The given number of parallel tests, or else `other`, or else the number of processors.
    pub fn jobs_or(&self, other: Option<usize>) -> usize {
        self.jobs().or(other).unwrap_or_else(processors)
    }

    /// The end of a budget that begins now.
    pub fn deadline(&self) -> Option<Instant> {
        Instant::now().checked_add(self.budget?)
    }
}

/// Corrects the help of [`LimitArgs`] for a command whose tests all have real processes.
pub(super) fn with_real_limits(command: clap::Command) -> clap::Command {
    let jobs = "Number of tests that run in parallel [default: 2 for each processor; 1 if they would share hosts or files]";
    command
        .mut_arg("budget", |flag| flag.help("Begin no more tests after this time [default: 10m]"))
        .mut_arg("jobs", |flag| flag.help(jobs))
}

/// The limits of a batch, where it runs, and its report for CI.
#[derive(Debug, Args)]
pub struct BatchArgs {
    #[command(flatten)]
    pub limits: LimitArgs,
    /// Write the result as JUnit XML
    #[arg(long, value_name = "FILE", help_heading = BATCH)]
    pub junit: Option<PathBuf>,
    /// Run only part I of N, counted from 1, for `results merge`; --results may be s3://BUCKET/PREFIX
    #[arg(long, value_name = "I/N", help_heading = MACHINES)]
    pub shard: Option<Shard>,
    /// Let this scheduler run all parts, and merge them
    #[arg(long, value_enum, value_name = "SCHEDULER", help_heading = MACHINES)]
    pub on: Option<On>,
    /// File with the table [slurm] or [kubernetes] [default: that of the campaign, if there is one]
    #[arg(long, value_name = "FILE.toml", requires = "on", help_heading = MACHINES)]
    pub scheduler_file: Option<PathBuf>,
    /// Print the script or manifest for the scheduler, and submit nothing
    #[arg(long, requires = "on", help_heading = MACHINES)]
    pub print: bool,
    /// The submission that has started this worker; the status is then 0 if the result was published
    #[arg(long, hide = true, requires = "shard")]
    pub submission: Option<Submission>,
}

impl BatchArgs {
    /// True if all tests run in this process, and are summarized here.
    pub fn is_local(&self) -> bool {
        self.shard.is_none() && self.on.is_none()
    }
}

/// The scheduler that runs the shards of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum On {
    Slurm,
    Kubernetes,
}
