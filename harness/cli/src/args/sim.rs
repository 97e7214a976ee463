//! The arguments of `sim`.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use ordalia_store::plan::{Engine, Seeds, TestPlan, span};

use super::{BatchArgs, OutputArgs, TargetArgs, TestArgs};

/// The arguments of `sim`.
#[derive(Debug, Args)]
pub struct SimArgs {
    #[command(flatten)]
    pub target: TargetArgs,
    #[command(flatten)]
    pub test: TestArgs,
    /// Run one test per seed from A up to but not including B. With --budget, an open-ended range (A..) runs
    /// as many seeds as time allows [default: 0..100, or 0.. with --budget]
    #[arg(
        long,
        value_name = "A..B",
        value_parser = Seeds::parse_open_range,
        conflicts_with_all = ["seed", "replay"],
        help_heading = "Seeds"
    )]
    pub seeds: Option<Range<u64>>,
    /// Run a single seed and store its trace and report
    #[arg(long, conflicts_with_all = ["replay", "budget", "junit", "shard", "on"], help_heading = "Seeds")]
    pub seed: Option<u64>,
    /// Replay a simulated run exactly, given its run directory or sim.json file
    #[arg(long, value_name = "RUN", conflicts_with_all = ["budget", "junit", "shard", "on"], help_heading = "Seeds")]
    pub replay: Option<PathBuf>,
    /// Report an unknown verdict unless the sweep reaches every coverage point in the node code
    #[arg(long, conflicts_with_all = ["seed", "replay"], help_heading = "Seeds")]
    pub require_coverage: bool,
    /// Run each seed twice and verify that both runs produce identical events
    #[arg(long, help_heading = "Seeds")]
    pub check_determinism: bool,
    #[command(flatten)]
    pub batch: BatchArgs,
    /// Shrink the test selected by --replay or --seed if it fails (multi-seed sweeps do this automatically)
    #[arg(long, help_heading = "Failures")]
    pub shrink: bool,
    /// Time limit for shrinking the first failing test (use 1ms to disable shrinking)
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = span::parse, help_heading = "Failures")]
    pub shrink_time: Duration,
    /// Number of times to rerun the minimized test against real processes
    #[arg(long, value_name = "TIMES", default_value_t = 0, conflicts_with_all = ["shard", "on"], help_heading = "Failures")]
    pub real: u32,
    #[command(flatten)]
    pub output: OutputArgs,
}

impl SimArgs {
    /// The plan of the tests.
    pub fn plan(&self) -> TestPlan {
        TestPlan { engine: Some(Engine::Sim), fail_fast: false, ..self.target.plan(&self.test) }
    }

    /// Whether the sweep stops at its first failing seed. The flag is not for a single test, whose history is checked at its end.
    pub fn fails_fast(&self) -> bool {
        self.test.plan().fail_fast
    }
}
