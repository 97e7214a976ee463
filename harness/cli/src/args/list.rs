//! The arguments of `list`.

use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};

/// The arguments of `list`.
#[derive(Debug, Args)]
pub struct ListArgs {
    /// What to list
    #[arg(value_enum, value_name = "targets|workloads|requests|faults|bugs|models|checkers|claims")]
    pub what: ListCategory,
    /// Only list bugs or claims for these targets
    pub targets: Vec<String>,
    #[command(flatten)]
    pub claims: ClaimsArgs,
}

impl ListArgs {
    /// Whether the list includes a target.
    pub fn includes(&self, target: &str) -> bool {
        self.targets.is_empty() || self.targets.iter().any(|name| name == target)
    }
}

/// The arguments of `list claims`.
#[derive(Debug, Default, PartialEq, Eq, Args)]
#[command(next_help_heading = "Claims")]
pub struct ClaimsArgs {
    /// Print the claims as Markdown, with a command to reproduce each violation
    #[arg(long)]
    pub markdown: bool,
    /// Directory containing the claims.json results file [default: results]
    #[arg(long, value_name = "DIR")]
    results: Option<PathBuf>,
}

impl ClaimsArgs {
    /// The directory of the stored results.
    pub fn results(&self) -> &Path {
        self.results.as_deref().unwrap_or(Path::new("results"))
    }
}

/// What can be listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ListCategory {
    /// Systems that can be tested.
    Targets,
    /// Client workloads and the --claim values that each one accepts.
    Workloads,
    /// Requests that each target supports, and the workloads that send them.
    Requests,
    /// Faults that can be injected.
    Faults,
    /// Bugs that can be planted.
    Bugs,
    /// Models available for linearizability checking.
    Models,
    /// Checkers for recorded histories and for live runs.
    Checkers,
    /// Each target's claims and assumptions, and whether the claims held in testing.
    Claims,
}
