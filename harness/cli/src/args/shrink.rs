//! The arguments of `shrink`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use ordalia_store::plan::span;

use super::DisplayArgs;

/// The arguments of `shrink`.
#[derive(Debug, Args)]
pub struct ShrinkArgs {
    /// Directory of an invalid run
    #[arg(default_value = "results/latest")]
    pub run: PathBuf,
    #[command(flatten)]
    pub many: ManyTestsArgs,
    /// The other build whose nodes the run has tested
    #[arg(long, value_name = "FILE")]
    pub executable: Option<PathBuf>,
    #[command(flatten, next_help_heading = "Output")]
    pub display: DisplayArgs,
}

/// The limits of a command that runs many real tests.
#[derive(Debug, Args)]
pub struct ManyTestsArgs {
    /// Begin no more tests after this time
    #[arg(long = "for", value_name = "TIME", default_value = "10m", value_parser = span::parse)]
    pub time: Duration,
    /// Number of tests that run in parallel [default: 2 for each processor; 1 if they would share hosts or files]
    #[arg(short, long, value_parser = clap::value_parser!(u16).range(1..=256))]
    jobs: Option<u16>,
    /// Begin anew, and do not use the tests of an earlier call
    #[arg(long)]
    pub fresh: bool,
    /// Do not ask before running the programs of a run that was not made here, or before a test that can change your own data
    #[arg(long)]
    pub yes: bool,
}

impl ManyTestsArgs {
    /// The given number of parallel tests.
    pub fn jobs(&self) -> Option<usize> {
        self.jobs.map(usize::from)
    }
}
