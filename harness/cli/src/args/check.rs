//! The arguments of `check`.

use std::path::PathBuf;

use clap::Args;

use super::{CheckLimitArgs, DisplayArgs, ImportArgs};

/// The arguments of `check`.
#[derive(Debug, Args)]
pub struct CheckArgs {
    /// History file, plain or compressed with gzip or zstd, the directory of a test of Jepsen or Maelstrom, or a report of etcd's robustness tests
    pub file: PathBuf,
    /// Properties to check, comma-separated: of `list checkers`, or programs such as ./checker.py [default: by the operations, mostly linearizable]
    #[arg(long = "checker", value_name = "NAMES", value_delimiter = ',')]
    pub checkers: Vec<String>,
    /// Model of the objects: one of `list models`, or a program such as ./model.py [default: guessed from the names of the operations]
    #[arg(long, value_name = "NAME")]
    pub model: Option<String>,
    /// Initial value of each object: JSON, nil, empty, any, or x=0 y=0 [default: depends on the model]
    #[arg(long, value_name = "VALUE")]
    pub initial: Option<String>,
    /// Sum that the balances of a bank must have [default: that of the first read]
    #[arg(long, value_name = "SUM", allow_negative_numbers = true)]
    pub total: Option<i64>,
    /// Allow balances below zero in a bank
    #[arg(long)]
    pub negative_balances: bool,
    /// Check only this key; can be repeated
    #[arg(long = "key", value_name = "KEY")]
    pub keys: Vec<String>,
    /// Algorithm: auto, wgl, or another one that the model has [default: auto]
    #[arg(long, value_name = "NAME")]
    pub algorithm: Option<String>,
    /// Isolation level of transactions, such as serializable or snapshot-isolation [default: strict-serializable]
    #[arg(long = "level", value_name = "NAME")]
    pub level_name: Option<String>,
    #[command(flatten)]
    pub limits: CheckLimitArgs,
    #[command(flatten)]
    pub display: DisplayArgs,
    /// Write an HTML page that shows the violation; for a test of Jepsen or Maelstrom, the whole report
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub html: Option<PathBuf>,
    /// Write a certificate of the verdict; `history verify` verifies it
    #[arg(long, value_name = "FILE", conflicts_with = "keys", help_heading = "Output")]
    pub certificate: Option<PathBuf>,
    /// Write a minimal history that still fails (.jsonl or .edn)
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub minimal: Option<PathBuf>,
    #[command(flatten)]
    pub import: ImportArgs,
}
