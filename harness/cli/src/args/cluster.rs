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
    /// Give each node POST /client_request and GET /status on loopback
    #[arg(long)]
    pub http: bool,
    /// HTTP port of n1; the other nodes have the next ones; 0 takes free ports
    #[arg(long, value_name = "PORT", default_value_t = 5001, requires = "http")]
    pub http_port: u16,
    /// The value of `--results`.
    #[arg(skip)]
    pub results: PathBuf,
}

/// The arguments of `cluster`.
#[derive(Debug, Args)]
pub struct ClusterArgs {
    #[command(subcommand)]
    pub command: ClusterCommand,
    /// Directory for stored runs; the other commands find the cluster of `up` there
    #[arg(long, value_name = "DIR", default_value = "results", global = true)]
    pub results: PathBuf,
}

/// The subcommands of `cluster`.
#[derive(Debug, Subcommand)]
pub enum ClusterCommand {
    /// Start a cluster and keep it running; the other commands act on it from another terminal
    Up(UpArgs),
    #[command(flatten)]
    Action(Action),
}

/// One node.
#[derive(Debug, Args, Serialize, Deserialize)]
pub struct Who {
    /// A node such as n2, or leader, follower, or faulty: the one with the latest fault
    pub node: String,
}

/// A key at a node.
#[derive(Debug, Args, Serialize, Deserialize)]
pub struct At {
    /// The key
    pub key: String,
    /// The node to ask: one such as n2, or leader, follower or faulty [default: the leader]
    #[arg(long)]
    pub node: Option<String>,
}

/// What is done with a running cluster.
#[derive(Debug, Subcommand, Serialize, Deserialize)]
pub enum Action {
    /// Show the nodes and the faults in force
    Status,
    /// Kill a node; it loses what it has not synced to disk
    Kill(Who),
    /// Stop the process of a node, without ending it
    Pause(Who),
    /// Let a paused node continue
    Resume(Who),
    /// Start a killed node again; one that runs is killed first
    Restart(Who),
    /// Cut nodes off from all others; clients still reach them
    Cut {
        /// The nodes on one side
        #[arg(required = true, value_delimiter = ',')]
        nodes: Vec<String>,
    },
    /// Delay all messages between a node and the others
    Delay {
        #[command(flatten)]
        who: Who,
        /// The delay in each direction
        #[arg(default_value = "200ms", value_parser = span::parse)]
        time: Duration,
    },
    /// End all faults
    Heal,
    /// Write a value; the status is 0 if it is written, 1 if not, 2 if that is unknown
    #[command(allow_negative_numbers = true)]
    Put {
        #[command(flatten)]
        at: At,
        /// JSON, or any text
        value: String,
    },
    /// Read a value
    Get(At),
    /// Write a value only if the key has an expected one
    #[command(allow_negative_numbers = true)]
    Cas {
        #[command(flatten)]
        at: At,
        /// The expected value
        from: String,
        /// The new value
        to: String,
    },
    /// Show the last lines of a node's log
    Logs {
        #[command(flatten)]
        who: Who,
        /// Number of lines
        #[arg(short = 'n', long, default_value_t = 20)]
        lines: usize,
    },
    /// Show the operations and faults so far
    History,
    /// Check whether the operations so far are linearizable
    Check,
    /// Stop the cluster, and write its report
    Down,
}
