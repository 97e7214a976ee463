//! The arguments of `search`.

use std::path::PathBuf;

use clap::Args;
use ordalia_store::plan::{Mode, Seeds, Setting, TestPlan};

use super::{BatchArgs, HostArgs, OutputArgs, TargetArgs, TestArgs};

/// The arguments of `search`.
#[derive(Debug, Args)]
pub struct SearchArgs {
    #[command(flatten)]
    pub batch: BatchArgs,
    /// Do not ask before a test that can change your own data
    #[arg(long, help_heading = "Search")]
    pub yes: bool,
    /// Seed of the first test; the others have later ones [default: random]
    #[arg(long, help_heading = "Search")]
    pub seed: Option<u64>,
    #[command(flatten, next_help_heading = None::<&str>)]
    pub target: TargetArgs,
    #[command(flatten)]
    pub test: TestArgs,
    /// Test the nodes of another build of this program
    #[arg(long, value_name = "FILE", help_heading = "Test")]
    pub executable: Option<PathBuf>,
    #[command(flatten)]
    pub hosts: HostArgs,
    #[command(flatten)]
    pub output: OutputArgs,
}

impl SearchArgs {
    /// The settings that all tests share.
    pub fn plan(&self) -> TestPlan {
        TestPlan {
            executable: self.executable.clone(),
            hosts: self.hosts.all(),
            seeds: self.seed.map(Seeds::from).unwrap_or_default(),
            ..self.target.plan(&self.test, Mode::Real)
        }
    }
}

/// Corrects the defaults in the help of the flags that `search` shares with `run`.
pub(super) fn with_drawn_defaults(command: clap::Command) -> clap::Command {
    const DRAWN: [&str; 6] = ["concurrency", "rate", "keys", "client-timeout", "faults", "fault-interval"];
    command.mut_args(|flag| {
        let Some(setting) = Setting::find(flag.get_id().as_str()) else { return flag };
        let default = match setting.spec.name {
            // A search always draws.
            "randomize" => return flag.hide(true),
            "time-limit" => "8s for each test, or what a slow system needs",
            "workload" => "the target file's; sampled for a built-in target",
            "nodes" => "as in the target file; sampled if it names none",
            "burst-period" => "sampled for each test",
            name if DRAWN.contains(&name) => "the target file's, or sampled for each test",
            _ => return flag,
        };
        flag.help(super::settings::help(setting, Some(default)))
    })
}
