//! The arguments of `target`.

use std::path::PathBuf;

use clap::Subcommand;

use super::{HostArgs, LoadArgs, TargetArgs};

/// The subcommands of `target`.
#[derive(Debug, Subcommand)]
pub enum TargetCommand {
    /// Write NAME.toml, a commented description of a system
    New {
        /// Name of your system, such as my-kv
        #[arg(required_unless_present = "from")]
        name: Option<String>,
        /// Add the description to this Compose file instead
        #[arg(long, value_name = "FILE", conflicts_with = "name")]
        from: Option<PathBuf>,
    },
    /// Start a system, send each kind of operation, pause, kill and restart a node, and say what is missing
    Check {
        #[command(flatten)]
        target: TargetArgs,
        /// Do not ask before a test that can change your own data
        #[arg(long)]
        yes: bool,
        #[command(flatten)]
        load: Box<LoadArgs>,
        #[command(flatten)]
        hosts: HostArgs,
    },
}
