//! The baseline file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use ordalia_history::verdict::Verdict;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::Finding;
use crate::gate::cell_runs::CellRuns;
use crate::gate::metric::Metric;
use crate::gate::noise::ValuesBySeed;
use crate::gate::rates::{RateChange, RateTest};
use ordalia_store::metrics::Proportion;
use ordalia_store::plan::{SettingsTable, TestPlan};
use ordalia_store::record::{ConfinedPath, RecordError, read_json, write_json};

/// The version of the file format. Other versions are not read.
pub const VERSION: u32 = 3;

/// The expected results of a campaign.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Baseline {
    /// The version of the file's format: [`VERSION`].
    pub version: u32,
    /// The campaign's file, relative to the baseline's directory.
    pub campaign: String,
    /// The checksum of the campaign's matrix.
    pub plan: String,
    /// The Ordalia version that wrote the baseline, for information only.
    pub ordalia: String,
    /// The machine on which the baseline was measured. The times of native runs are compared only on the same machine,
    /// because the speed of machines differs by more than the noise.
    pub machine: String,
    /// The number of runs of each native seed.
    pub repetitions: usize,
    /// The expected results of each cell, by its name.
    pub cells: BTreeMap<String, CellBaseline>,
}

/// The expected results of one cell.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct CellBaseline {
    /// The calibrated timing, including the preload. The gate generates its schedules from these values
    /// instead of recalibrating. Absent if the cell needs no calibration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timing: Option<SettingsTable>,
    /// The known violations.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub known: Vec<KnownFinding>,
    /// The checkers that could not decide a run with a known violation, for example because the violation ended that run.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub undecided_by_violations: BTreeSet<String>,
    /// The number of runs.
    pub ran: u64,
    /// The number of runs that were not valid. Cells with many of them run first if time is limited.
    pub failed: u64,
    /// The metrics for each seed, in repetition order.
    pub metrics: BTreeMap<Metric, ValuesBySeed>,
}

/// A known violation. An unknown verdict cannot be accepted.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct KnownFinding {
    /// The name of the checker that reports the finding.
    pub checker: String,
    /// Why the finding is accepted.
    pub reason: String,
    /// The number of runs with the finding, among the [runs of the cell](CellBaseline::ran).
    pub count: u64,
    /// The kinds of the finding, such as `stale-read`, each with the number of runs that had it.
    pub kinds: BTreeMap<String, u64>,
    /// The number of runs that produced the finding, by seed.
    pub seeds: BTreeMap<u64, u64>,
}

/// Why a baseline cannot be used.
#[derive(Debug, Error)]
pub enum BaselineError {
    /// The baseline file cannot be read or written.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// The baseline uses a different format version.
    #[error(
        "{}: expected a baseline of version {VERSION}, found {found}; add --update to this command to \
         regenerate it",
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
        "{}: the cells or settings in {campaign} have changed since the baseline was recorded: \
         expected checksum {plan}, found {found}; add --update to this command to regenerate the \
         baseline",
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
    #[error("{}: expected a reason for accepting the {checker} finding in {cell:?}, found none", path.display())]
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
            read_json(&ConfinedPath::new(path), "a baseline with a version field")?;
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

    /// Returns the recorded timings, keyed by cell name.
    pub fn timings(&self) -> BTreeMap<String, TestPlan> {
        let timing = |(name, cell): (&String, &CellBaseline)| Some((name.clone(), cell.timing.clone()?.0));
        self.cells.iter().filter_map(timing).collect()
    }

    /// Iterates over all known findings and their cell names.
    pub fn known(&self) -> impl Iterator<Item = (&str, &KnownFinding)> {
        self.cells.iter().flat_map(|(name, cell)| cell.known.iter().map(move |known| (name.as_str(), known)))
    }
}

/// A rate of a known violation that is higher than in the baseline.
pub(super) struct Rise {
    /// The runs that have the violation now.
    pub finding: Finding,
    /// The kind that is more frequent. Absent if all findings of the checker were counted together.
    pub kind: Option<String>,
    pub before: Proportion,
    pub now: Proportion,
    pub change: RateChange,
}

impl CellBaseline {
    /// Builds a cell's baseline from its [decided](CellRuns::decided) runs. `reason` returns the
    /// justification for accepting a violation. Violations without one are omitted, and are treated as new.
    pub fn new(ran: &CellRuns<'_>, reason: impl Fn(&Finding) -> Option<String>) -> Self {
        let mut cell = Self { ran: ran.count(), failed: ran.failed(), ..Self::default() };
        for finding in ran.violations() {
            let Some(reason) = reason(&finding) else { continue };
            let mut seeds = BTreeMap::new();
            for seed in &finding.seeds {
                *seeds.entry(*seed).or_default() += 1;
            }
            let kinds = ran.kinds(&finding);
            cell.known.push(KnownFinding {
                reason,
                count: finding.count,
                kinds,
                seeds,
                checker: finding.checker,
            });
        }
        for run in ran.runs.values().flatten().filter(|run| run.verdict == Verdict::Invalid) {
            let undecided = run.not_valid.iter().filter(|checked| checked.verdict == Verdict::Unknown);
            cell.undecided_by_violations.extend(undecided.map(|checked| checked.checker.clone()));
        }
        for metric in Metric::ALL {
            let values = ran.metric(metric);
            if !values.is_empty() {
                cell.metrics.insert(metric, values);
            }
        }
        cell
    }

    /// Returns the reason for accepting a violation in new runs. Returns `None` if the violation is not
    /// known, has a new kind, has spread to every run of another native seed, or has become more frequent.
    pub fn reason(&self, ran: &CellRuns<'_>, finding: &Finding) -> Option<&str> {
        let known = self.find(&finding.checker)?;
        let has_new_kind = ran.kinds(finding).keys().any(|kind| !known.kinds.contains_key(kind));
        let is_new_seed = |same: &[u64]| {
            !known.seeds.contains_key(&same[0]) && ran.for_seed(same[0]).count() == same.len() as u64
        };
        let has_spread = !ran.has_virtual_time() && finding.seeds.chunk_by(u64::eq).any(is_new_seed);
        let rise = self.largest_rise(known, ran, RateTest::new(known.kinds.len()));
        let has_risen = rise.is_some_and(|rise| rise.change >= RateChange::Undecided);
        (!has_new_kind && !has_spread && !has_risen).then_some(known.reason.as_str())
    }

    /// Returns the known violation for a checker.
    pub fn find(&self, checker: &str) -> Option<&KnownFinding> {
        self.known.iter().find(|known| known.checker == checker)
    }

    /// The rate that has risen most: a known violation's total, or one of its kinds. `None` if all are unchanged.
    pub(super) fn largest_rise(
        &self,
        known: &KnownFinding,
        ran: &CellRuns<'_>,
        test: RateTest,
    ) -> Option<Rise> {
        let of_kinds = known.kinds.iter().map(|(kind, count)| (Some(kind), *count));
        let mut rises = Vec::new();
        for (kind, count) in of_kinds.chain([(None, known.count)]) {
            let Some(finding) = ran.finding(&known.checker, Verdict::Invalid, kind.map(String::as_str))
            else {
                continue;
            };
            let before = Proportion::new(count, self.ran);
            let now = Proportion::new(finding.count, ran.count());
            rises.push(Rise { finding, kind: kind.cloned(), before, now, change: test.change(before, now) });
        }
        rises.into_iter().filter(|rise| rise.change > RateChange::Unchanged).max_by_key(|rise| rise.change)
    }
}

#[cfg(test)]
mod tests;
