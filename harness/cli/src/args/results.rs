//! The arguments of `results`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand, ValueEnum};
use ordalia_store::plan::span;

use super::{MergeArgs, OpenArgs, ReportArgs, ServeArgs};

/// The arguments of `results`.
#[derive(Debug, Args)]
pub struct ResultsArgs {
    /// Directory where runs are stored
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
    /// Show a run's verdict and metrics, and the command to reproduce it
    Show(ShowArgs),
    /// Compare the settings, verdicts and metrics of two runs
    Diff(DiffArgs),
    /// Open the latest report in a browser
    Open(OpenArgs),
    /// Start a local web server for browsing results
    Serve(ServeArgs),
    /// Recheck a stored run and regenerate its report
    Report(ReportArgs),
    /// Merge sharded results as if all tests had run on one machine
    Merge(MergeArgs),
    /// Remove runs, campaigns or comparisons
    Rm(RmArgs),
    /// Compress stored runs and remove old ones (a dry run unless you pass --yes)
    Gc(GcArgs),
}

/// The arguments of `results list`.
#[derive(Debug, Args)]
pub struct ListResultsArgs {
    /// Only list runs of this target
    #[arg(long)]
    pub target: Option<String>,
    /// Only list runs with this verdict (use `unjudged` for runs without a verdict)
    #[arg(long, value_enum)]
    pub verdict: Option<VerdictFilter>,
    /// Only list runs newer than this age, such as 30m, 12h or 7d
    #[arg(long, value_name = "AGE", value_parser = span::parse_age)]
    pub since: Option<Duration>,
    /// Maximum number of runs to list, or 0 for no limit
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
    /// The run has no verdict because it is still in progress or its controller died.
    Unjudged,
}

/// The arguments of `results show`.
#[derive(Debug, Args)]
pub struct ShowArgs {
    /// Path to the run directory (may be relative to the results directory)
    #[arg(default_value = "latest")]
    pub run: PathBuf,
    /// Print the settings, verdict and metrics as JSON
    #[arg(long)]
    pub json: bool,
}

/// The arguments of `results rm`.
#[derive(Debug, Args)]
pub struct RmArgs {
    /// Run, campaign or comparison directories to remove (may be relative to the results directory)
    #[arg(required = true)]
    pub runs: Vec<PathBuf>,
}

/// The arguments of `results gc`.
#[derive(Debug, Args)]
pub struct GcArgs {
    /// Remove valid runs older than this age, such as 12h or 30d
    #[arg(long, value_name = "AGE", value_parser = span::parse_age)]
    pub older_than: Option<Duration>,
    /// Remove older valid runs, keeping the latest N for each target and workload
    #[arg(long, value_name = "N")]
    pub keep: Option<usize>,
    /// Actually compress and remove runs instead of performing a dry run
    #[arg(long)]
    pub yes: bool,
    /// Skip runs newer than this age, since they may still be in progress
    #[arg(long, value_name = "AGE", default_value = "1m", value_parser = span::parse)]
    pub min_age: Duration,
}

/// The arguments of `results diff`.
#[derive(Debug, Args)]
pub struct DiffArgs {
    /// Path to the first run directory
    pub first: PathBuf,
    /// Path to the second run directory
    pub second: PathBuf,
    /// Print the differences as JSON
    #[arg(long)]
    pub json: bool,
}
