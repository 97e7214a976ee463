//! The baseline file.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use ordalia_history::verdict::Verdict;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::Finding;
use crate::gate::cell_runs::CellRuns;
use crate::gate::metric::Metric;
use crate::gate::noise::BySeed;
use crate::gate::rates::{RateChange, RateTest};
use ordalia_store::metrics::Proportion;
use ordalia_store::record::{ConfinedPath, RecordError, read_json, write_json};

/// The version of the file format. Other versions are not read.
pub const VERSION: u32 = 2;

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
    /// The number of runs with the finding, among the [runs of the cell](CellBaseline::ran).
    pub count: u64,
    /// The kinds of the finding, such as `stale-read`, each with the number of runs that had it.
    pub kinds: BTreeMap<String, u64>,
    /// The seeds that showed the finding in every repetition. In a real cell, the finding is missing if it does not come again
    /// although one of these seeds was run.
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
        "{}: expected a baseline of version {VERSION}, found {found}; add --update to this command to write it again",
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
         add --update to this command to write it again",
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
                let cell = cell.to_owned();
                let checker = known.checker.clone();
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
        let campaign = self.campaign.clone();
        let found = self.plan.clone();
        let plan = plan.to_owned();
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
    /// The expected results from all repetitions of a cell. `reason` says why a finding is accepted. Findings without a reason
    /// are left out, and count as new.
    pub fn new(ran: &CellRuns<'_>, reason: impl Fn(&Finding) -> Option<String>) -> Self {
        let mut cell = Self { ran: ran.count(), failed: ran.failed(), ..Self::default() };
        for finding in ran.findings() {
            let Some(reason) = reason(&finding) else { continue };
            cell.known.push(KnownFinding {
                reason,
                count: finding.count,
                kinds: ran.kinds(&finding),
                seeds: seeds_of_every_repetition(ran, &finding),
                checker: finding.checker,
                verdict: finding.verdict,
            });
        }
        for metric in Metric::ALL {
            let values = ran.metric(metric);
            if !values.is_empty() {
                cell.metrics.insert(metric, values);
            }
        }
        cell
    }

    /// Why a finding of new runs is accepted. `None` if it is not known, has a new kind, or has become more frequent.
    pub fn reason(&self, ran: &CellRuns<'_>, finding: &Finding) -> Option<&str> {
        let known = self.find(&finding.checker, finding.verdict)?;
        let mut counts = vec![(known.count, finding.count)];
        for (kind, count) in ran.kinds(finding) {
            counts.push((*known.kinds.get(&kind)?, count));
        }
        let test = RateTest::new(known.kinds.len());
        for (before, now) in counts {
            let change = test.change(Proportion::new(before, self.ran), Proportion::new(now, ran.count()));
            if change >= RateChange::Undecided {
                return None;
            }
        }
        Some(&known.reason)
    }

    /// The known finding of a checker that has this verdict.
    pub fn find(&self, checker: &str, verdict: Verdict) -> Option<&KnownFinding> {
        self.known.iter().find(|known| known.checker == checker && known.verdict == verdict)
    }
}

/// The seeds that had a finding in every repetition.
fn seeds_of_every_repetition(ran: &CellRuns<'_>, finding: &Finding) -> Vec<u64> {
    let mut seeds = Vec::new();
    for same_seed in finding.seeds.chunk_by(|previous, next| previous == next) {
        let seed = same_seed[0];
        if ran.runs.get(&seed).is_some_and(|repetitions| repetitions.len() == same_seed.len()) {
            seeds.push(seed);
        }
    }
    seeds
}

#[cfg(test)]
mod tests;
