//! The command line.

mod bench;
mod campaign;
mod check;
mod compare;
mod examples;
mod files;
mod gate;
mod hosts;
mod import;
mod interactive;
mod list;
mod looking;
mod maelstrom;
mod merge;
mod mutants;
mod node;
mod parse;
mod results;
mod run;
mod search;
mod settings;
mod shrink;
mod sim;
mod target;
mod test;

use std::collections::BTreeMap;
use std::path::Path;

pub use bench::BenchArgs;
pub use campaign::{CampaignArgs, On};
pub use check::CheckArgs;
use clap::{Parser, Subcommand};
pub use compare::CompareArgs;
pub use files::{ConvertArgs, ReportArgs, VerifyArgs, Written};
pub use gate::{GateArgs, GateOutputArgs};
pub use hosts::HostArgs;
pub use import::ImportArgs;
pub use interactive::{Action, At, CtlArgs, UpArgs};
pub use list::{ClaimsArgs, ListArgs, Listing};
pub use looking::{OpenArgs, ServeArgs};
pub use merge::MergeArgs;
pub use mutants::MutantsArgs;
pub use node::NodeArgs;
pub use parse::{parse, parse_without_targets, parser};
pub use results::{
    DiffArgs, GcArgs, ListResultsArgs, ResultsArgs, ResultsCommand, RmArgs, ShowArgs, VerdictFilter,
};
pub use run::RunArgs;
pub use search::SearchArgs;
pub use settings::{BudgetArgs, TestArgs};
pub use shrink::{ManyTestsArgs, ShrinkArgs};
pub use sim::SimArgs;
pub use target::{NewCommand, TargetCommand};
pub use test::{DisplayArgs, JobsArgs, OutputArgs, TargetArgs};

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
    /// Run many short tests with real processes, until one finds a violation
    Search(SearchArgs),
    /// Run many tests in the deterministic simulator, one per seed
    Sim(SimArgs),
    /// Find the smallest test with the finding of a run, and show which faults it needs
    Shrink(ShrinkArgs),
    /// Check a recorded history, for example for linearizability
    Check(CheckArgs),
    /// Start a cluster and keep it running, to use it interactively
    Up(UpArgs),
    /// Read, write and inject faults in that cluster
    Ctl(CtlArgs),
    /// Show the newest report in the browser
    Open(OpenArgs),
    /// Browse all results on a local web page
    Serve(ServeArgs),
    /// Write a file that describes your own system
    #[command(subcommand)]
    New(NewCommand),
    /// Try such a file step by step
    #[command(subcommand)]
    Target(TargetCommand),
    /// Show which faults this machine can inject, and which systems are installed
    Doctor,
    /// List targets, workloads, faults, bugs, models, checkers or claims
    List(ListArgs),
    /// Compare targets, or options of one target, under the same faults
    Compare(CompareArgs),
    /// Run a matrix of tests from a file; an interrupted one is resumed
    Campaign(CampaignArgs),
    /// Run a campaign and fail if it is worse than a baseline, for CI
    Gate(GateArgs),
    /// Merge the results of --shard, as if all tests had run on one machine
    Merge(MergeArgs),
    /// Plant known bugs and count the seeds until the simulator finds them
    Mutants(MutantsArgs),
    /// Measure throughput and latency without faults, or the speed of the simulator
    Bench(BenchArgs),
    /// List, show, compare and remove stored runs
    Results(ResultsArgs),
    /// Check a stored run again and rewrite its report
    Report(ReportArgs),
    /// Say what a name means: an anomaly, a level, a verdict, a checker or a fault
    Explain {
        /// The name, such as G-single
        #[arg(allow_hyphen_values = true)]
        name: String,
    },
    /// Convert a recorded history to another format
    Convert(ConvertArgs),
    /// Verify the certificate of a verdict against the history
    Verify(VerifyArgs),
    /// Print the completions for a shell
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
    /// Write the man pages
    Man {
        /// Directory for a page of each command [default: print the main page]
        directory: Option<std::path::PathBuf>,
        /// Print the whole reference as Markdown
        #[arg(long, conflicts_with = "directory")]
        markdown: bool,
    },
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
}

impl Command {
    /// The value of `--results`, if the command stores runs there, so that it cannot be a bucket.
    pub fn results_directory(&self) -> Option<&Path> {
        match self {
            Command::Run(RunArgs { output, .. })
            | Command::Search(SearchArgs { output, .. })
            | Command::Sim(SimArgs { output, shard: None, .. })
            | Command::Compare(CompareArgs { output, shard: None, .. })
            | Command::Campaign(CampaignArgs { output, shard: None, on: On::Local, .. }) => {
                Some(&output.results)
            }
            Command::Gate(GateArgs { results, shard: None, .. })
            | Command::Merge(MergeArgs { results, .. }) => Some(results),
            _ => None,
        }
    }

    /// Where the target's own options are stored, if the command takes them.
    fn target_options(&mut self) -> Option<&mut BTreeMap<String, String>> {
        match self {
            Command::Run(RunArgs { target, .. })
            | Command::Target(TargetCommand::Check { target, .. })
            | Command::Search(SearchArgs { target, .. })
            | Command::Up(UpArgs { target, .. })
            | Command::Sim(SimArgs { target, .. })
            | Command::Bench(BenchArgs { target, .. })
            | Command::Node(NodeArgs { target, .. }) => Some(&mut target.options),
            _ => None,
        }
    }
}
