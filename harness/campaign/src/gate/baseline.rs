//! The baseline file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use ordalia_history::verdict::Verdict;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::gate::cell_runs::{CellRuns, controller_delay_us};
use crate::gate::change::{Decision, ValuesBySeed};
use crate::gate::declarations::Declarations;
use crate::gate::known::KnownFinding;
use crate::gate::metric::Metric;
use crate::gate::strength::TestStrength;
use crate::gate::version_3::{self, Version3Cell};
use crate::{Finding, JobResult, Plan};
use ordalia_store::format::{Format, Migration, VersionKey};
use ordalia_store::plan::{Command, SettingsTable, TestPlan};
use ordalia_store::record::{ConfinedPath, RecordError, read_versioned, write_json};

/// The format of the baseline file.
pub const BASELINE: Format = Format {
    name: "baseline",
    file: "baseline.json",
    key: VersionKey::Version,
    oldest: 3,
    current: 4,
    migrations: &[Migration { from: 3, file: "baseline.json", apply: version_3::migrate }],
};

/// The expected results of a campaign.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Baseline {
    /// The version of the file's [format](BASELINE).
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
    /// The parts of the test that the target defines.
    #[serde(default, skip_serializing_if = "Declarations::is_empty")]
    pub declared: Declarations,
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
    /// The shortest controller delay in any run, in microseconds, which shows how busy the machine was. Absent in virtual time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub controller_delay_us: Option<u64>,
    /// How much the runs tested.
    pub strength: TestStrength,
    /// The metrics for each seed, in repetition order.
    pub metrics: BTreeMap<Metric, ValuesBySeed>,
    /// Present if the cell was measured for a baseline of version 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version_3: Option<Version3Cell>,
}

/// Why a baseline cannot be used.
#[derive(Debug, Error)]
pub enum BaselineError {
    /// The baseline file cannot be read or written.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// The baseline belongs to another matrix.
    #[error(
        "{}: the cells or settings in {} differ from the baseline's: expected checksum {expected}, found \
         {found}; update the baseline with: {} --campaign {}",
        path.display(),
        campaign.display(),
        update_command(path),
        Command::new([campaign.display().to_string().as_str()])
    )]
    Plan {
        /// The path of the baseline.
        path: PathBuf,
        /// The path of the campaign file.
        campaign: PathBuf,
        /// The checksum in the baseline.
        expected: String,
        /// The checksum of the campaign.
        found: String,
    },
    /// A target now defines a different test.
    #[error(
        "{}: the target of {cell:?} defines a different test than in the baseline: {}; if that is intended, \
         update the baseline with: {}",
        path.display(),
        differences.join("; "),
        update_command(path)
    )]
    Declarations {
        /// The path of the baseline.
        path: PathBuf,
        /// The name of the cell.
        cell: String,
        /// A description of each difference.
        differences: Vec<String>,
    },
    /// The baseline file does not exist.
    #[error("{}: expected a baseline, found no such file; record one with: {}", .0.display(), update_command(.0))]
    Missing(PathBuf),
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

fn update_command(path: &Path) -> Command {
    Command::new(["ordalia", "gate", "--baseline", &path.display().to_string(), "--update"])
}

impl Baseline {
    /// Reads a baseline.
    ///
    /// # Errors
    /// Fails if the file cannot be read, is from a newer version of Ordalia, or lists a finding without a reason.
    pub fn read(path: &Path) -> Result<Self, BaselineError> {
        if matches!(path.try_exists(), Ok(false)) {
            return Err(BaselineError::Missing(path.to_owned()));
        }
        let baseline: Self = read_versioned(&BASELINE, &ConfinedPath::new(path), "a baseline")?;
        for (cell, known) in baseline.known() {
            if known.reason.trim().is_empty() {
                let cell = cell.to_owned();
                let checker = known.checker.clone();
                return Err(BaselineError::Reason { path: path.to_owned(), cell, checker });
            }
        }
        Ok(baseline)
    }

    /// Gives the cells their names in `plan`. They differ only where version 3 did not record that a cell was deterministic.
    pub fn adopt_names(&mut self, plan: &Plan) {
        let names = BTreeSet::from_iter(plan.cells.iter().map(|cell| cell.name.as_str()));
        for name in &names {
            let Some(rest) = name.strip_prefix("deterministic ") else { continue };
            let native = format!("native {rest}");
            if !names.contains(native.as_str())
                && self.cells.get(&native).is_some_and(|cell| cell.version_3.is_some())
                && let Some(cell) = self.cells.remove(&native)
            {
                self.cells.entry((*name).to_owned()).or_insert(cell);
            }
        }
    }

