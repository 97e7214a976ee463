//! The command line.

mod batch;
mod bench;
mod browser;
mod campaign;
mod check;
mod cluster;
mod compare;
mod examples;
mod files;
mod gate;
mod groups;
mod hosts;
mod import;
mod list;
mod maelstrom;
mod manual;
mod merge;
mod node;
mod parse;
mod results;
mod run;
mod search;
mod settings;
mod short_help;
mod shrink;
mod sim;
mod target;
mod test;

use std::collections::BTreeMap;
use std::path::Path;

pub use batch::{BatchArgs, LimitArgs, On};
pub use bench::{BenchBugsArgs, BenchClaimsArgs, BenchCommand, BenchSimArgs};
pub use browser::{OpenArgs, ServeArgs};
pub use campaign::CampaignArgs;
pub use check::CheckArgs;
use clap::{Parser, Subcommand};
pub use cluster::{Action, At, ClusterArgs, ClusterCommand, UpArgs};
pub use compare::CompareArgs;
pub use files::{ConvertArgs, HistoryCommand, ReportArgs, VerifyArgs, Written};
pub use gate::{GateArgs, GateOutputArgs};
pub use hosts::HostArgs;
pub use import::ImportArgs;
pub use list::{ClaimsArgs, ListArgs, Listing};
pub use manual::{FileKind, ManualCommand};
pub use merge::MergeArgs;
pub use node::NodeArgs;
pub use parse::{parse, parse_without_targets, parser};
pub use results::{
    DiffArgs, GcArgs, ListResultsArgs, ResultsArgs, ResultsCommand, RmArgs, ShowArgs, VerdictFilter,
};
pub use run::RunArgs;
pub use search::SearchArgs;
pub use settings::{CheckLimitArgs, LoadArgs, TestArgs};
pub use shrink::ShrinkArgs;
pub use sim::SimArgs;
pub use target::TargetCommand;
pub use test::{DisplayArgs, OutputArgs, TargetArgs};

/// Test distributed systems under faults, with real processes or in a deterministic simulator.
#[derive(Debug, Parser)]
#[command(version, subcommand_required = true, arg_required_else_help = true)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

/// The commands, in the order of the help.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run one test with real processes
    Run(RunArgs),
    /// Run short tests with real processes until one finds a violation
    Search(SearchArgs),
    /// Run many tests in the deterministic simulator, one per seed
    Sim(SimArgs),
    /// Find the smallest test, and the faults, that a finding needs
    Shrink(ShrinkArgs),
    /// Run a matrix of tests from a file
    Campaign(CampaignArgs),
    /// Run a campaign and fail if it is worse than a baseline, for CI
    Gate(GateArgs),
    /// Compare targets, or options of one target, under the same faults
    Compare(CompareArgs),
    /// Measure how well and how fast the tests find bugs
    #[command(subcommand)]
    Bench(BenchCommand),
    /// Write a file that describes your system, and try it step by step
    #[command(subcommand)]
    Target(TargetCommand),
    /// Show which faults and which installed systems this machine has
    Doctor,
    /// Start a cluster, and read, write and inject faults by hand
    Cluster(ClusterArgs),
    /// Check a recorded history, for example for linearizability
    Check(CheckArgs),
    /// Convert a recorded history, or verify the certificate of a verdict
    #[command(subcommand)]
    History(HistoryCommand),
    /// List, open, compare, merge and remove stored results
    Results(ResultsArgs),
    /// Describe an anomaly, a level, a checker, a fault, a target or a setting
    Explain {
        /// The name, such as G-single
        #[arg(allow_hyphen_values = true)]
        name: String,
    },
    /// List targets, workloads, faults, bugs, models, checkers or claims
    List(ListArgs),
    /// Write man pages, the reference, or completions for a shell
    #[command(subcommand)]
    Manual(ManualCommand),
    /// Run one node of a target; `run` starts nodes with it
    #[command(hide = true)]
    Node(NodeArgs),
    /// Run a node for a controller on another machine; `run --hosts` starts it
    #[command(hide = true)]
    Agent {
        /// An empty directory for the files of the node
        directory: std::path::PathBuf,
    },
    /// Filter the packets of a node on a host or in a container; `run` starts it
    #[command(hide = true)]
    Filter,
    /// Be the deterministic engine; `run --deterministic` starts it
    #[command(hide = true, name = ordalia::deterministic::ENGINE_COMMAND)]
    Engine,
    /// Run a test inside of the deterministic engine, which starts it
    #[command(hide = true, name = ordalia::deterministic::GUEST_COMMAND)]
    Guest,
}

impl Command {
    /// The value of `--results`, if the command stores runs there, so that it cannot be a bucket.
    pub fn results_directory(&self) -> Option<&Path> {
        match self {
            Command::Run(RunArgs { output, .. }) => Some(&output.results),
            Command::Search(SearchArgs { output, batch, .. })
            | Command::Sim(SimArgs { output, batch, .. })
            | Command::Compare(CompareArgs { output, batch, .. })
            | Command::Campaign(CampaignArgs { output, batch, .. })
                if batch.is_local() =>
            {
                Some(&output.results)
            }
            Command::Gate(GateArgs { results, batch, .. }) if batch.is_local() => Some(results),
            Command::Results(ResultsArgs { results, .. }) => Some(results),
            _ => None,
        }
    }

    /// Where the target's own options are stored, if the command takes them.
    fn target_options(&mut self) -> Option<&mut BTreeMap<String, String>> {
        match self {
            Command::Run(RunArgs { target, .. })
            | Command::Target(TargetCommand::Check { target, .. })
            | Command::Search(SearchArgs { target, .. })
            | Command::Cluster(ClusterArgs { command: ClusterCommand::Up(UpArgs { target, .. }), .. })
            | Command::Sim(SimArgs { target, .. })
            | Command::Bench(BenchCommand::Sim(BenchSimArgs { target, .. }))
            | Command::Node(NodeArgs { target, .. }) => Some(&mut target.options),
            _ => None,
        }
    }
}
