//! The arguments of `verify`, `convert` and `report`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use ordalia_checker::transactions::Level;

use super::{CheckLimitArgs, ImportArgs};

/// The subcommands of `history`.
#[derive(Debug, Subcommand)]
pub enum HistoryCommand {
    /// Convert a recorded history to another format
    Convert(ConvertArgs),
    /// Verify a verdict's certificate against the original history
    Verify(VerifyArgs),
}

/// The arguments of `verify`.
#[derive(Debug, Args)]
pub struct VerifyArgs {
    /// History file
    pub history: PathBuf,
    /// Certificate written by `check --certificate`
    pub certificate: PathBuf,
    /// Model that the certificate must match [default: inferred from the operation names]
    #[arg(long, value_name = "NAME")]
    pub model: Option<String>,
    /// Initial value that the certificate must match, in the same format as `check --initial` [default:
    /// depends on the model]
    #[arg(long, value_name = "VALUE")]
    pub initial: Option<String>,
    /// Isolation level that the certificate must match [default: strict-serializable]
    #[arg(long, value_name = "NAME")]
    pub level: Option<Level>,
    #[command(flatten)]
    pub import: ImportArgs,
}

/// The arguments of `convert`.
#[derive(Debug, Args)]
pub struct ConvertArgs {
    /// History file to read
    #[arg(value_name = "IN")]
    pub input: PathBuf,
    /// Output file, or `-` for standard output. The output is compressed if the file name ends in .gz or .zst
    #[arg(value_name = "OUT")]
    pub output: PathBuf,
    /// Output format: jsonl or edn [default: inferred from the output file name]
    #[arg(long, value_enum, value_name = "FORMAT", hide_possible_values = true)]
    pub to: Option<HistoryOutputFormat>,
    #[command(flatten)]
    pub import: ImportArgs,
}

/// The formats in which histories are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum HistoryOutputFormat {
    /// One JSON event per line.
    Jsonl,
    /// EDN operation maps, as used by Knossos and Elle.
    Edn,
}

/// The arguments of `report`.
#[derive(Debug, Args)]
pub struct ReportArgs {
    /// Path to the run directory (may be relative to the results directory)
    #[arg(default_value = "latest")]
    pub run: PathBuf,
    #[command(flatten)]
    pub check_limits: CheckLimitArgs,
    /// Also export each plot as a PNG file
    #[arg(long, help_heading = "Output")]
    pub png: bool,
    /// Skip the confirmation prompt before executing the model and checkers of a run recorded elsewhere
    #[arg(long)]
    pub yes: bool,
    /// Print the verdict as JSON
    #[arg(long)]
    pub json: bool,
}
