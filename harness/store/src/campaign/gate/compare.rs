//! Compares a campaign with its baseline.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::verdict::Verdict;

use crate::campaign::gate::baseline::{Baseline, CellBaseline, KnownFinding};
use crate::campaign::gate::cell_runs::CellRuns;
use crate::campaign::gate::metric::Metric;
use crate::campaign::gate::noise::{self, Change, Worsening};
use crate::campaign::{Finding, Summary};
use crate::shard::Gap;

/// A reason not to merge a change.
#[derive(Clone, Debug, PartialEq)]
pub enum Concern {
    /// A new finding, or a known one with a worse verdict.
    NewFinding {
        /// The name of the cell.
        cell: String,
        /// The name of the target in that cell.
        target: String,
        /// The finding that the baseline does not list.
        finding: Finding,
        /// The number of runs of the cell.
        runs: usize,
    },
    /// A metric is worse by more than the noise.
    Worse {
        /// The name of the cell.
        cell: String,
        /// The metric that became worse.
        metric: Metric,
        /// The values before and now.
        worsening: Worsening,
    },
    /// A known finding was not found again, although a seed was run that had always found it.
    MissingFinding {
        /// The name of the cell.
        cell: String,
        /// The name of the checker that reported the finding.
        checker: String,
        /// Why the baseline accepts the finding.
        reason: String,
        /// The number of runs of the cell.
        runs: usize,
    },
    /// No run of a cell was completed: the time limit was too short, or the campaign was interrupted.
    NotRun {
        /// The name of the cell.
        cell: String,
    },
    /// A shard is missing or damaged. Unlike a budget, this was not intended, so it counts even if each cell has runs.
    Gap(Gap),
}

impl Concern {
    /// The effect of the concern on the verdict. If a finding is missing or a cell was not run, it is unknown whether the
    /// checks would have found anything.
    pub fn verdict(&self) -> Verdict {
        match self {
            Self::NewFinding { finding, .. } => finding.verdict,
            Self::Worse { .. } => Verdict::Invalid,
            Self::MissingFinding { .. } | Self::NotRun { .. } | Self::Gap(_) => Verdict::Unknown,
        }
    }

    /// The name of the cell that the concern is about, or `shards` for a gap.
    pub fn cell(&self) -> &str {
        match self {
            Self::NewFinding { cell, .. }
            | Self::Worse { cell, .. }
            | Self::MissingFinding { cell, .. }
            | Self::NotRun { cell } => cell,
            Self::Gap(_) => "shards",
        }
    }
}

/// A known finding that was found again.
#[derive(Clone, Debug, PartialEq)]
pub struct KnownFound {
    /// The name of the cell.
    pub cell: String,
    /// The name of the checker that reported the finding.
    pub checker: String,
    /// Why the baseline accepts the finding.
    pub reason: String,
}

/// The result of a comparison with a baseline.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct GateReport {
    /// The concerns, the worst first.
    pub concerns: Vec<Concern>,
    /// The known findings that were found again.
    pub known: Vec<KnownFound>,
    /// Notes about what was not compared, and why.
    pub notes: Vec<String>,
    /// The cells with completed runs, in order.
    pub cells: Vec<String>,
    /// The number of compared metrics.
    pub compared: usize,
    /// The number of completed runs.
    pub done: u64,
    /// The number of runs in the campaign.
    pub planned: u64,
    /// The time of the runs of each cell, in milliseconds.
    pub wall_ms: BTreeMap<String, u64>,
    /// The directory of results, or its address, for links to reports.
    pub results: String,
}

impl GateReport {
    /// The link to the report of a finding, if its run is stored.
    pub(crate) fn link(&self, concern: &Concern) -> Option<String> {
        let Concern::NewFinding { finding, .. } = concern else { return None };
        Some(format!(
            "{}/{}/report/index.html",
            self.results.trim_end_matches('/'),
            finding.first.directory.as_ref()?
        ))
    }

    /// The time of the runs of one cell, or of all, in seconds.
    pub(crate) fn seconds(&self, cell: Option<&str>) -> f64 {
        self.wall_ms
            .iter()
            .filter(|(name, _)| cell.is_none_or(|cell| cell == *name))
            .fold(0.0, |sum, (_, ms)| sum + *ms as f64 / 1e3)
    }

    /// Whether a metric of the cell is worse.
    pub fn is_worse(&self, name: &str) -> bool {
        self.concerns.iter().any(|concern| matches!(concern, Concern::Worse { cell, .. } if cell == name))
    }

    /// The verdict of the worst concern.
    pub fn verdict(&self) -> Verdict {
        self.concerns.iter().map(Concern::verdict).max().unwrap_or_default()
    }
}

