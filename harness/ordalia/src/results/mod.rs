//! Finds stored runs by the names of their directories. Files are opened only when needed, so thousands of runs are listed
//! quickly.

mod differences;
mod removal;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context;
pub use differences::RunDiff;
use ordalia_checker::Verdict;
use ordalia_store::record::{
    ConfinedPath, RecordError, RunInfo, TargetSettings, directories, each_line, read_json,
};
pub use removal::{remove, repair_links};
use serde::{Deserialize, Serialize};

use crate::Error;
use crate::run::target_of;

/// The directories in the results directory that have no runs.
const OTHERS: [&str; 6] =
    ["calibration", "campaigns", "comparisons", "baselines", "shards", ordalia_campaign::batch::UNFINISHED];

/// A stored run, identified by its directory name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StoredRun {
    /// When the run started, in UTC: `20260102T030405Z`.
    pub stamp: String,
    /// The name of the test: `TARGET.WORKLOAD`, or `TARGET.WORKLOAD.sim` if simulated.
    pub test: String,
    /// The path of the run in the results directory: `TARGET.WORKLOAD/STAMP-SEED`.
    pub name: String,
    /// The full path of the run's directory.
    pub root: PathBuf,
}

/// A stored run, as `ordalia results list` shows it.
#[derive(Clone, Debug, Serialize)]
pub struct RunListEntry {
    /// The path of the run in the results directory: `TARGET.WORKLOAD/STAMP-SEED`.
    pub run: String,
    /// When the run started, in RFC 3339 format and UTC.
    pub started: String,
    /// The target with its options and planted bugs, as on the command line.
    pub target: String,
    /// The name, options and planted bugs of the target, as separate fields.
    #[serde(skip)]
    pub settings: TargetSettings,
    /// The name of the workload.
    pub workload: String,
    /// The seed from which the faults and operations were generated.
    pub seed: u64,
    /// The number of nodes.
    pub nodes: u16,
    /// Whether the run was simulated, as opposed to using real processes.
    pub simulated: bool,
    /// The verdict, if there is one.
    pub verdict: Option<Verdict>,
    /// Why the run ended early, or `None` if it ran to completion.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ended_early: Option<String>,
}

/// Returns the path of the results directory, with symlinks resolved.
///
/// # Errors
/// Fails if the directory does not exist.
pub fn results_directory(results: &Path) -> Result<PathBuf, Error> {
    let found = fs::canonicalize(results).ok().filter(|directory| directory.is_dir());
    found.ok_or_else(|| Error::usage(format!("--results {}: no such directory", results.display())))
}

/// Lists all stored runs, newest first.
///
/// # Errors
/// Fails if a directory cannot be read.
pub fn runs(results: &Path) -> Result<Vec<StoredRun>, Error> {
    let mut runs = Vec::new();
    let results_root = ConfinedPath::new(results);
    for test in directories(&results_root)? {
        if OTHERS.contains(&test.as_str()) || !test.contains('.') || test.starts_with('.') {
            continue;
        }
        for directory in directories(&results_root.join(&test))? {
            if directory.contains('-') {
                runs.push(StoredRun::at(results, &test, &directory));
            }
        }
    }
    runs.sort_unstable_by(|a, b| b.cmp(a));
    Ok(runs)
}

/// The part of `verdict.json` that lists need.
#[derive(Deserialize)]
struct ShortVerdict {
    valid: Verdict,
}

impl StoredRun {
    /// Returns the run stored in `TEST/DIRECTORY`.
    pub fn at(results: &Path, test: &str, directory: &str) -> Self {
        let stamp = directory.split('-').next().unwrap_or_default().to_owned();
        let root = results.join(test).join(directory);
        Self { stamp, test: test.to_owned(), name: format!("{test}/{directory}"), root }
    }

    /// Resolves a path relative to the run directory.
    pub fn file(&self, name: &str) -> ConfinedPath {
        ConfinedPath::new(&self.root).join(name)
    }

    /// Reads the run's verdict, if any.
    pub fn verdict(&self) -> Option<Verdict> {
        let short = read_json::<ShortVerdict>(&self.file("verdict.json"), "a verdict");
        short.ok().map(|short| short.valid)
    }

    /// Reads the run's settings, if present.
    pub fn info(&self) -> Option<RunInfo> {
        RunInfo::read(&self.file("run.json")).ok()
    }

