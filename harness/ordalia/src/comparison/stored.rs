//! Compares stored runs.

use std::path::{Path, PathBuf};

use anyhow::anyhow;
use ordalia_checker::Verdict;
use ordalia_store::metrics::comparison::{Comparison, ComparisonInput};
use ordalia_store::plan::Command;
use ordalia_store::record::{RunDirectory, RunInfo, TargetSettings};

use super::{ComparisonDirectory, Runs, SimEnvironment, entry};
use crate::Catalog;
use crate::Error;
use crate::run::{SimTest, info_of, target_of};

/// Compares stored runs that have a verdict.
///
/// # Errors
/// Fails if a run cannot be read, or if the runs cannot be compared.
pub fn stored(
    catalog: &Catalog,
    runs: &[PathBuf],
    results: &Path,
) -> Result<(Comparison, ComparisonDirectory), Error> {
    let mut command = Command::new([catalog.program(), "compare", "--runs"]);
    for run in runs {
        command.word(run.display());
    }
    let mut runs = read(runs, command.to_string())?;
    runs.notes.extend(environment_note(catalog, &runs));
    let directory = ComparisonDirectory::create(results)?;
    Ok((runs.compare(&directory, results, Verdict::Valid)?, directory))
}

/// Describes the simulated network. Returns `None` for native runs, and for targets that this binary does not
/// include.
fn environment_note(catalog: &Catalog, runs: &Runs) -> Option<String> {
    let mut environments = Vec::new();
    for (_, run) in &runs.entries {
        environments.push(SimTest::read(catalog, run.root()).ok()?.settings.environment);
    }
    Some(SimEnvironment::common_to(&environments).note())
}

/// Reads the runs and sorts them into sides. Runs are on the same side if their target, options, bugs and build are the
/// same and their seeds differ.
fn read(runs: &[PathBuf], command: String) -> Result<Runs, Error> {
    let mut sides: Vec<(TargetSettings, String, Vec<u64>)> = Vec::new();
    let mut entries = Vec::new();
    for path in runs {
        let run = RunDirectory::open(path).map_err(Error::usage_from)?;
        let info = info_of(&run)?;
        let same = |side: &(TargetSettings, String, Vec<u64>)| {
            side.0 == info.target && side.1 == info.binary && !side.2.contains(&info.seed)
        };
        let side = sides.iter().position(same).unwrap_or_else(|| {
            sides.push((info.target.clone(), info.binary.clone(), Vec::new()));
            sides.len() - 1
        });
        sides[side].2.push(info.seed);
        entries.push((stored_entry(side, info, &run, path)?, run));
    }
    let names = names(&sides);
    Ok(Runs { names, entries, notes: Vec::new(), interrupted: false, command })
}

/// The entry of a stored run, with its absolute path.
fn stored_entry(
    side: usize,
    info: RunInfo,
    run: &RunDirectory,
    path: &Path,
) -> Result<ComparisonInput, Error> {
    if !run.verdict().exists() {
        return Err(Error::usage(format!(
            "{} has no verdict yet; run this first: ordalia results report {0}",
            run.root().display()
        )));
    }
    let directory = std::fs::canonicalize(path).map_err(|error| anyhow!("{}: {error}", path.display()))?;
    entry(side, info, run, directory.display().to_string())
}

/// The names of the sides. Equal names get the build or a number.
fn names(sides: &[(TargetSettings, String, Vec<u64>)]) -> Vec<String> {
    let plain: Vec<String> = sides.iter().map(|(target, ..)| target_of(target).target_words()).collect();
    let unique = |(at, name): (usize, &String)| {
        let alike: Vec<usize> = (0..plain.len()).filter(|other| plain[*other] == *name).collect();
        let one_build = alike.iter().all(|other| sides[*other].1 == sides[at].1);
        match alike.len() {
            1 => name.clone(),
            _ if one_build => {
                let position = alike.iter().position(|other| *other == at).map_or(1, |position| position + 1);
                format!("{name} (run {position})")
            }
            _ => format!("{name} (build {})", sides[at].1),
        }
    };
    plain.iter().enumerate().map(unique).collect()
}
