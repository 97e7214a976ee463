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
    /// Verify the certificate of a verdict against the history
    Verify(VerifyArgs),
}

/// The arguments of `verify`.
#[derive(Debug, Args)]
pub struct VerifyArgs {
    /// History file
    pub history: PathBuf,
    /// Certificate that `check --certificate` wrote
    pub certificate: PathBuf,
    /// Model that the history must have been checked with [default: guessed from the names of the operations]
    #[arg(long, value_name = "NAME")]
    pub model: Option<String>,
    /// Initial value that it must have been checked with, as for `check` [default: depends on the model]
    #[arg(long, value_name = "VALUE")]
    pub initial: Option<String>,
    /// Isolation level that transactions must have been checked with [default: strict-serializable]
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
    /// File to write, or - for the standard output; names that end in .gz or .zst are compressed
    #[arg(value_name = "OUT")]
    pub output: PathBuf,
    /// Format to write: jsonl or edn [default: from the name of OUT]
    #[arg(long, value_enum, value_name = "FORMAT", hide_possible_values = true)]
    pub to: Option<Written>,
    #[command(flatten)]
    pub import: ImportArgs,
}

/// The formats in which histories are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Written {
    /// One JSON event per line.
    Jsonl,
    /// Operation maps, for Knossos and Elle.
    Edn,
}

/// The arguments of `report`.
#[derive(Debug, Args)]
pub struct ReportArgs {
    /// Directory of the run; the path may start at the results directory
    #[arg(default_value = "latest")]
    pub run: PathBuf,
    #[command(flatten)]
    pub check_limits: CheckLimitArgs,
    /// Write each plot as PNG too
    #[arg(long, help_heading = "Output")]
    pub png: bool,
    /// Run the model and the checkers of a run that was made elsewhere, without asking
    #[arg(long)]
    pub yes: bool,
    /// Print the verdict as JSON
    #[arg(long)]
    pub json: bool,
}
