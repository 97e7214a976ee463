//! The arguments of `run`.

use std::path::PathBuf;

use clap::Args;
use ordalia::Error;
use ordalia::deterministic::ReplayStopPoint;
use ordalia_store::plan::TestPlan;

use super::{CommonArgs, ProcessArgs, SimArgs};

/// The arguments of `run`.
#[derive(Debug, Args)]
pub struct RunArgs {
    #[command(flatten)]
    pub common: CommonArgs,
    /// Replay a stored run with the same settings and faults. The target's options may be changed. With --seeds, only the
    /// operations vary from seed to seed
    #[arg(long, value_name = "RUN", conflicts_with = "seed", help_heading = "Test")]
    pub replay: Option<PathBuf>,
    /// Stop a deterministic replay at this point in the load phase, or when the violation occurs, and save
    /// core dumps and the nodes' files
    #[arg(
        long,
        value_name = "TIME|finding",
        requires = "replay",
        conflicts_with_all = ["seeds", "dry_run", "budget", "junit", "shard", "on"],
        help_heading = "Test"
    )]
    pub stop_at: Option<ReplayStopPoint>,
    #[command(flatten)]
    pub processes: ProcessArgs,
}

impl RunArgs {
    /// The plan of the test.
    pub fn plan(&self) -> TestPlan {
        self.processes.plan(&self.common)
    }

    /// The equivalent `sim` command, for `--engine sim`.
    pub fn into_sim(mut self) -> Result<SimArgs, Error> {
        self.processes.expect_unused()?;
        if self.stop_at.is_some() {
            return Err(Error::usage("--stop-at requires --engine deterministic"));
        }
        // Unlike `sim`, `run` defaults to a single test.
        if self.replay.is_none() && self.common.seeds.is_none() {
            self.common.seed.get_or_insert_with(random_seed);
        }
        Ok(SimArgs { replay: self.replay, ..SimArgs::stopping_early(self.common) })
    }
}

/// A random seed that is short enough to type.
pub fn random_seed() -> u64 {
    u64::from(rand::random::<u32>())
}
