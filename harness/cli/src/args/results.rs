//! The arguments of `results`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand, ValueEnum};
use ordalia_store::plan::span;

use super::{MergeArgs, OpenArgs, ReportArgs, ServeArgs};

/// The arguments of `results`.
#[derive(Debug, Args)]
pub struct ResultsArgs {
    /// Directory for stored runs
    #[arg(long, value_name = "DIR", default_value = "results", global = true)]
    pub results: PathBuf,
    #[command(subcommand)]
    pub what: ResultsCommand,
}

/// The subcommands of `results`.
#[derive(Debug, Subcommand)]
pub enum ResultsCommand {
    /// List stored runs, newest first
    List(ListResultsArgs),
    /// Show one run: verdict, metrics, and the command that repeats it
    Show(ShowArgs),
    /// Show how two runs differ: settings, verdicts, metrics
    Diff(DiffArgs),
    /// Show the newest report in the browser
    Open(OpenArgs),
    /// Browse all results on a local web page
    Serve(ServeArgs),
    /// Check a stored run again and rewrite its report
    Report(ReportArgs),
    /// Merge the results of --shard, as if all tests had run on one machine
    Merge(MergeArgs),
    /// Remove runs, campaigns or comparisons
    Rm(RmArgs),
    /// Compress stored runs and remove old ones; without --yes, only print what would be done
    Gc(GcArgs),
}

/// The arguments of `results list`.
#[derive(Debug, Args)]
pub struct ListResultsArgs {
    /// Only runs of this target
    #[arg(long)]
    pub target: Option<String>,
    /// Only runs with this verdict; unjudged runs have none
    #[arg(long, value_enum)]
    pub verdict: Option<VerdictFilter>,
    /// Only runs started within this time, such as 30m, 12h or 7d
    #[arg(long, value_name = "AGE", value_parser = span::parse_age)]
    pub since: Option<Duration>,
    /// Print at most this many runs; 0 for all
    #[arg(long, default_value_t = 50)]
    pub limit: usize,
    /// Print the runs as JSON
    #[arg(long)]
    pub json: bool,
}

/// The verdict of a stored run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum VerdictFilter {
    Valid,
    Unknown,
    Invalid,
    /// No verdict: the run is still in progress, or its controller died.
    Unjudged,
}

/// The arguments of `results show`.
#[derive(Debug, Args)]
pub struct ShowArgs {
    /// Directory of the run; the path may start at the results directory
    #[arg(default_value = "latest")]
    pub run: PathBuf,
    /// Print settings, verdict and metrics as JSON
    #[arg(long)]
    pub json: bool,
}

/// The arguments of `results rm`.
#[derive(Debug, Args)]
pub struct RmArgs {
    /// Directories of runs, campaigns or comparisons; paths may start at the results directory
    #[arg(required = true)]
    pub runs: Vec<PathBuf>,
}

/// The arguments of `results gc`.
#[derive(Debug, Args)]
pub struct GcArgs {
    /// Remove valid runs that are older than this, such as 12h or 30d
    #[arg(long, value_name = "AGE", value_parser = span::parse_age)]
    pub older_than: Option<Duration>,
    /// Remove valid runs, but keep the newest N of each target and workload
    #[arg(long, value_name = "N")]
    pub keep: Option<usize>,
    /// Compress and remove; without this, only print what would be done
    #[arg(long)]
    pub yes: bool,
    /// Ignore runs started within this time, because they may still be in progress
    #[arg(long, value_name = "AGE", default_value = "1m", value_parser = span::parse)]
    pub min_age: Duration,
}

/// The arguments of `results diff`.
#[derive(Debug, Args)]
pub struct DiffArgs {
    /// Directory of the first run
    pub first: PathBuf,
    /// Directory of the second run
    pub second: PathBuf,
    /// Print the differences as JSON
    #[arg(long)]
    pub json: bool,
}
