//! The arguments of `shrink`.

use std::path::PathBuf;

use clap::Args;

use super::{DisplayArgs, LimitArgs};

/// The arguments of `shrink`.
#[derive(Debug, Args)]
pub struct ShrinkArgs {
    /// Directory of the invalid run to shrink
    #[arg(default_value = "results/latest")]
    pub run: PathBuf,
    #[command(flatten)]
    pub limits: LimitArgs,
    /// Skip the confirmation prompt when executing programs from a run recorded elsewhere or running a test
    /// that could modify your data
    #[arg(long)]
    pub yes: bool,
    /// Binary that the original run used for its nodes, if it was a different build
    #[arg(long, value_name = "FILE")]
    pub executable: Option<PathBuf>,
    #[command(flatten, next_help_heading = "Output")]
    pub display: DisplayArgs,
}
