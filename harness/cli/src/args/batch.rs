//! The flags of every command that runs a batch of tests.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};
use ordalia::shard::Submission;
use ordalia::sweep::processors;
use ordalia_campaign::shard::Shard;
use ordalia_store::plan::span;

const BATCH: &str = "Batch";
const MACHINES: &str = "Sharding";

/// How long a batch runs, and on how many threads.
#[derive(Debug, Args)]
pub struct LimitArgs {
    /// Stop starting new tests once this much time has elapsed [default: no limit]
    #[arg(long, value_name = "TIME", value_parser = span::parse, help_heading = BATCH)]
    pub budget: Option<Duration>,
    /// Number of simulated tests to run in parallel [default: number of CPUs]
    #[arg(short, long, value_parser = clap::value_parser!(u16).range(1..=256), help_heading = BATCH)]
    pub jobs: Option<u16>,
    /// Start over instead of resuming an unfinished batch of tests
    #[arg(long, help_heading = BATCH)]
    pub fresh: bool,
    /// Continue an unfinished batch, confirming that the system under test has not changed. Built-in targets resume without this flag
    #[arg(long, conflicts_with = "fresh", help_heading = BATCH)]
    pub resume: bool,
}

impl LimitArgs {
    /// The default time budget for a search and for shrinking a real run.
    pub const DEFAULT_REAL_BUDGET: Duration = Duration::from_secs(600);

    /// Returns the value of `--jobs`, if specified.
    pub fn jobs(&self) -> Option<usize> {
        self.jobs.map(usize::from)
    }

    /// Returns the value of `--jobs`, falling back to `other` and then to the number of CPUs.
    pub fn jobs_or(&self, other: Option<usize>) -> usize {
        self.jobs().or(other).unwrap_or_else(processors)
    }
}

/// Corrects the help of [`LimitArgs`] for a command whose tests all have real processes.
pub(super) fn with_real_limits(command: clap::Command) -> clap::Command {
    let jobs = "Number of tests to run in parallel [default: 2 per CPU, or 1 if tests would share hosts or \
         files]";
    command
        .mut_arg("budget", |flag| {
            flag.help("Stop starting new tests once this much time has elapsed [default: 10m]")
        })
        .mut_arg("jobs", |flag| flag.help(jobs))
}

/// The limits of a batch, where it runs, and its report for CI.
#[derive(Debug, Args)]
pub struct BatchArgs {
    #[command(flatten)]
    pub limits: LimitArgs,
    /// Write the results to this file as JUnit XML
    #[arg(long, value_name = "FILE", help_heading = BATCH)]
    pub junit: Option<PathBuf>,
    /// Run only shard I of N (numbered from 1), to be combined later with `results merge`. With this flag,
    /// --results also accepts s3://BUCKET/PREFIX
    #[arg(long, value_name = "I/N", help_heading = MACHINES)]
    pub shard: Option<Shard>,
    /// Submit all shards to this job scheduler and merge their results
    #[arg(long, value_enum, value_name = "SCHEDULER", help_heading = MACHINES)]
    pub on: Option<SchedulerKind>,
    /// File containing the [slurm] or [kubernetes] table [default: the campaign file, if any]
    #[arg(long, value_name = "FILE.toml", requires = "on", help_heading = MACHINES)]
    pub scheduler_file: Option<PathBuf>,
    /// Print the job script or manifest without submitting it
    #[arg(long, requires = "on", help_heading = MACHINES)]
    pub print: bool,
    /// ID of the submission that started this worker. With this flag, the exit status is 0 if the result was
    /// published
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
pub enum SchedulerKind {
    Slurm,
    Kubernetes,
}