/// Compares the results of a campaign with a baseline. `again` are further rounds of some of its real runs, so that the
/// median counts. `machine` is where it ran. `None` means the machine of the baseline.
pub fn compare(
    summary: &Summary,
    again: &[Summary],
    baseline: &Baseline,
    machine: Option<&str>,
) -> GateReport {
    let mut report =
        GateReport { done: summary.totals.done, planned: summary.totals.jobs, ..GateReport::default() };
    let same_machine = machine.is_none_or(|machine| machine == baseline.machine);
    let mut cells = CellRuns::of(summary);
    for round in again {
        cells.iter_mut().zip(CellRuns::of(round)).for_each(|(cell, round)| cell.add(round));
    }
    for ran in cells {
        // A cell without a baseline has no known findings and no metrics to compare.
        let nothing = CellBaseline::default();
        let known = baseline.cells.get(ran.name()).unwrap_or(&nothing);
        report.cell(&ran, known, same_machine);
    }
    if !same_machine {
        report.notes.push(format!(
            "metrics of real runs were not compared: the baseline was measured with another kind of build or on another machine, {}",
            baseline.machine
        ));
    }
    report.concerns.extend(summary.gaps.iter().cloned().map(Concern::Gap));
    report.concerns.sort_by_key(|concern| std::cmp::Reverse(concern.verdict()));
    report
}

impl GateReport {
    fn cell(&mut self, ran: &CellRuns<'_>, known: &CellBaseline, same_machine: bool) {
        let cell = ran.name().to_owned();
        if ran.runs.is_empty() {
            return self.concerns.push(Concern::NotRun { cell });
        }
        self.cells.push(cell.clone());
        self.wall_ms.insert(
            cell.clone(),
            ran.runs.values().flatten().map(|run| run.wall_ms).fold(0, u64::saturating_add),
        );
        let listed: BTreeMap<&str, &KnownFinding> =
            known.known.iter().map(|known| (known.checker.as_str(), known)).collect();
        // A run that ends at a violation leaves other checkers undecided, and has bad metrics. These are no further findings.
        let mut violated = BTreeSet::<&u64>::new();
        for &finding in &ran.findings {
            match listed.get(finding.checker.as_str()) {
                Some(known) if finding.verdict <= known.verdict => {
                    let (checker, reason) = (known.checker.clone(), known.reason.clone());
                    self.known.push(KnownFound { cell: cell.clone(), checker, reason });
                }
                _ if finding.verdict == Verdict::Unknown
                    && finding.seeds.iter().all(|seed| violated.contains(seed)) => {}
                _ => {
                    if finding.verdict == Verdict::Invalid {
                        violated.extend(&finding.seeds);
                    }
                    let (finding, runs) = (finding.clone(), ran.runs.len());
                    self.concerns.push(Concern::NewFinding {
                        cell: cell.clone(),
                        target: ran.cell.cell.plan.target.clone(),
                        finding,
                        runs,
                    });
                }
            }
        }
        listed.values().filter(|known| is_missing(ran, known)).for_each(|known| {
            let (checker, reason) = (known.checker.clone(), known.reason.clone());
            let cell = cell.clone();
            self.concerns.push(Concern::MissingFinding { cell, checker, reason, runs: ran.runs.len() });
        });
        if violated.is_empty() && (ran.is_simulated() || same_machine) {
            Metric::ALL.into_iter().for_each(|metric| self.metric(ran, known, metric));
        }
    }

    fn metric(&mut self, ran: &CellRuns<'_>, known: &CellBaseline, metric: Metric) {
        let Some(before) = known.metrics.get(&metric) else { return };
        let now = ran.metric(metric);
        let compare = if ran.is_simulated() { noise::simulated } else { noise::real };
        let cell = ran.name().to_owned();
        match compare(metric, before, &now) {
            Change::Noise => self.compared += 1,
            Change::Worse(worsening) => {
                self.compared += 1;
                self.concerns.push(Concern::Worse { cell, metric, worsening });
            }
            Change::Unknown(why) => {
                self.notes.push(format!("{} of {cell} was not compared: {why}", metric.name()))
            }
        }
    }
}

/// Whether a known violation should have been found, but was not. An unknown verdict that can be decided now is no
/// loss.
fn is_missing(ran: &CellRuns<'_>, known: &KnownFinding) -> bool {
    known.verdict == Verdict::Invalid
        && ran.finding(&known.checker).is_none()
        && known.seeds.iter().any(|seed| ran.runs.contains_key(seed))
}

#[cfg(test)]
mod tests;
