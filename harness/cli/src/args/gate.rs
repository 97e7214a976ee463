//! The arguments of `gate`.

use std::path::PathBuf;

use clap::Args;

use super::BatchArgs;

/// The options that conflict with `--update`. Clap waives a requirement for `--update` in their presence, so the options that
/// require it must conflict with them too.
const NOT_FOR_UPDATES: [&str; 8] = ["base", "budget", "junit", "markdown", "github", "bugs", "shard", "on"];

/// The arguments of `gate`.
#[derive(Debug, Args)]
pub struct GateArgs {
    /// Baseline file
    #[arg(long, value_name = "FILE", required_unless_present = "base")]
    pub baseline: Option<PathBuf>,
    /// Compare metrics with this base, by alternating its runs with those of the working directory: a Git revision, or a
    /// directory with the base's copy of the working directory
    #[arg(long, value_name = "REVISION|DIR", conflicts_with_all = ["shard", "on", "any_machine"])]
    pub base: Option<String>,
    /// Shell command that builds the base, run in its copy of the working directory
    #[arg(long, value_name = "COMMAND", requires = "base", conflicts_with = "update")]
    pub base_build: Option<String>,
    /// Campaign file to run [default: the one recorded in the baseline or, for a new baseline, the baseline
    /// path with a .toml extension]
    #[arg(long, value_name = "FILE.toml", required_unless_present = "baseline")]
    pub campaign: Option<PathBuf>,
    /// Compare metrics from real-process runs even if the baseline was recorded on a different machine
    #[arg(long)]
    pub any_machine: bool,
    /// Plant this bug to verify that the gate catches it (may be repeated)
    #[arg(long = "bug", value_name = "NAME")]
    pub bugs: Vec<String>,
    /// Allow tests that could modify your data
    #[arg(long)]
    pub yes: bool,
    #[command(flatten)]
    pub batch: BatchArgs,
    /// Record a new baseline instead of comparing against the existing one
    #[arg(
        long,
        conflicts_with_all = NOT_FOR_UPDATES,
        help_heading = "Baseline"
    )]
    pub update: bool,
    /// Accept new violations and regressions into the baseline, recording the given reason
    #[arg(long, value_name = "REASON", requires = "update", conflicts_with_all = NOT_FOR_UPDATES, help_heading = "Baseline")]
    pub accept: Option<String>,
    /// Number of times to repeat real-process runs to estimate measurement noise (minimum 3)
    #[arg(
        long,
        value_name = "TIMES",
        default_value_t = 5,
        value_parser = clap::value_parser!(u16).range(3..=100),
        requires = "update",
        conflicts_with_all = NOT_FOR_UPDATES,
        help_heading = "Baseline"
    )]
    pub repetitions: u16,
    #[command(flatten, next_help_heading = "Output")]
    pub output: GateOutputArgs,
    /// Directory where runs are stored
    #[arg(long, value_name = "DIR", default_value = "results", help_heading = "Output")]
    pub results: PathBuf,
    /// Print plain text instead of the live progress display
    #[arg(long, help_heading = "Output")]
    pub plain: bool,
}

/// The files and annotations that a gate writes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Args)]
pub struct GateOutputArgs {
    /// Write a short Markdown summary, suitable for a pull request comment
    #[arg(long, value_name = "FILE")]
    pub markdown: Option<PathBuf>,
    /// Emit GitHub Actions annotations and append the results to the job summary
    #[arg(long)]
    pub github: bool,
    /// Base URL where the results directory is published, used for links to reports [default: the local path]
    #[arg(long, value_name = "URL")]
    pub results_url: Option<String>,
}
