//! The arguments of `new` and `target`.

use clap::Subcommand;

use super::TargetArgs;

/// What `new` writes.
#[derive(Debug, Subcommand)]
pub enum NewCommand {
    /// Write NAME.toml, a commented description of a system
    Target {
        /// Name of your system, such as my-kv
        name: String,
    },
}

/// What `target` does.
#[derive(Debug, Subcommand)]
pub enum TargetCommand {
    /// Start a system, send one request of each kind, pause, kill and restart a node, and say what is missing
    Check {
        #[command(flatten)]
        target: TargetArgs,
        /// Number of nodes [default: depends on the target]
        #[arg(short, long, value_parser = clap::value_parser!(u16).range(1..=99))]
        nodes: Option<u16>,
    },
}
