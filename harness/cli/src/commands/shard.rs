//! What the commands with `--shard` have in common.

use std::io::Write;
use std::path::Path;

use ordalia::Failure;
use ordalia::shard::{Assignment, Published};
use ordalia_campaign::shard::Shard;
use ordalia_checker::Verdict;
use ordalia_history::verdict::text::{count, many};

use crate::streams::{note, stdout};

/// The assignment of a shard that no submitter has started.
pub fn assignment(shard: Shard, results: &Path) -> Result<Assignment, Failure> {
    Ok(Assignment { shard, destination: crate::storage::open(results)?, submission: None })
}

/// Checks that there are not more shards than tests. `unit` is what is divided, in the singular.
pub fn check_count(shards: u32, tests: u64, unit: &str) -> Result<(), Failure> {
    match u64::from(shards) <= tests {
        true => Ok(()),
        false => Err(Failure::usage(format!(
            "expected at most one shard for each {unit}, found {shards} for {}",
            many(tests, unit)
        ))),
    }
}

/// Prints a message of the library.
pub fn print_note(text: &str) {
    note!("{text}");
}

/// Prints what a shard has found, and where its result is.
pub fn print(shard: Shard, verdict: Verdict, published: &Published, unit: &str) -> anyhow::Result<()> {
    let Published { address, verdicts, planned, .. } = published;
    let with = |wanted| count(verdicts.iter().filter(|found| **found == wanted).count() as u64);
    let [valid, unknown, invalid] = [Verdict::Valid, Verdict::Unknown, Verdict::Invalid].map(with);
    let mut out = stdout();
    let done = count(verdicts.len() as u64);
    let planned = many(*planned, unit);
    writeln!(
        out,
        "{verdict}: shard {shard}: {done} of {planned}, {valid} valid, {unknown} unknown, {invalid} invalid"
    )?;
    writeln!(out, "result: {address}")?;
    Ok(writeln!(out, "`merge` gives the verdict and the findings of all shards")?)
}
