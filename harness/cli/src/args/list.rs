//! The arguments of `list`.

use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};

/// The arguments of `list`.
#[derive(Debug, Args)]
pub struct ListArgs {
    /// What to list
    #[arg(value_enum, value_name = "targets|workloads|requests|faults|bugs|models|checkers|claims")]
    pub what: Listing,
    /// List only the bugs or the claims of these targets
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
    /// Print a Markdown document, with a command for each failure
    #[arg(long)]
    pub markdown: bool,
    /// Directory of the stored results, claims.json [default: results]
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
pub enum Listing {
    /// The systems that can be tested.
    Targets,
    /// What clients do, and the values of --claim for each workload.
    Workloads,
    /// The requests of each target, with the workloads that make them.
    Requests,
    /// The faults that can be injected.
    Faults,
    /// The bugs that can be planted.
    Bugs,
    /// The objects whose histories can be checked for linearizability.
    Models,
    /// The properties that are checked, in recorded histories or only in runs.
    Checkers,
    /// What each target claims and assumes, and whether the claims held.
    Claims,
}
