//! The arguments of `verify`.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use ordalia_store::plan::span;

use super::DisplayArgs;

/// The arguments of `verify`.
#[derive(Debug, Args)]
pub struct VerifyFixArgs {
    /// Directory of the invalid run. To change an option of its target, pass that option too
    #[arg(default_value = VerifyFixArgs::DEFAULT_RUN)]
    pub run: PathBuf,
    /// Target options that override the run's options.
    #[arg(skip)]
    pub options: BTreeMap<String, String>,
    /// Rerun the test for this long, unless it fails. More time rules out lower failure rates [default: 10m]
    #[arg(long, value_name = "TIME", value_parser = span::parse)]
    pub budget: Option<Duration>,
    /// Number of tests to run in parallel [default: 2 per CPU, or 1 if tests would share hosts or files]
    #[arg(short, long, value_parser = clap::value_parser!(u16).range(1..=256))]
    pub jobs: Option<u16>,
    /// Skip the confirmation prompt when executing programs from a run recorded elsewhere or running a test
    /// that could modify your data
    #[arg(long)]
    pub yes: bool,
    #[command(flatten, next_help_heading = "Output")]
    pub display: DisplayArgs,
}

impl VerifyFixArgs {
    /// The run that is verified if none is given.
    pub const DEFAULT_RUN: &str = "results/latest";
}
