//! Removes stored results. Each removal is first recorded in `removed.jsonl`.

use std::fs;
use std::path::Path;

use anyhow::Context;
use ordalia_checker::Verdict;
use ordalia_store::record::{ConfinedPath, DirectoryLock, append_line, directories, link_latest};
use serde::Serialize;

use super::{bytes_of, runs};
use crate::Error;

/// A line of `removed.jsonl`.
#[derive(Debug, Serialize)]
struct RemovalRecord<'a> {
    /// The time, RFC 3339 in UTC.
    at: String,
    /// The directory, relative to the results directory.
    directory: &'a str,
    /// The size of the directory in bytes.
    bytes: u64,
    /// The verdict, if it was a run with a verdict.
    verdict: Option<Verdict>,
    /// The command that reproduces it, if it was a run.
    command: Option<String>,
    /// Why the directory was removed.
    why: &'a str,
}

/// Removes a directory, given relative to the results directory, and returns its size in bytes. `removed.jsonl` keeps the
/// verdict, the command and the reason.
///
/// # Errors
/// Fails, and removes nothing, if a process still writes to the directory or `removed.jsonl` cannot be written. Also fails
/// if the directory cannot be removed.
pub fn remove(
    results: &Path,
    directory: &str,
    verdict: Option<Verdict>,
    command: Option<String>,
    why: &str,
) -> Result<u64, Error> {
    let root = results.join(directory);
    let _lock = DirectoryLock::new(&root)?;
    let bytes = bytes_of(&root);
    let line =
        RemovalRecord { at: ordalia_store::record::time_text(), directory, bytes, verdict, command, why };
    append_line(&ConfinedPath::new(results).join("removed.jsonl"), &line)?;
    fs::remove_dir_all(&root).with_context(|| root.display().to_string())?;
    Ok(bytes)
}

/// Points broken `latest` links to the newest remaining directory.
///
/// # Errors
/// Fails if a directory cannot be read, or if a link cannot be created.
pub fn repair_links(results: &Path) -> Result<(), Error> {
    let newest = runs(results)?.into_iter().next().map(|run| run.name);
    repair(results, newest)?;
    let campaigns = ConfinedPath::new(results).join("campaigns");
    for name in directories(&campaigns)? {
        let parent = campaigns.join(name);
        repair(parent.path(), directories(&parent)?.into_iter().max())?;
    }
    let comparisons = ConfinedPath::new(results).join("comparisons");
    repair(comparisons.path(), directories(&comparisons)?.into_iter().max())
}

fn repair(parent: &Path, newest: Option<String>) -> Result<(), Error> {
    let link = parent.join("latest");
    if !link.is_symlink() || link.exists() {
        return Ok(());
    }
    match newest {
        Some(newest) => Ok(link_latest(parent, Path::new(&newest))?),
        None => Ok(fs::remove_file(&link).with_context(|| link.display().to_string())?),
    }
}
