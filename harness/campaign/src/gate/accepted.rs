//! The findings that a baseline accepts. People write and merge this file, so it has no measurements.

use std::collections::BTreeSet;
use std::path::Path;

use ordalia_store::record::{ConfinedPath, RecordError, read_text};
use serde::{Deserialize, Serialize};

use crate::gate::baseline::{Baseline, BaselineError, conflict_line};
use crate::gate::known::KnownFinding;

const HEADER: &str = "# The violations that Ordalia accepts. Edit a reason, or delete an entry to fail on that finding again.\n\n";

#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct AcceptedFile {
    #[serde(default, rename = "finding", skip_serializing_if = "Vec::is_empty")]
    findings: Vec<AcceptedFinding>,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct AcceptedFinding {
    cell: String,
    checker: String,
    kinds: BTreeSet<String>,
    reason: String,
}

/// Returns the entries of the file in sorted order, or `None` if it does not exist.
fn parse(path: &Path) -> Result<Option<Vec<AcceptedFinding>>, BaselineError> {
    let wrong = |why: String| BaselineError::Accepted { path: path.to_owned(), why };
    if !path.exists() {
        return Ok(None);
    }
    let text = read_text(path)?;
    if let Some(line) = conflict_line(&text) {
        return Err(wrong(format!(
            "expected accepted findings, found merge conflict markers (<<<<<<<) at line {line}; keep the entries that \
             still apply, and delete the markers"
        )));
    }
    let AcceptedFile { mut findings } = toml::from_str(&text).map_err(|error| wrong(error.to_string()))?;
    if let Some(AcceptedFinding { cell, checker, .. }) =
        findings.iter().find(|entry| entry.reason.trim().is_empty())
    {
        return Err(wrong(format!(
            "expected a reason for accepting the {checker} finding in {cell:?}, found none"
        )));
    }
    findings.sort();
    Ok(Some(findings))
}

/// Makes a baseline accept exactly the findings in the file, besides any that carry their own reason, as before version 5.
pub(super) fn read(path: &Path, baseline: &mut Baseline) -> Result<(), BaselineError> {
    let Some(findings) = parse(path)? else {
        let Some((cell, known)) = baseline.known().find(|(_, known)| known.reason.trim().is_empty()) else {
            return Ok(());
        };
        let why = format!(
            "expected a reason for accepting the {} finding in {cell:?}, found no such file; commit it with the baseline",
            known.checker
        );
        return Err(BaselineError::Accepted { path: path.to_owned(), why });
    };
    for (name, cell) in &mut baseline.cells {
        let (unexplained, explained) = std::mem::take(&mut cell.known)
            .into_iter()
            .partition::<Vec<_>, _>(|known| known.reason.trim().is_empty());
        cell.known = explained;
        for entry in findings.iter().filter(|entry| entry.cell == *name) {
            let measured =
                unexplained.iter().find(|known| known.checker == entry.checker).cloned().unwrap_or_default();
            let samples =
                |kind: &String| (kind.clone(), measured.kinds.get(kind).cloned().unwrap_or_default());
            let kinds = entry.kinds.iter().map(samples).collect();
            match cell.known.iter_mut().find(|known| known.checker == entry.checker) {
                None => {
                    let [checker, reason] = [&entry.checker, &entry.reason].map(String::clone);
                    cell.known.push(KnownFinding { checker, reason, kinds, ..measured });
                }
                // Two branches have each accepted a kind.
                Some(known) => {
                    for (kind, samples) in kinds {
                        known.kinds.entry(kind).or_insert(samples);
                    }
                    if !known.reason.contains(&entry.reason) {
                        known.reason += &format!("; {}", entry.reason);
                    }
                }
            }
        }
    }
    Ok(())
}

/// Writes the findings of a baseline. The file stays as it is, with any comments, unless they have changed.
pub(super) fn write(path: &Path, baseline: &Baseline) -> Result<(), BaselineError> {
    let entry = |(cell, known): (&str, &KnownFinding)| AcceptedFinding {
        cell: cell.to_owned(),
        checker: known.checker.clone(),
        kinds: known.kinds.keys().cloned().collect(),
        reason: known.reason.clone(),
    };
    let mut findings = Vec::from_iter(baseline.known().map(entry));
    findings.sort();
    if parse(path)?.unwrap_or_default() == findings {
        return Ok(());
    }
    let text = toml::to_string(&AcceptedFile { findings }).expect("lists of strings are valid TOML");
    let file = ConfinedPath::new(path);
    Ok(file.write(format!("{HEADER}{text}")).map_err(RecordError::at(&file))?)
}
