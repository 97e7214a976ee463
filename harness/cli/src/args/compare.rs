//! The arguments of `compare`.

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use ordalia::Error;
use ordalia::comparison::{SimEnvironment, VariedSetting};
use ordalia_store::metrics::comparison::MIN_PAIRS;
use ordalia_store::plan::{Seeds, TestPlan, span};

use super::{BatchArgs, OutputArgs, TestArgs};

/// The arguments of `compare`.
#[derive(Debug, Args)]
pub struct CompareArgs {
    /// Targets to compare, each quoted together with its options. The first target is the baseline
    #[arg(required_unless_present = "runs", conflicts_with = "runs")]
    pub sides: Vec<String>,
    /// Compare these stored runs instead of running new tests
    #[arg(long, value_name = "RUN", num_args = 1.., conflicts_with_all = ["shard", "on"], help_heading = "Comparison")]
    pub runs: Vec<PathBuf>,
    /// Range of seeds to run (B is exclusive). For a given seed, every target sees the same faults and
    /// operations [default: 0..10, or 0..6 with --by; 0..20 in the simulator; with --budget and without --by, seeds are added
    /// until the headline metrics are conclusive]
    #[arg(
        long,
        value_name = "A..B",
        value_parser = Seeds::parse_range,
        help_heading = "Comparison"
    )]
    pub seeds: Option<Range<u64>>,
    /// Vary a setting or a target option and plot each metric against it, as in nodes=3,5 or faults=none,kill+partition (may be
    /// given twice)
    #[arg(long, value_name = "NAME=A,B,…", conflicts_with_all = ["runs", "warm_up", "shard", "on"], help_heading = "Comparison")]
    pub by: Vec<VariedSetting>,
    /// Also plot one metric against another (requires --by)
    #[arg(long, value_name = "METRIC,METRIC", requires = "by", value_parser = two_names, help_heading = "Comparison")]
    pub trade_off: Option<[String; 2]>,
    /// Simulated network topology: `rack`, `zones`, `regions`, or `random` to vary it per seed [default:
    /// rack]
    #[arg(long, value_name = "NAME", help_heading = "Comparison")]
    pub environment: Option<SimEnvironment>,
    /// Warm up each target for this long without faults. Warm-up runs are excluded from the results
    #[arg(
        long,
        value_name = "TIME",
        value_parser = span::parse,
        conflicts_with = "runs",
        help_heading = "Comparison"
    )]
    pub warm_up: Option<Duration>,
    /// Allow tests that could modify your data
    #[arg(long, help_heading = "Comparison")]
    pub yes: bool,
    #[command(flatten)]
    pub batch: BatchArgs,
    #[command(flatten)]
    pub test: TestArgs,
    #[command(flatten)]
    pub output: OutputArgs,
}

fn two_names(text: &str) -> Result<[String; 2], String> {
    let names: Vec<String> = text.split(',').map(str::to_owned).collect();
    names.try_into().map_err(|_| "expected two metric names, such as p50_us,ok_per_s".to_owned())
}

impl CompareArgs {
    /// Returns whether seeds are added until the headline metrics are decided.
    pub fn is_sequential(&self) -> bool {
        self.seeds.is_none() && self.by.is_empty() && self.batch.limits.budget.is_some()
    }

    fn default_seeds(&self) -> u64 {
        match self.test.plan().is_simulated() {
            _ if self.is_sequential() => MIN_PAIRS as u64,
            true => 20,
            false if self.by.is_empty() => 10,
            // Fewer runs cannot give a median a 95 % confidence interval.
            false => 6,
        }
    }

    /// Rejects the flags that the chosen engine does not support, and too many seeds.
    pub fn check_engine(&self) -> Result<(), Error> {
        let is_simulated = self.test.plan().is_simulated();
        if self.environment.is_some() && !is_simulated {
            return Err(Error::usage("--environment requires --engine sim"));
        }
        super::common::check_seed_count(self.seeds.as_ref())?;
        if self.warm_up.is_some() && is_simulated {
            return Err(Error::usage("--warm-up applies only to real processes, not to the simulator"));
        }
        Ok(())
    }

    /// Returns the settings that the command line specifies for all sides.
    pub fn plan(&self) -> TestPlan {
        let seeds = self.seeds.clone().unwrap_or(0..self.default_seeds());
        let plan = TestPlan { seeds: seeds.into(), ..self.test.plan() };
        if !plan.is_simulated() {
            return plan;
        }
        // A simulated comparison is as long as a real test.
        TestPlan { time_limit: Some(plan.time_limit()), ..plan }
    }
}
