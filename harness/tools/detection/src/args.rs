//! The command line.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser};
use ordalia::Error;
use ordalia_store::plan::{Engine, Seeds, TestPlan, span};

/// Measure how reliably and how quickly Ordalia's simulator finds bugs
#[derive(Debug, Parser)]
pub enum Command {
    /// Plant known bugs and count how many seeds the simulator needs to find them
    Bugs(BugsArgs),
    /// Check that each target's claims hold under its assumptions and fail when those assumptions are
    /// violated
    Claims(ClaimsArgs),
}

/// The arguments of `bugs`.
#[derive(Debug, Args)]
pub struct BugsArgs {
    /// System under test [default: all]
    pub target: Option<String>,
    /// Planted bug to search for (may be repeated) [default: all of the target's bugs]
    #[arg(long = "bug", value_name = "NAME")]
    pub bugs: Vec<String>,
    /// Range of seeds to try for each bug (B is exclusive). A bug is reported as missed if none of these
    /// seeds finds it
    #[arg(long, value_name = "A..B", default_value = "0..1000", value_parser = Seeds::parse_range)]
    pub seeds: Range<u64>,
    /// Number of times to search for each bug, using different seeds each time
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=1000))]
    pub rounds: u64,
    /// Number of extra seeds to run for each detected bug, to identify which randomized settings help expose
    /// it
    #[arg(long, value_name = "NUMBER", default_value_t = 64)]
    pub sample: u64,
    /// Shrink the first failing test for each bug and print its faults
    #[arg(long)]
    pub shrink: bool,
    /// Time limit for shrinking each failing test
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = span::parse)]
    pub shrink_time: Duration,
    /// Save the minimized tests in this directory, one file per bug
    #[arg(long, value_name = "DIR", requires = "shrink")]
    pub keep: Option<PathBuf>,
    /// Fix a setting for all tests, such as time-limit=8s (may be repeated)
    #[arg(long = "set", value_name = "KEY=VALUE")]
    settings: Vec<String>,
    /// Print the results as JSON
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub campaign: CampaignArgs,
}

impl BugsArgs {
    /// The settings that all tests share.
    pub fn plan(&self) -> Result<TestPlan, Error> {
        let mut plan = TestPlan { engine: Some(Engine::Sim), ..TestPlan::default() };
        for assignment in &self.settings {
            let Some((name, value)) = assignment.split_once('=') else {
                return Err(Error::usage(format!("--set: expected KEY=VALUE, found {assignment:?}")));
            };
            plan.set(name, value).map_err(Error::Usage)?;
        }
        Ok(plan)
    }
}

/// The arguments of `claims`.
#[derive(Debug, Args)]
pub struct ClaimsArgs {
    /// Only test the claims of these targets
    pub targets: Vec<String>,
    /// Range of seeds for the tests that respect the target's assumptions (B is exclusive)
    #[arg(long, value_name = "A..B", default_value = "0..100", value_parser = Seeds::parse_range)]
    pub seeds: Range<u64>,
    #[command(flatten)]
    pub campaign: CampaignArgs,
}

/// How the campaign of a measurement runs.
#[derive(Debug, Args)]
pub struct CampaignArgs {
    /// Number of tests to run in parallel [default: number of CPUs]
    #[arg(short, long, value_parser = clap::value_parser!(u16).range(1..=256))]
    jobs: Option<u16>,
    /// Start over instead of resuming an unfinished measurement
    #[arg(long)]
    pub fresh: bool,
    /// Directory where the results are stored
    #[arg(long, value_name = "DIR", default_value = "results")]
    pub results: PathBuf,
}

impl CampaignArgs {
    /// The number of tests to run in parallel.
    pub fn jobs(&self) -> usize {
        self.jobs.map_or_else(ordalia::sweep::processors, usize::from)
    }
}
