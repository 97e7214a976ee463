//! The arguments of `cluster`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use ordalia_store::plan::span;
use serde::{Deserialize, Serialize};

use super::TargetArgs;

/// The arguments of `up`.
#[derive(Debug, Args)]
pub struct UpArgs {
    #[command(flatten)]
    pub target: TargetArgs,
    /// Number of nodes [default: depends on the target]
    #[arg(short, long, value_parser = clap::value_parser!(u16).range(1..=1000))]
    pub nodes: Option<u16>,
    /// Serve POST /client_request and GET /status for each node on the loopback interface
    #[arg(long)]
    pub http: bool,
    /// HTTP port for node n1, or 0 to pick free ports. The remaining nodes use consecutive ports
    #[arg(long, value_name = "PORT", default_value_t = 5001, requires = "http")]
    pub http_port: u16,
    /// Skip the confirmation prompt for tests that could modify your data
    #[arg(long)]
    pub yes: bool,
    /// The value of `--results`.
    #[arg(skip)]
    pub results: PathBuf,
}

/// The arguments of `cluster`.
#[derive(Debug, Args)]
pub struct ClusterArgs {
    #[command(subcommand)]
    pub command: ClusterCommand,
    /// Directory where runs are stored. The other subcommands use this directory to locate the cluster
    /// started by `cluster up`
    #[arg(long, value_name = "DIR", default_value = "results", global = true)]
    pub results: PathBuf,
}

/// The subcommands of `cluster`.
#[derive(Debug, Subcommand)]
pub enum ClusterCommand {
    /// Start a cluster and keep it running, so that you can control it from another terminal
    Up(UpArgs),
    #[command(flatten)]
    Action(Action),
}

/// One node.
#[derive(Debug, Args, Serialize, Deserialize)]
pub struct NodeSelectorArgs {
    /// Node to act on: a name such as n2, `leader`, `follower`, or `faulty` (the node most recently affected
    /// by a fault)
    pub node: String,
}

/// A key at a node.
#[derive(Debug, Args, Serialize, Deserialize)]
pub struct KeyArgs {
    /// Key to operate on
    pub key: String,
    /// Node to send the request to: a name such as n2, `leader`, `follower` or `faulty` [default: the leader]
    #[arg(long)]
    pub node: Option<String>,
}

/// An action on a running cluster.
#[derive(Debug, Subcommand, Serialize, Deserialize)]
pub enum Action {
    /// Show node status and active faults
    Status,
    /// Kill a node, discarding any data it has not synced to disk
    Kill(NodeSelectorArgs),
    /// Suspend a node's process without terminating it
    Pause(NodeSelectorArgs),
    /// Resume a paused node
    Resume(NodeSelectorArgs),
    /// Restart a node, killing it first if it is still running
    Restart(NodeSelectorArgs),
    /// Partition nodes from the rest of the cluster (clients can still reach them)
    Cut {
        /// Nodes on one side of the partition
        #[arg(required = true, value_delimiter = ',')]
        nodes: Vec<String>,
    },
    /// Delay all messages between a node and its peers
    Delay {
        #[command(flatten)]
        who: NodeSelectorArgs,
        /// Delay to add in each direction
        #[arg(default_value = "200ms", value_parser = span::parse)]
        time: Duration,
    },
    /// Heal all active faults
    Heal,
    /// Write a value (exits with 0 on success, 1 on failure, or 2 if the outcome is indeterminate)
    #[command(allow_negative_numbers = true)]
    Put {
        #[command(flatten)]
        at: KeyArgs,
        /// Value to write, as JSON or plain text
        value: String,
    },
    /// Read a value
    Get(KeyArgs),
    /// Compare and set: write a value only if the key currently holds the expected value
    #[command(allow_negative_numbers = true)]
    Cas {
        #[command(flatten)]
        at: KeyArgs,
        /// Expected current value
        from: String,
        /// New value to write
        to: String,
    },
    /// Show the last few lines of a node's log
    Logs {
        #[command(flatten)]
        who: NodeSelectorArgs,
        /// Number of lines to show
        #[arg(short = 'n', long, default_value_t = 20)]
        lines: usize,
    },
    /// Show the operations and faults recorded so far
    History,
    /// Check whether the history recorded so far is linearizable
    Check,
    /// Stop the cluster and write a report
    Down,
}
