//! The command line.

mod batch;
mod browser;
mod campaign;
mod check;
mod cluster;
mod common;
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
mod verify;

use std::collections::BTreeMap;
use std::path::Path;

pub use batch::{BatchArgs, LimitArgs, SchedulerKind};
pub use browser::{OpenArgs, ServeArgs};
pub use campaign::{CampaignArgs, SeedChoice};
pub use check::CheckArgs;
use clap::{Parser, Subcommand};
pub use cluster::{Action, ClusterArgs, ClusterCommand, KeyArgs, UpArgs};
pub use common::{CommonArgs, ProcessArgs, check_seed_count};
pub use compare::CompareArgs;
pub use files::{ConvertArgs, HistoryCommand, HistoryOutputFormat, ReportArgs, VerifyArgs};
pub use gate::{GateArgs, GateOutputArgs};
pub use hosts::HostArgs;
pub use import::ImportArgs;
pub use list::{ClaimsArgs, ListArgs, ListCategory};
pub use manual::{FileKind, ManualCommand};
pub use merge::MergeArgs;
pub use node::NodeArgs;
pub use parse::{parse, parse_without_targets, parser};
pub use results::{
    DiffArgs, GcArgs, ListResultsArgs, ResultsArgs, ResultsCommand, RmArgs, ShowArgs, VerdictFilter,
};
pub use run::{RunArgs, random_seed};
pub use search::SearchArgs;
pub use settings::{CheckLimitArgs, LoadArgs, TestArgs};
pub use shrink::ShrinkArgs;
pub use sim::SimArgs;
pub use target::TargetCommand;
pub use test::{DisplayArgs, OutputArgs, TargetArgs};
pub use verify::VerifyFixArgs;

/// Test distributed systems under fault injection, using real processes or a deterministic simulator.
#[derive(Debug, Parser)]
#[command(version, subcommand_required = true, arg_required_else_help = true)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

/// The commands, in the order of the help.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run a test against real processes
    Run(RunArgs),
    /// Run short, randomized tests against real processes until one finds a violation
    Search(SearchArgs),
    /// Run many tests in the deterministic simulator, one per seed
    Sim(SimArgs),
    /// Reduce a failing run to a minimal test, and identify the faults that trigger it
    Shrink(ShrinkArgs),
    /// Rerun a failing test, and similar ones, to tell whether a fix works
    Verify(VerifyFixArgs),
    /// Run a matrix of tests defined in a campaign file
    Campaign(CampaignArgs),
    /// Run a campaign in CI and fail if it regresses from a baseline
    Gate(GateArgs),
    /// Compare targets, or configurations of one target, under identical faults
    Compare(CompareArgs),
    /// Create or check a target file, which describes how to test your system
    #[command(subcommand)]
    Target(TargetCommand),
    /// Show which faults this machine supports and which systems are installed
    Doctor,
    /// Start a cluster, then read, write and inject faults interactively
    Cluster(ClusterArgs),
    /// Check a recorded history for linearizability or other properties
    Check(CheckArgs),
    /// Convert a recorded history, or verify a verdict's certificate
    #[command(subcommand)]
    History(HistoryCommand),
    /// List, open, compare, merge and remove stored results
    Results(ResultsArgs),
    /// Explain an anomaly, isolation level, checker, fault, target or setting
    Explain {
        /// Term to explain, such as G-single
        #[arg(allow_hyphen_values = true)]
        name: String,
    },
    /// List targets, workloads, faults, bugs, models, checkers or claims
    List(ListArgs),
    /// Generate man pages, the command reference or shell completions
    #[command(subcommand)]
    Manual(ManualCommand),
    /// Run a single node of a target (used internally by `run`)
    #[command(hide = true)]
    Node(NodeArgs),
    /// Run a node on behalf of a remote controller (used internally by `run --hosts`)
    #[command(hide = true)]
    Agent {
        /// Empty directory for the node's files
        directory: std::path::PathBuf,
    },
    /// Filter a node's packets on a host or in a container (used internally by `run`)
    #[command(hide = true)]
    Filter,
    /// Start the deterministic engine (used internally by `run --engine deterministic`)
    #[command(hide = true, name = ordalia::deterministic::ENGINE_COMMAND)]
    Engine,
    /// Run a test in the deterministic engine or on a compressed clock (used internally by `run`)
    #[command(hide = true, name = ordalia::guest::GUEST_COMMAND)]
    Guest,
}

impl Command {
    /// Returns the value of `--results` if the command stores runs there, in which case it cannot be a
    /// bucket.
    pub fn results_directory(&self) -> Option<&Path> {
        match self {
            Command::Run(RunArgs { common: CommonArgs { output, batch, .. }, .. })
            | Command::Search(SearchArgs { common: CommonArgs { output, batch, .. }, .. })
            | Command::Sim(SimArgs { common: CommonArgs { output, batch, .. }, .. })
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
            Command::Run(RunArgs { common, .. })
            | Command::Search(SearchArgs { common, .. })
            | Command::Sim(SimArgs { common, .. }) => Some(&mut common.target.options),
            Command::Target(TargetCommand::Check { target, .. })
            | Command::Cluster(ClusterArgs { command: ClusterCommand::Up(UpArgs { target, .. }), .. })
            | Command::Node(NodeArgs { target, .. }) => Some(&mut target.options),
            Command::Verify(VerifyFixArgs { options, .. }) => Some(options),
            _ => None,
        }
    }
}
