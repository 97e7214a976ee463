//! The arguments of `target`.

use std::path::PathBuf;

use clap::Subcommand;

use super::{HostArgs, LoadArgs, TargetArgs};

/// The subcommands of `target`.
#[derive(Debug, Subcommand)]
pub enum TargetCommand {
    /// Create NAME.toml, a commented template for describing your system
    New {
        /// Name of your system, such as my-kv
        #[arg(required_unless_present = "from")]
        name: Option<String>,
        /// Add the target definition to this Compose file instead of creating a new file
        #[arg(long, value_name = "FILE", conflicts_with = "name")]
        from: Option<PathBuf>,
    },
    /// Smoke-test a target file: start the system, send each kind of operation, then pause, kill and restart
    /// a node, reporting any problems
    Check {
        #[command(flatten)]
        target: TargetArgs,
        /// Skip the confirmation prompt for tests that could modify your data
        #[arg(long)]
        yes: bool,
        #[command(flatten)]
        load: Box<LoadArgs>,
        #[command(flatten)]
        hosts: HostArgs,
    },
}
