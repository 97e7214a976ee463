//! The Git commit of the system under test.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};

use serde::{Deserialize, Serialize};

use crate::plan::TestPlan;

/// The number of digits with which a commit is shown.
const SHORT_DIGITS: usize = 8;

/// A commit that was checked out when a result was made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Commit {
    /// The commit's hash.
    pub id: String,
    /// When it was committed, in seconds since 1970.
    pub time: i64,
    /// The first line of its message.
    pub subject: String,
    /// Whether a tracked file had uncommitted changes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_modified: bool,
}

impl Commit {
    /// Returns the commit of the repository that contains a plan's target file, or else the working directory. Returns `None`
    /// outside a repository, and without Git.
    pub fn of(plan: &TestPlan) -> Option<Self> {
        static KNOWN: Mutex<BTreeMap<PathBuf, Option<Commit>>> = Mutex::new(BTreeMap::new());
        let file = if TestPlan::is_file(&plan.target) { plan.target.as_str() } else { "" };
        let directory = Path::new(".").join(Path::new(file).parent().unwrap_or(Path::new("")));
        let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
        known.entry(directory).or_insert_with_key(|directory| Self::at(directory)).clone()
    }

    fn at(directory: &Path) -> Option<Self> {
        let log = git(directory, &["log", "-1", "--no-show-signature", "--format=%H %ct %s"])?;
        let (id, rest) = log.split_once(' ')?;
        let (time, subject) = rest.split_once(' ')?;
        let changes = git(directory, &["status", "--porcelain", "--untracked-files=no"])?;
        let subject = subject.trim().to_owned();
        Some(Self { id: id.to_owned(), time: time.parse().ok()?, subject, is_modified: !changes.is_empty() })
    }
}

/// Runs a Git command that only reads, and returns its output if it succeeds.
fn git(directory: &Path, arguments: &[&str]) -> Option<String> {
    let mut command = Command::new("git");
    command.args(["--no-optional-locks", "-c", "core.fsmonitor=false"]).args(arguments);
    let output = command.current_dir(directory).stdin(Stdio::null()).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).into_owned())
}

/// `0bd8c612`, followed by `+` if files were modified.
impl fmt::Display for Commit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let short = String::from_iter(self.id.chars().take(SHORT_DIGITS));
        write!(f, "{short}{}", if self.is_modified { "+" } else { "" })
    }
}

#[cfg(test)]
mod tests {
    use ordalia_tiers::needs;

    use super::*;

    #[needs("git")]
    #[test]
    fn a_commit_has_its_subject_and_knows_of_uncommitted_changes() {
        let directory = tempfile::tempdir().unwrap();
        let here = directory.path();
        assert_eq!(Commit::at(here), None);
        std::fs::write(here.join("server"), "1").unwrap();
        let identity = ["-c", "user.name=test", "-c", "user.email=test@example.org"];
        for arguments in [&["init"][..], &["add", "server"], &["commit", "-m", "Add a server"]] {
            git(here, &[&identity, arguments].concat()).unwrap();
        }
        let commit = Commit::at(here).unwrap();
        assert_eq!((commit.subject.as_str(), commit.is_modified), ("Add a server", false));
        std::fs::write(here.join("server"), "22").unwrap();
        assert_eq!(Commit::at(here).unwrap().to_string(), format!("{commit}+"));
    }
}
