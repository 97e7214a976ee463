//! The programs of the user that make and judge the operations of a run.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::plan::Command;

/// A program that speaks the protocol of `harness/docs/reference/protocol.md`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Program {
    /// The executable and its arguments.
    pub words: Vec<String>,
    /// The directory in which it runs.
    pub directory: PathBuf,
}

/// The programs that a target file specifies in addition to its client. They are recorded so that the run can
/// be rechecked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Programs {
    /// The program that generates operations for the [`WORKLOAD`](Self::WORKLOAD) workload.
    pub workload: Option<Program>,
    /// The names of its operations that need not succeed in each run.
    pub rare: BTreeSet<String>,
    /// The model by which linearizability is checked.
    pub model: Option<Program>,
    /// Additional checkers, keyed by the name shown in the verdict.
    pub checkers: BTreeMap<String, Program>,
}

impl Programs {
    /// The name of the workload whose operations come from a program.
    pub const WORKLOAD: &str = "own";

    /// The type of the request that carries each operation of that workload to a client.
    pub const REQUEST: &str = "invoke";

    /// Returns true if there are no programs.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns the programs that are run to check a history.
    pub fn judges(&self) -> impl Iterator<Item = &Program> {
        self.model.iter().chain(self.checkers.values())
    }
}

/// The command as a shell takes it.
impl fmt::Display for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Command::new(self.words.iter().map(String::as_str)).fmt(f)
    }
}