    /// Returns the run's listing entry, or `None` if the directory does not contain a run.
    pub fn row(&self) -> Option<RunListEntry> {
        let info = self.info()?;
        Some(RunListEntry {
            run: self.name.clone(),
            started: info.started.clone(),
            target: target_of(&info.target).target_words(),
            settings: info.target.clone(),
            workload: info.workload,
            seed: info.seed,
            nodes: info.nodes,
            simulated: info.simulated,
            verdict: self.verdict(),
            ended_early: info.ended_early,
        })
    }
}

/// Finds a stored run by its path, or by its path in the results directory.
///
/// # Errors
/// Fails if there is no such run.
pub fn named(results: &Path, name: &Path) -> Result<StoredRun, Error> {
    let root = resolve(results, name)?;
    let parts = root.parent().and_then(Path::file_name).zip(root.file_name());
    let texts = parts.and_then(|(test, directory)| Some((test.to_str()?, directory.to_str()?)));
    match texts {
        Some((test, directory)) if ConfinedPath::new(&root).join("run.json").exists() => {
            Ok(StoredRun { root: root.clone(), ..StoredRun::at(results, test, directory) })
        }
        _ => Err(Error::usage(format!(
            "{} is not a run directory; expected a directory that contains run.json, such as \
             results/latest",
            name.display()
        ))),
    }
}

/// Finds a directory by its path, or by its path in the results directory, and follows links.
///
/// # Errors
/// Fails if there is no such directory.
pub fn resolve(results: &Path, name: &Path) -> Result<PathBuf, Error> {
    let found = [results.join(name), name.to_owned()].into_iter().find(|path| path.exists());
    let missing = || {
        Error::usage(format!(
            "there is no {} in {}; see `ordalia results list`",
            name.display(),
            results.display()
        ))
    };
    let found = found.ok_or_else(missing)?;
    Ok(fs::canonicalize(&found).with_context(|| found.display().to_string())?)
}

/// Maps the name of each referenced run to the campaign, comparison or baseline that refers to it.
///
/// # Errors
/// Fails if a directory or file cannot be read, since it is then impossible to tell which runs are still
/// needed.
pub fn references(results: &Path) -> Result<BTreeMap<String, String>, Error> {
    let mut mentioned = BTreeMap::new();
    let results = ConfinedPath::new(results);
    for name in directories(&results.join("campaigns"))? {
        let campaigns = results.join("campaigns").join(&name);
        for stamp in directories(&campaigns)? {
            let by = format!("campaigns/{name}/{stamp}");
            mentions(&campaigns.join(&stamp).join("journal.jsonl"), &by, &mut mentioned)?;
        }
    }
    for stamp in directories(&results.join("comparisons"))? {
        let by = format!("comparisons/{stamp}");
        mentions(&results.join(&by).join("compare.json"), &by, &mut mentioned)?;
    }
    let baselines = results.join("baselines");
    for (name, is_directory) in baselines.entries().map_err(RecordError::at(&baselines))? {
        if !is_directory {
            mentions(&baselines.join(&name), &format!("baselines/{name}"), &mut mentioned)?;
        }
    }
    Ok(mentioned)
}

/// Adds the runs that a JSON file mentions: all strings that end like the path of a run, whatever the structure.
fn mentions(
    file: &ConfinedPath,
    by: &str,
    mentioned: &mut BTreeMap<String, String>,
) -> Result<(), RecordError> {
    each_line(file, |_, line| {
        let text = String::from_utf8_lossy(line);
        for token in text.split('"').filter(|token| token.contains('/') && token.len() < 4096) {
            let mut parts = token.trim_end_matches('/').rsplit('/');
            if let (Some(directory), Some(test)) = (parts.next(), parts.next())
                && test.contains('.')
                && directory.contains('-')
            {
                mentioned.entry(format!("{test}/{directory}")).or_insert_with(|| by.to_owned());
            }
        }
        Ok(())
    })
}

/// Returns the total size of a directory's files in bytes, without following symlinks.
pub fn bytes_of(root: &Path) -> u64 {
    let mut total = 0;
    let mut waiting = vec![root.to_owned()];
    while let Some(directory) = waiting.pop() {
        for entry in fs::read_dir(&directory).into_iter().flatten().flatten() {
            match entry.metadata() {
                Ok(meta) if meta.is_dir() => waiting.push(entry.path()),
                Ok(meta) => total += meta.len(),
                Err(_) => {}
            }
        }
    }
    total
}
