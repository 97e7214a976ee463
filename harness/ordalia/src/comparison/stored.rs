//! Compares stored runs.

use std::path::{Path, PathBuf};

use anyhow::anyhow;
use ordalia_campaign::{Row, not_valid};
use ordalia_checker::{TestVerdict, Verdict};
use ordalia_judge::Coverage;
use ordalia_store::metrics::comparison::{Comparison, Design};
use ordalia_store::metrics::metrics_of;
use ordalia_store::plan::Command;
use ordalia_store::record::{RunDirectory, RunInfo, TargetSettings, read_json};

use super::pairwise::Runs;
use super::{Compared, ComparisonDirectory, SimEnvironment};
use crate::Catalog;
use crate::Error;
use crate::run::{SimTest, info_of, target_of};

/// Compares stored runs that have a verdict.
///
/// # Errors
/// Fails if a run cannot be read, or if the runs cannot be compared.
pub fn stored(catalog: &Catalog, runs: &[PathBuf], results: &Path) -> Result<Compared<Comparison>, Error> {
    let mut command = Command::new([catalog.program(), "compare", "--runs"]);
    for run in runs {
        command.word(run.display());
    }
    let (names, rows) = read(runs)?;
    let notes = Vec::from_iter(environment_note(catalog, runs));
    let runs = Runs {
        names,
        rows,
        notes,
        command: command.to_string(),
        design: Design::Fixed,
        min_verdict: Verdict::Valid,
    };
    runs.compare(ComparisonDirectory::create(results)?, results)
}

/// Describes the simulated network. Returns `None` for native runs, and for targets that this binary does not
/// include.
fn environment_note(catalog: &Catalog, runs: &[PathBuf]) -> Option<String> {
    let mut environments = Vec::new();
    for run in runs {
        environments.push(SimTest::read(catalog, run).ok()?.settings.environment);
    }
    Some(SimEnvironment::common_to(&environments).note())
}

/// Reads the runs and sorts them into sides. Runs are on the same side if their target, options, bugs and build are the
/// same and their seeds differ.
fn read(runs: &[PathBuf]) -> Result<(Vec<String>, Vec<Row>), Error> {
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
        entries.push((side, stored_row(info, &run, path)?));
    }
    let names = names(&sides);
    let rows = entries.into_iter().map(|(side, row)| Row { cell: names[side].clone(), ..row }).collect();
    Ok((names, rows))
}

/// The row of a stored run, with its absolute path.
fn stored_row(info: RunInfo, run: &RunDirectory, path: &Path) -> Result<Row, Error> {
    if !run.verdict().exists() {
        return Err(Error::usage(format!(
            "{} has no verdict yet; run this first: ordalia results report {0}",
            run.root().display()
        )));
    }
    let directory = std::fs::canonicalize(path).map_err(|error| anyhow!("{}: {error}", path.display()))?;
    let verdict: TestVerdict = read_json(&run.verdict(), "a verdict")?;
    let row = Row {
        seed: info.seed,
        verdict: verdict.valid,
        not_valid: not_valid(&verdict),
        coverage: Coverage::from_verdict(&verdict).map(Box::new),
        directory: Some(directory.display().to_string()),
        reproduce: info.command,
        ..Row::default()
    };
    Ok(row.with_metrics(metrics_of(run)?))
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
