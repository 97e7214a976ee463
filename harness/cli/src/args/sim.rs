//! The arguments of `sim`.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use ordalia_store::plan::{Mode, Seeds, TestPlan, span};

use super::{BatchArgs, OutputArgs, TargetArgs, TestArgs};

/// The arguments of `sim`.
#[derive(Debug, Args)]
pub struct SimArgs {
    #[command(flatten)]
    pub target: TargetArgs,
    #[command(flatten)]
    pub test: TestArgs,
    /// Run one test for each seed from A to B, B excluded. With --budget, A.. runs as many as fit [default: 0..100; with --budget, 0..]
    #[arg(
        long,
        value_name = "A..B",
        value_parser = Seeds::parse_open_range,
        conflicts_with_all = ["seed", "replay"],
        help_heading = "Seeds"
    )]
    pub seeds: Option<Range<u64>>,
    /// Run one seed, and store its trace and report
    #[arg(long, conflicts_with_all = ["replay", "budget", "junit", "shard", "on"], help_heading = "Seeds")]
    pub seed: Option<u64>,
    /// Repeat a stored simulated run exactly; give its directory or its sim.json
    #[arg(long, value_name = "RUN", conflicts_with_all = ["budget", "junit", "shard", "on"], help_heading = "Seeds")]
    pub replay: Option<PathBuf>,
    /// Count the sweep as unknown if its runs did not reach every coverage point of the nodes
    #[arg(long, conflicts_with_all = ["seed", "replay"], help_heading = "Seeds")]
    pub require_coverage: bool,
    /// Run each seed twice and compare all events
    #[arg(long, help_heading = "Seeds")]
    pub check_determinism: bool,
    #[command(flatten)]
    pub batch: BatchArgs,
    /// Shrink the test of --replay or --seed if it fails, as a sweep does
    #[arg(long, help_heading = "Failures")]
    pub shrink: bool,
    /// Time limit for shrinking the first failing test; 1ms disables shrinking
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = span::parse, help_heading = "Failures")]
    pub shrink_time: Duration,
    /// Run the shrunk test this many times with real processes
    #[arg(long, value_name = "TIMES", default_value_t = 0, conflicts_with_all = ["shard", "on"], help_heading = "Failures")]
    pub real: u32,
    #[command(flatten)]
    pub output: OutputArgs,
}

impl SimArgs {
    /// The plan of the tests.
    pub fn plan(&self) -> TestPlan {
        TestPlan { fail_fast: false, ..self.target.plan(&self.test, Mode::Sim) }
    }

    /// Whether the sweep stops at its first failing seed. The flag is not for a single test, whose history is checked at its end.
    pub fn fails_fast(&self) -> bool {
        self.test.plan(Mode::Sim).fail_fast
    }
}
