//! What all commands that run many tests have in common: shards, schedulers, and the report for CI.

mod junit;
mod submit;

use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::Context;
use ordalia::Error;
use ordalia::shard::{Assignment, PublishedShard};
use ordalia_campaign::junit::TestCase;
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::{count, many, one_line};
use ordalia_judge::BatchVerdict;
pub use submit::{BundledFile, Submitter};

use crate::args::{BatchArgs, GateOutputArgs, OutputArgs};
use crate::exit::Outcome;
use crate::streams::{note, stdout};

/// Where the result of a batch goes.
#[derive(Clone, Debug)]
pub struct Outputs {
    /// The directory for stored runs.
    pub results: PathBuf,
    pub json: bool,
    pub plain: bool,
    pub junit: Option<PathBuf>,
    pub gate: GateOutputArgs,
}

impl Outputs {
    pub fn new(batch: &BatchArgs, output: &OutputArgs) -> Self {
        Self {
            results: output.results.clone(),
            json: output.display.json,
            plain: output.display.plain,
            junit: batch.junit.clone(),
            gate: GateOutputArgs::default(),
        }
    }

    /// Writes the test cases as JUnit XML, if that was requested.
    pub fn write_junit(&self, cases: impl FnOnce() -> Vec<TestCase>) -> anyhow::Result<()> {
        match &self.junit {
            Some(path) => write_file(path, &junit::render(cases())?),
            None => Ok(()),
        }
    }
}

/// Writes a file, and creates its directory first.
#[expect(clippy::disallowed_methods, reason = "the user chose this path")]
pub fn write_file(path: &Path, text: &str) -> anyhow::Result<()> {
    let parent = path.parent().map_or(Ok(()), std::fs::create_dir_all);
    parent
        .and_then(|()| std::fs::write(path, text))
        .with_context(|| format!("cannot write {}", path.display()))
}

/// How many parts a batch can be divided into.
#[derive(Clone, Copy)]
pub struct BatchSize {
    pub count: u64,
    /// What is divided, in the singular.
    pub unit: &'static str,
}

impl BatchSize {
    /// Checks that there are not more shards than parts.
    fn check(self, shards: u32) -> Result<(), Error> {
        if u64::from(shards) <= self.count {
            return Ok(());
        }
        let parts = many(self.count, self.unit);
        Err(Error::usage(format!("expected at most one shard per {}, found {shards} for {parts}", self.unit)))
    }
}

/// The shard that this process is to run, if it has `--shard`.
///
/// A worker of a scheduler has the whole command line of its submitter, and ignores the flags that only the submitter needs.
pub fn assignment(
    batch: &BatchArgs,
    outputs: &Outputs,
    size: BatchSize,
) -> Result<Option<Assignment>, Error> {
    let Some(shard) = batch.shard else { return Ok(None) };
    let is_submitted = batch.submission.is_some();
    let has_summary = outputs.json || outputs.junit.is_some() || outputs.gate != GateOutputArgs::default();
    if !is_submitted && batch.on.is_some() {
        return Err(Error::usage("--shard cannot be used with --on, which starts all shards"));
    }
    if !is_submitted && has_summary {
        return Err(Error::usage(
            "--shard cannot be used with --json, --junit or the gate output flags; pass them to \
             `results merge` instead",
        ));
    }
    size.check(shard.count())?;
    Ok(Some(Assignment {
        shard,
        destination: crate::storage::open(&outputs.results)?,
        submission: batch.submission.clone(),
        // A worker that the scheduler starts again must resume.
        fresh: batch.limits.fresh && !is_submitted,
        is_unchanged: batch.limits.resume || is_submitted,
    }))
}

/// The lines that say what a batch has tested, and which of its requirements are unmet.
pub fn describe_coverage(coverage: &BatchVerdict) -> String {
    let mut text = String::new();
    for (position, phrase) in coverage.tested.iter().enumerate() {
        let head = if position == 0 { "tested" } else { "" };
        text += &format!("{head:12}{}\n", one_line(phrase));
    }
    if !coverage.not_tested.is_empty() {
        text += &format!("not tested  {}\n", one_line(&coverage.not_tested.join("; ")));
    }
    if let Some(thin) = coverage.describe_thin() {
        text += &format!("thin        {}\n", one_line(&thin));
    }
    for unmet in &coverage.unmet {
        text += &format!("unknown     {}\n", one_line(unmet));
    }
    text
}

/// Prints a message of the library.
pub fn print_note(text: &str) {
    note!("{text}");
}

/// Prints what a shard has found and where its result is, and returns the outcome of its worker.
pub fn conclude_shard(assignment: &Assignment, published: &PublishedShard, unit: &str) -> Outcome {
    let with = |wanted| count(published.verdicts.iter().filter(|found| **found == wanted).count() as u64);
    let [valid, unknown, invalid] = [Verdict::Valid, Verdict::Unknown, Verdict::Invalid].map(with);
    let verdict = published.verdict;
    let shard = assignment.shard;
    let done = count(published.verdicts.len() as u64);
    let planned = many(published.planned, unit);

    let mut out = stdout();
    writeln!(
        out,
        "{verdict}: shard {shard}: {done} of {planned}, {valid} valid, {unknown} unknown, {invalid} invalid"
    )?;
    writeln!(out, "result: {}", published.address)?;
    writeln!(out, "run `results merge` to see the verdict and findings across all shards")?;

    // A scheduler takes every other status than 0 for a crash, and would run the shard again.
    let is_done_for_scheduler = assignment.submission.is_some() && !published.interrupted;
    Ok(if is_done_for_scheduler { None } else { Some(verdict) })
}
