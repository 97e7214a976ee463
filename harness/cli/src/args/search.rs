//! The arguments of `search`.

use std::path::PathBuf;

use clap::Args;
use ordalia::Error;
use ordalia_store::plan::{Setting, TestPlan};

use super::{CommonArgs, LimitArgs, ProcessArgs, SimArgs, random_seed};

/// The arguments of `search`.
#[derive(Debug, Args)]
pub struct SearchArgs {
    #[command(flatten)]
    pub common: CommonArgs,
    /// Ignore the violations that this baseline accepts. It may be the baseline of a gate
    #[arg(long, value_name = "FILE", conflicts_with = "on", help_heading = "Failures")]
    pub baseline: Option<PathBuf>,
    /// Add the violations that this search finds to the baseline, recording the given reason
    #[arg(
        long,
        value_name = "REASON",
        requires = "baseline",
        conflicts_with = "shard",
        help_heading = "Failures"
    )]
    pub accept: Option<String>,
    #[command(flatten)]
    pub processes: ProcessArgs,
}

impl SearchArgs {
    /// The settings that all tests share, with the first seed if it was given.
    pub fn plan(&self) -> TestPlan {
        let plan = self.processes.plan(&self.common);
        match &self.common.seeds {
            Some(seeds) => plan.with_seed(seeds.start),
            None => plan,
        }
    }

    /// The equivalent `sim` command, for `--engine sim`.
    pub fn into_sim(mut self) -> Result<SimArgs, Error> {
        self.processes.expect_unused()?;
        if self.baseline.is_some() {
            return Err(Error::usage(
                "--baseline applies only to real processes; use `gate` for the simulator",
            ));
        }
        if self.common.seeds.as_ref().is_none_or(|seeds| seeds.end == u64::MAX) {
            self.common.batch.limits.budget.get_or_insert(LimitArgs::DEFAULT_REAL_BUDGET);
            self.common.seed.get_or_insert_with(random_seed);
        }
        Ok(SimArgs::stopping_early(self.common))
    }
}

/// Corrects the defaults in the help of the flags that `search` shares with `run`.
pub(super) fn with_randomized_defaults(command: clap::Command) -> clap::Command {
    const RANDOMIZED: [&str; 6] =
        ["concurrency", "rate", "keys", "client-timeout", "faults", "fault-interval"];
    let no_fail_fast =
        "Continue after a violation until the budget is used up, and group the distinct findings";
    let command = command.mut_arg("no_fail_fast", |flag| flag.help(no_fail_fast).conflicts_with("on"));
    let budget =
        "Start no further test or episode after this much time, counted across --resume [default: 10m]";
    let command = command.mut_arg("budget", |flag| flag.help(budget));
    command.mut_args(|flag| {
        let Some(setting) = Setting::find(flag.get_id().as_str()) else { return flag };
        let default = match setting.spec.name {
            // A search is always randomized.
            "randomize" => return flag.hide(true),
            "time-limit" => "8s per test, or longer for slow systems",
            "workload" => "each workload that the target's operations and guarantees cover",
            "nodes" => "from the target file if set, otherwise randomized",
            name if RANDOMIZED.contains(&name) => "from the target file, or randomized per test",
            _ => return flag,
        };
        flag.help(super::settings::help(setting, Some(default)))
    })
}
