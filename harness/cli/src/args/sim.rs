//! The arguments of `sim`.

use std::path::PathBuf;

use clap::Args;
use ordalia_store::plan::{Engine, TestPlan};

use super::CommonArgs;

/// The arguments of `sim`.
#[derive(Debug, Args)]
pub struct SimArgs {
    #[command(flatten)]
    pub common: CommonArgs,
    /// Replay a simulated run exactly, given its run directory or sim.json file
    #[arg(long, value_name = "RUN", conflicts_with_all = ["seed", "seeds"], help_heading = "Test")]
    pub replay: Option<PathBuf>,
    /// Report an unknown verdict unless the sweep reaches every coverage point in the node code
    #[arg(long, conflicts_with_all = ["seed", "replay"], help_heading = "Batch")]
    pub require_coverage: bool,
    /// Run each seed twice and verify that both runs produce identical events
    #[arg(long, help_heading = "Test")]
    pub check_determinism: bool,
    /// Number of times to rerun the minimized test against real processes
    #[arg(long, value_name = "TIMES", default_value_t = 0, conflicts_with_all = ["shard", "on"], help_heading = "Failures")]
    pub real: u32,
    /// Whether the sweep stops at its first failing seed even without `--fail-fast`.
    #[arg(skip)]
    pub stops_early: bool,
}

impl SimArgs {
    /// The arguments of a sweep that stops at its first failing seed by default, as `run` and `search` do.
    pub(super) fn stopping_early(common: CommonArgs) -> Self {
        let stops_early = !common.no_fail_fast;
        Self { common, replay: None, require_coverage: false, check_determinism: false, real: 0, stops_early }
    }

    /// The plan of the tests.
    pub fn plan(&self) -> TestPlan {
        TestPlan { engine: Some(Engine::Sim), fail_fast: false, ..self.common.plan() }
    }

    /// Whether the sweep stops at its first failing seed. This does not apply within a test, whose history is checked at its end.
    pub fn fails_fast(&self) -> bool {
        self.stops_early || self.common.plan().fail_fast
    }
}

/// Corrects the defaults in the help of the flags that `sim` shares with `run`.
pub(super) fn with_sweep_defaults(command: clap::Command) -> clap::Command {
    let seeds = "Run one test per seed from A up to but not including B. An open-ended range (A..) requires --budget \
         [default: 0..100, or 0.. with --budget]";
    command
        .mut_arg("seeds", |flag| flag.help(seeds))
        .mut_arg("seed", |flag| flag.help("Run a single seed and store its trace and report"))
        .mut_arg("engine", |flag| flag.hide(true))
        // A sweep honours this flag, although a single simulated test cannot.
        .mut_arg("fail-fast", |flag| flag.hide(false))
}
