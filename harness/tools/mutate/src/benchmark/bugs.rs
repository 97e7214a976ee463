//! Loads the benchmark's bug definitions.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::{Context, ensure};
use clap::ValueEnum;
use serde::Deserialize;

/// A half of the benchmark. The search is tuned on one half and evaluated on the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Half {
    /// The bugs that may be used to tune the search
    Tuning,
    /// The bugs whose results are reported
    Reported,
}

/// One bug.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Bug {
    /// A name that is unique in the benchmark.
    pub name: String,
    /// The name of the file that defines the bug, without the extension.
    #[serde(skip)]
    pub area: String,
    /// The half of the benchmark that the bug belongs to.
    pub half: Half,
    /// A description of the bug.
    pub about: String,
    /// The URL of a public report or fix for the same mistake.
    pub model: Option<String>,
    /// How the bug harms a client.
    pub harm: String,
    /// The `ordalia sim` arguments for the blind sweep: the target, with its internal checks disabled.
    pub sweep: String,
    /// Additional arguments for the directed test, which demonstrates the harm.
    pub directed: String,
    /// The source changes, which are all activated together.
    #[serde(rename = "change")]
    pub changes: Vec<Change>,
}

/// The replacement of one expression.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Change {
    /// The file path, relative to the workspace root.
    pub file: String,
    /// The function at which to start searching for the expression.
    pub function: String,
    /// The expression to replace. The first occurrence is used, ignoring whitespace.
    pub original: String,
    /// An expression of the same type.
    pub replacement: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct BugFile {
    bug: Vec<Bug>,
}

/// Reads all TOML files of a directory, in the order of their names.
///
/// # Errors
/// Fails if a file cannot be read or parsed, or if two bugs have the same name.
pub fn read(directory: &Path) -> anyhow::Result<Vec<Bug>> {
    let entries = fs::read_dir(directory).with_context(|| format!("cannot read {}", directory.display()))?;
    let mut paths = Vec::new();
    for entry in entries {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "toml") {
            paths.push(path);
        }
    }
    paths.sort();

    let mut bugs = Vec::new();
    let mut names = BTreeSet::new();
    for path in paths {
        let text = fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))?;
        let file: BugFile = toml::from_str(&text).with_context(|| path.display().to_string())?;
        let area = path.file_stem().unwrap_or_default().to_string_lossy();
        for bug in file.bug {
            ensure!(names.insert(bug.name.clone()), "{}: duplicate bug name {}", path.display(), bug.name);
            bugs.push(Bug { area: area.to_string(), ..bug });
        }
    }
    Ok(bugs)
}
