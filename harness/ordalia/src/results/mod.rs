//! Finds stored runs by the names of their directories. Files are opened only when needed, so thousands of runs are listed
//! quickly.

mod differences;
mod removal;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context;
pub use differences::Differences;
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
    ["calibration", "campaigns", "comparisons", "baselines", "shards", ordalia_campaign::UNFINISHED];

/// A stored run, known by the name of its directory.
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
pub struct Row {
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
    /// The seed from which the faults and the operations were drawn.
    pub seed: u64,
    /// The number of nodes.
    pub nodes: u16,
    /// Whether the run was simulated. Otherwise it had real processes.
    pub simulated: bool,
    /// The verdict, if there is one.
    pub verdict: Option<Verdict>,
    /// Why the run ended early, or `None` if it ran to its end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ended_early: Option<String>,
}

/// The path of the results directory, without links.
///
/// # Errors
/// Fails if the directory does not exist.
pub fn results_directory(results: &Path) -> Result<PathBuf, Error> {
    let found = fs::canonicalize(results).ok().filter(|directory| directory.is_dir());
    found.ok_or_else(|| Error::usage(format!("--results {}: there is no such directory", results.display())))
}

/// All stored runs, newest first.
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
    /// The run in `TEST/DIRECTORY`.
    pub fn at(results: &Path, test: &str, directory: &str) -> Self {
        let stamp = directory.split('-').next().unwrap_or_default().to_owned();
        let root = results.join(test).join(directory);
        Self { stamp, test: test.to_owned(), name: format!("{test}/{directory}"), root }
    }

    /// A file of the run, by its relative path.
    pub fn file(&self, name: &str) -> ConfinedPath {
        ConfinedPath::new(&self.root).join(name)
    }

    /// The verdict, if there is one.
    pub fn verdict(&self) -> Option<Verdict> {
        let short = read_json::<ShortVerdict>(&self.file("verdict.json"), "a verdict");
        short.ok().map(|short| short.valid)
    }

    /// The settings of the run; `None` if the directory has none.
    pub fn info(&self) -> Option<RunInfo> {
        RunInfo::read(&self.file("run.json")).ok()
    }

    /// The row of the run in a list; `None` if the directory has no run.
    pub fn row(&self) -> Option<Row> {
        let info = self.info()?;
        Some(Row {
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
            "{} has no run; expected a directory with run.json, such as results/latest",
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

/// The names of all runs that a campaign, comparison or baseline refers to, each with the one that refers to it.
///
/// # Errors
/// Fails if a directory or a file cannot be read. Then it is unknown which runs are still needed.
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

/// The size of all files in a directory in bytes. Links are not followed.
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
