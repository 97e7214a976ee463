//! The interface to a scheduler, and how its programs are called.

use std::collections::BTreeMap;
use std::io::{Seek, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process;

use anyhow::{Context, bail};
use ordalia::Error;
use ordalia_store::plan::Command;

/// How many lines of a worker's output are shown if its shard does not finish.
pub const LOG_LINES: usize = 10;

/// The job of one submission.
pub struct Job {
    /// The name by which the scheduler finds it: lower-case letters, digits and hyphens.
    pub name: String,
    /// The number of all shards of the batch.
    pub shards: u32,
    /// The command line of each worker, after the program and before `--shard`.
    pub words: Vec<String>,
    /// The rest of the command line: `--` and the words that follow it.
    pub last_words: Vec<String>,
    /// The directory for the output of the workers, if the scheduler writes it to files.
    pub logs: PathBuf,
}

impl Job {
    /// The line of a shell script that becomes the worker. `variable` has the number of its shard.
    pub fn worker(&self, program: &str, variable: &str) -> String {
        let command = Command::new([program].into_iter().chain(self.words.iter().map(String::as_str)));
        let rest = Command::new(self.last_words.iter().map(String::as_str));
        let line = format!("exec {command} --shard \"${variable}/{}\" {rest}", self.shards);
        line.trim_end().to_owned()
    }
}

/// What a scheduler is doing with a job.
#[derive(Debug, PartialEq, Eq)]
pub enum SchedulerJobStatus {
    /// The job has ended, or was never submitted.
    Idle,
    /// The job is still active. Holds the number of workers in each state, keyed by the scheduler's state
    /// name.
    Active(BTreeMap<String, usize>),
    /// The job would wait forever, for this reason.
    Stuck(String),
}

/// A batch system, with one job. All errors say which of its programs failed, and what that printed.
pub trait Scheduler {
    /// The value of `--on`.
    const NAME: &str;

    /// The script or manifest that runs the shards with these numbers.
    fn describe(&self, shards: &[u32]) -> String;

    /// Submits the shards with these numbers while the job is idle, and returns the scheduler's confirmation.
    fn submit(&self, shards: &[u32]) -> anyhow::Result<String>;

    fn activity(&self) -> anyhow::Result<SchedulerJobStatus>;

    /// Ends the job and its workers, if there are any.
    fn cancel(&self) -> anyhow::Result<()>;

    /// The last lines that the worker of a shard has printed. `submitted` are the shards of the last submission.
    fn log(&self, shard: u32, submitted: &[u32]) -> anyhow::Result<String>;
}

/// Runs a program with this standard input, and returns its standard output.
pub fn call(program: &str, arguments: &[&str], input: &str) -> anyhow::Result<String> {
    // Unlike a pipe, a file takes all of the input even if the program does not read it.
    let mut stdin = tempfile::tempfile().context("cannot create a temporary file")?;
    stdin
        .write_all(input.as_bytes())
        .and_then(|()| stdin.rewind())
        .context("cannot write a temporary file")?;
    // In its own process group it does not get the Ctrl-C of the terminal, which could end it in the middle of a submission.
    let output = process::Command::new(program).args(arguments).stdin(stdin).process_group(0).output();
    let output = output.with_context(|| format!("cannot run {program}, which must be in PATH"))?;
    if !output.status.success() {
        bail!("{program} failed ({}): {}", output.status, String::from_utf8_lossy(&output.stderr).trim());
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// A path as text, for a script.
pub fn text_of(path: &Path) -> Result<&str, Error> {
    path.to_str()
        .ok_or_else(|| Error::usage(format!("{}: paths in a job script must be valid UTF-8", path.display())))
}

/// Counts equal states.
pub fn counted(states: impl Iterator<Item = String>) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    for state in states {
        *counts.entry(state).or_default() += 1;
    }
    counts
}