    /// Checks that the baseline at `path` belongs to `plan`, the matrix in the `campaign` file.
    ///
    /// # Errors
    /// Fails if the baseline belongs to another matrix.
    pub fn check_plan(&self, path: &Path, campaign: &Path, plan: &Plan) -> Result<(), BaselineError> {
        let checksum = plan.portable_checksum(campaign);
        let version_3_cells = Option::<Vec<_>>::from_iter(
            plan.cells
                .iter()
                .map(|cell| Some((cell, self.cells.get(&cell.name)?.version_3.as_ref()?.name.as_str()))),
        );
        if self.plan == checksum
            || version_3_cells.is_some_and(|cells| version_3::has_checksum(&cells, campaign, &self.plan))
        {
            return Ok(());
        }
        Err(BaselineError::Plan {
            path: path.to_owned(),
            campaign: campaign.to_owned(),
            expected: self.plan.clone(),
            found: checksum,
        })
    }

    /// Checks that a cell's target still defines the test that the baseline at `path` measured.
    ///
    /// # Errors
    /// Fails if a default setting has changed, or if a custom check is gone.
    pub fn check_declarations(
        &self,
        path: &Path,
        cell: &str,
        now: &Declarations,
    ) -> Result<(), BaselineError> {
        let before = self.cells.get(cell).filter(|before| before.version_3.is_none());
        let Some(before) = before else { return Ok(()) };
        let differences = now.differences_from(&before.declared);
        if differences.is_empty() {
            return Ok(());
        }
        Err(BaselineError::Declarations { path: path.to_owned(), cell: cell.to_owned(), differences })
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

impl CellBaseline {
    /// Builds a cell's baseline from its runs. `reason` returns the
    /// justification for accepting a violation. Violations without one are omitted, and are treated as new.
    pub fn new(cell_runs: &CellRuns<'_>, reason: impl Fn(&Finding) -> Option<String>) -> Self {
        let mut cell = Self {
            ran: cell_runs.count(),
            failed: cell_runs.failed(),
            controller_delay_us: cell_runs
                .runs
                .values()
                .flatten()
                .filter_map(|run| controller_delay_us(run))
                .min(),
            strength: TestStrength::new(cell_runs),
            ..Self::default()
        };
        for finding in cell_runs.violations() {
            let Some(reason) = reason(&finding) else { continue };
            cell.known.push(KnownFinding::new(cell_runs, &finding, reason));
        }
        for run in cell_runs.runs.values().flatten().filter(|run| run.verdict == Verdict::Invalid) {
            let undecided = run.not_valid.iter().filter(|checked| checked.verdict == Verdict::Unknown);
            cell.undecided_by_violations.extend(undecided.map(|checked| checked.checker.clone()));
        }
        for metric in Metric::ALL {
            let values = cell_runs.values(|run| metric.measure(run));
            if !values.is_empty() {
                cell.metrics.insert(metric, values);
            }
        }
        cell
    }

    /// Returns the reason for accepting a violation in new runs. Returns `None` if the violation is not
    /// known, has a new kind, or appears to have become more frequent or larger.
    pub fn reason(&self, cell_runs: &CellRuns<'_>, finding: &Finding) -> Option<&str> {
        let known = self.find(&finding.checker)?;
        let is_worse = known
            .changes(cell_runs, finding)
            .iter()
            .any(|(_, change)| change.decision >= Decision::Suspected);
        (known.new_kind(cell_runs, finding).is_none() && !is_worse).then_some(known.reason.as_str())
    }

    /// Measures a metric of a new run in the same way as the baseline's runs.
    pub(super) fn measure(&self, metric: Metric, run: &JobResult) -> Option<f64> {
        if metric == Metric::P99Ms && self.version_3.is_some() {
            return Some(run.metrics.as_ref()?.latency?.invocation.p99_us / 1000.0);
        }
        metric.measure(run)
    }

    /// Returns the known violation for a checker.
    pub fn find(&self, checker: &str) -> Option<&KnownFinding> {
        self.known.iter().find(|known| known.checker == checker)
    }
}

#[cfg(test)]
mod tests;
