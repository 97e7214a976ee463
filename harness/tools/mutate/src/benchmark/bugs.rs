//! The bugs of the benchmark, as the files in its directory describe them.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::{Context, ensure};
use clap::ValueEnum;
use serde::Deserialize;

/// The two halves of the benchmark. A search is tuned on one, and judged by the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Half {
    /// The bugs whose results may guide changes of the search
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
    /// The name of its file, without the extension.
    #[serde(skip)]
    pub area: String,
    /// The half to which it belongs.
    pub half: Half,
    /// What is wrong.
    pub about: String,
    /// The address of a public report or fix of the same mistake.
    pub model: Option<String>,
    /// How it harms a client.
    pub harm: String,
    /// The arguments of `ordalia sim` that know nothing of the bug: the target, with its own checks turned off.
    pub sweep: String,
    /// The further arguments of a directed test, which shows the harm.
    pub directed: String,
    /// The changes of the sources. All of them are active together.
    #[serde(rename = "change")]
    pub changes: Vec<Change>,
}

/// The replacement of one expression.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Change {
    /// The file, from the directory of the workspace.
    pub file: String,
    /// The function at whose start the search for the expression begins.
    pub function: String,
    /// The expression. Its first occurrence is replaced, and white space does not count.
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
            ensure!(names.insert(bug.name.clone()), "{}: a second bug is named {}", path.display(), bug.name);
            bugs.push(Bug { area: area.to_string(), ..bug });
        }
    }
    Ok(bugs)
}
