//! The baseline file.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use ordalia_history::verdict::Verdict;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::campaign::gate::cell_runs::CellRuns;
use crate::campaign::gate::metric::Metric;
use crate::campaign::gate::noise::BySeed;
use crate::record::{ConfinedPath, RecordError, read_json, write_json};

/// The version of the file format. Other versions are not read.
pub const VERSION: u32 = 1;

/// The expected results of a campaign.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Baseline {
    /// The version of the file's format: [`VERSION`].
    pub version: u32,
    /// The campaign's file, relative to the baseline's directory.
    pub campaign: String,
    /// The checksum of the campaign's matrix.
    pub plan: String,
    /// The version of Ordalia that wrote the baseline. It is only for information.
    pub ordalia: String,
    /// The machine on which the baseline was measured. Metrics of real runs are compared only on the same machine, because
    /// the speed of machines differs by more than the noise.
    pub machine: String,
    /// The number of repetitions of real runs.
    pub repetitions: usize,
    /// The expected results of each cell, by its name.
    pub cells: BTreeMap<String, CellBaseline>,
}

/// The expected results of one cell.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct CellBaseline {
    /// The known findings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub known: Vec<KnownFinding>,
    /// The number of runs.
    pub ran: u64,
    /// The number of runs that were not valid. Cells with many of them run first if time is limited.
    pub failed: u64,
    /// The metrics by seed, with the repetitions in their order.
    pub metrics: BTreeMap<Metric, BySeed>,
}

/// A known finding.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct KnownFinding {
    /// The name of the checker that reports the finding.
    pub checker: String,
    /// The verdict: `false` for a violation, `"unknown"` if it could not be decided.
    pub verdict: Verdict,
    /// Why the finding is accepted.
    pub reason: String,
    /// The seeds that showed the finding in every repetition. At least one of them must show it again.
    pub seeds: Vec<u64>,
}

/// Why a baseline cannot be used.
#[derive(Debug, Error)]
pub enum BaselineError {
    /// The file of the baseline cannot be read or written.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// The baseline has another version of the format.
    #[error(
        "{}: expected a baseline of version {VERSION}, found {found}; write it again with ordalia gate --update",
        path.display()
    )]
    Version {
        /// The path of the baseline.
        path: PathBuf,
        /// The version in the file.
        found: u32,
    },
    /// The baseline belongs to another matrix.
    #[error(
        "{}: the baseline belongs to another matrix of the campaign {campaign}: expected checksum {plan}, found {found}; \
         write it again with ordalia gate --update",
        path.display()
    )]
    Plan {
        /// The path of the baseline.
        path: PathBuf,
        /// The name of the campaign.
        campaign: String,
        /// The checksum in the baseline.
        found: String,
        /// The checksum of the campaign.
        plan: String,
    },
    /// A known finding has no reason.
    #[error("{}: expected a reason why the finding of {checker} in {cell:?} is accepted, found none", path.display())]
    Reason {
        /// The path of the baseline.
        path: PathBuf,
        /// The name of the cell.
        cell: String,
        /// The name of the checker that reported the finding.
        checker: String,
    },
}

/// Only the version of a baseline. It is read first, because other versions have other fields.
#[derive(Deserialize)]
struct Versioned {
    version: u32,
}

impl Baseline {
    /// Reads a baseline.
    ///
    /// # Errors
    /// Fails if the file cannot be read, has another version, or lists a finding without a reason.
    pub fn read(path: &Path) -> Result<Self, BaselineError> {
        let Versioned { version: found } =
            read_json(&ConfinedPath::new(path), "a baseline, with its version")?;
        if found != VERSION {
            return Err(BaselineError::Version { path: path.to_owned(), found });
        }
        let baseline: Self = read_json(&ConfinedPath::new(path), "a baseline")?;
        for (cell, known) in baseline.known() {
            if known.reason.trim().is_empty() {
                let (cell, checker) = (cell.to_owned(), known.checker.clone());
                return Err(BaselineError::Reason { path: path.to_owned(), cell, checker });
            }
        }
        Ok(baseline)
    }

    /// Checks that the baseline belongs to this matrix. `path` is named in the error.
    ///
    /// # Errors
    /// Fails if the baseline belongs to another matrix.
    pub fn check_plan(&self, path: &Path, plan: &str) -> Result<(), BaselineError> {
        if self.plan == plan {
            return Ok(());
        }
        let (campaign, found, plan) = (self.campaign.clone(), self.plan.clone(), plan.to_owned());
        Err(BaselineError::Plan { path: path.to_owned(), campaign, found, plan })
    }

    /// Writes the baseline atomically.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write(&self, path: &Path) -> Result<(), BaselineError> {
        Ok(write_json(&ConfinedPath::new(path), self)?)
    }

    /// All known findings with their cells.
    pub fn known(&self) -> impl Iterator<Item = (&str, &KnownFinding)> {
        self.cells.iter().flat_map(|(name, cell)| cell.known.iter().map(move |known| (name.as_str(), known)))
    }
}

impl CellBaseline {
    /// The expected results from several repetitions of a cell. `reason` gives the reason for the findings of a
    /// checker. Findings without a reason are left out, and count as new.
    pub fn of(repetitions: &[&CellRuns<'_>], reason: impl Fn(&str) -> Option<String>) -> Self {
        let mut cell = Self { known: known(repetitions, reason), ..Self::default() };
        for ran in repetitions {
            cell.ran += ran.runs.len() as u64;
            cell.failed += ran.failed();
            for metric in Metric::ALL {
                for (seed, values) in ran.metric(metric) {
                    cell.metrics.entry(metric).or_default().entry(seed).or_default().extend(values);
                }
            }
        }
        cell
    }
}

/// The findings of all repetitions, with the seeds that had them every time.
fn known(repetitions: &[&CellRuns<'_>], reason: impl Fn(&str) -> Option<String>) -> Vec<KnownFinding> {
    let findings = repetitions.iter().flat_map(|ran| &ran.cell.findings);
    let mut worst: BTreeMap<&str, Verdict> = BTreeMap::new();
    for finding in findings {
        let verdict = worst.entry(&finding.checker).or_default();
        *verdict = finding.verdict.max(*verdict);
    }
    let known = worst.into_iter().filter_map(|(checker, verdict)| {
        let seeds = every_time(repetitions, checker);
        Some(KnownFinding { checker: checker.to_owned(), verdict, reason: reason(checker)?, seeds })
    });
    known.collect()
}

/// The seeds with which a checker had a finding in every repetition.
fn every_time(repetitions: &[&CellRuns<'_>], checker: &str) -> Vec<u64> {
    let seeds =
        |ran: &CellRuns<'_>| ran.finding(checker).map(|finding| finding.seeds.clone()).unwrap_or_default();
    let Some((first, others)) = repetitions.split_first() else { return Vec::new() };
    let others: Vec<Vec<u64>> = others.iter().map(|ran| seeds(ran)).collect();
    seeds(first).into_iter().filter(|seed| others.iter().all(|other| other.contains(seed))).collect()
}

#[cfg(test)]
mod tests;
