//! The arguments of `shrink`.

use std::path::PathBuf;

use clap::Args;

use super::{DisplayArgs, LimitArgs};

/// The arguments of `shrink`.
#[derive(Debug, Args)]
pub struct ShrinkArgs {
    /// Directory of an invalid run
    #[arg(default_value = "results/latest")]
    pub run: PathBuf,
    #[command(flatten)]
    pub limits: LimitArgs,
    /// Do not ask before running the programs of a run that was not made here, or before a test that can change your own data
    #[arg(long)]
    pub yes: bool,
    /// The other build whose nodes the run has tested
    #[arg(long, value_name = "FILE")]
    pub executable: Option<PathBuf>,
    #[command(flatten, next_help_heading = "Output")]
    pub display: DisplayArgs,
}
