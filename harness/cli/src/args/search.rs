//! The arguments of `search`.

use std::path::PathBuf;

use clap::Args;
use ordalia_store::plan::{Seeds, Setting, TestPlan};

use super::{BatchArgs, HostArgs, OutputArgs, TargetArgs, TestArgs};

/// The arguments of `search`.
#[derive(Debug, Args)]
pub struct SearchArgs {
    #[command(flatten)]
    pub batch: BatchArgs,
    /// Skip the confirmation prompt for tests that could modify your data
    #[arg(long, help_heading = "Search")]
    pub yes: bool,
    /// Seed for the first test; subsequent tests use higher seeds [default: random]
    #[arg(long, help_heading = "Search")]
    pub seed: Option<u64>,
    /// Continue after a violation until the budget is used up, and group the distinct findings
    #[arg(long, conflicts_with = "on", help_heading = "Search")]
    pub keep_going: bool,
    /// Ignore the violations that this baseline accepts. It may be the baseline of a gate
    #[arg(long, value_name = "FILE", conflicts_with = "on", help_heading = "Search")]
    pub baseline: Option<PathBuf>,
    /// Add the violations that this search finds to the baseline, recording the given reason
    #[arg(
        long,
        value_name = "REASON",
        requires = "baseline",
        conflicts_with = "shard",
        help_heading = "Search"
    )]
    pub accept: Option<String>,
    #[command(flatten, next_help_heading = None::<&str>)]
    pub target: TargetArgs,
    #[command(flatten)]
    pub test: TestArgs,
    /// Run the nodes from a different build of this binary
    #[arg(long, value_name = "FILE", help_heading = "Test")]
    pub executable: Option<PathBuf>,
    #[command(flatten)]
    pub hosts: HostArgs,
    #[command(flatten)]
    pub output: OutputArgs,
    /// Also print the controller's log, which each run stores as controller.log
    #[arg(short, long, help_heading = "Output")]
    pub verbose: bool,
}

impl SearchArgs {
    /// The settings that all tests share.
    pub fn plan(&self) -> TestPlan {
        TestPlan {
            executable: self.executable.clone(),
            hosts: self.hosts.all(),
            seeds: self.seed.map(Seeds::from).unwrap_or_default(),
            ..self.target.plan(&self.test)
        }
    }
}

/// Corrects the defaults in the help of the flags that `search` shares with `run`.
pub(super) fn with_drawn_defaults(command: clap::Command) -> clap::Command {
    const DRAWN: [&str; 6] = ["concurrency", "rate", "keys", "client-timeout", "faults", "fault-interval"];
    command.mut_args(|flag| {
        let Some(setting) = Setting::find(flag.get_id().as_str()) else { return flag };
        let default = match setting.spec.name {
            // A search is always randomized.
            "randomize" => return flag.hide(true),
            "time-limit" => "8s per test, or longer for slow systems",
            "workload" => "each workload that the target's operations and guarantees cover",
            "nodes" => "from the target file if set, otherwise randomized",
            "burst-period" => "randomized per test",
            name if DRAWN.contains(&name) => "from the target file, or randomized per test",
            _ => return flag,
        };
        flag.help(super::settings::help(setting, Some(default)))
    })
}
