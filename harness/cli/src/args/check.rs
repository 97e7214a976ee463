//! The arguments of `check`.

use std::path::PathBuf;

use clap::Args;

use super::{CheckLimitArgs, DisplayArgs, ImportArgs};

/// The arguments of `check`.
#[derive(Debug, Args)]
pub struct CheckArgs {
    /// History to check: a history file (optionally compressed with gzip or zstd), a Jepsen or Maelstrom test
    /// directory, or an etcd robustness test report
    pub file: PathBuf,
    /// Comma-separated list of checkers to run: names from `list checkers`, or programs such as ./checker.py
    /// [default: inferred from the operations, usually linearizable]
    #[arg(long = "checker", value_name = "NAMES", value_delimiter = ',')]
    pub checkers: Vec<String>,
    /// Model to check against: a name from `list models`, or a program such as ./model.py [default: inferred
    /// from the operation names]
    #[arg(long, value_name = "NAME")]
    pub model: Option<String>,
    /// Initial value of each object: a JSON value, `nil`, `empty`, `any`, or per-key values such as `x=0 y=0`
    /// [default: depends on the model]
    #[arg(long, value_name = "VALUE")]
    pub initial: Option<String>,
    /// Expected sum of all account balances in a bank history [default: the sum seen by the first read]
    #[arg(long, value_name = "SUM", allow_negative_numbers = true)]
    pub total: Option<i64>,
    /// Allow negative account balances in a bank history
    #[arg(long)]
    pub negative_balances: bool,
    /// Check only this key (may be repeated)
    #[arg(long = "key", value_name = "KEY")]
    pub keys: Vec<String>,
    /// Checking algorithm: `auto`, `wgl`, or a model-specific algorithm [default: auto]
    #[arg(long, value_name = "NAME")]
    pub algorithm: Option<String>,
    /// Transaction isolation level to check, such as serializable or snapshot-isolation [default:
    /// strict-serializable]
    #[arg(long = "level", value_name = "NAME")]
    pub level_name: Option<String>,
    #[command(flatten)]
    pub limits: CheckLimitArgs,
    #[command(flatten)]
    pub display: DisplayArgs,
    /// Write an HTML visualization of the violation, or a full report if the input is a Jepsen or Maelstrom
    /// test
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub html: Option<PathBuf>,
    /// Write a certificate for the verdict, which can be checked with `history verify`
    #[arg(long, value_name = "FILE", conflicts_with = "keys", help_heading = "Output")]
    pub certificate: Option<PathBuf>,
    /// Write a minimal failing history to this file (.jsonl or .edn)
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub minimal: Option<PathBuf>,
    #[command(flatten)]
    pub import: ImportArgs,
}
