//! Compares a campaign with its baseline.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::verdict::Verdict;

use crate::gate::baseline::{Baseline, CellBaseline};
use crate::gate::cell_runs::CellRuns;
use crate::gate::findings::Comparison;
use crate::gate::metric::Metric;
use crate::gate::noise::{self, BySeed, Change, Worsening};
use crate::gate::rates::RateTest;
use crate::shard::Gap;
use crate::{Finding, Summary, link_to_run};
use ordalia_store::metrics::Proportion;

/// The share of the seeds of each cell that must have been run for a pass.
const MIN_COVERAGE: f64 = 0.5;

/// A reason not to merge a change.
#[derive(Clone, Debug, PartialEq)]
pub enum Concern {
    /// A new finding, or a known one with a worse verdict or a new kind.
    NewFinding {
        /// The name of the cell.
        cell: String,
        /// The name of the target in that cell.
        target: String,
        /// The finding that the baseline does not list.
        finding: Finding,
        /// The new kind, if the baseline has other findings of this checker.
        kind: Option<String>,
        /// The number of runs of the cell.
        runs: u64,
    },
    /// A known finding comes in a larger share of the runs.
    MoreFrequent {
        /// The name of the cell.
        cell: String,
        /// The runs that have the finding now.
        finding: Finding,
        /// The kind that is more frequent. Absent if all findings of the checker were counted together.
        kind: Option<String>,
        /// The runs of the baseline that had the finding.
        before: Proportion,
        /// The runs that have it now.
        now: Proportion,
        /// False if the runs are too few to exclude chance, so that the result is unknown.
        is_significant: bool,
    },
    /// A metric is worse by more than the noise.
    Worse {
        /// The name of the cell.
        cell: String,
        /// The metric that became worse.
        metric: Metric,
        /// The seed that became worse. Absent if the median over all seeds did.
        seed: Option<u64>,
        /// The values before and now.
        worsening: Worsening,
        /// The delay of the controller, if that is worse too. The cause may then be the machine, so the result is unknown.
        controller_delay: Option<Worsening>,
    },
    /// A known finding was not found again, although it should have come.
    MissingFinding {
        /// The name of the cell.
        cell: String,
        /// The name of the checker that reported the finding.
        checker: String,
        /// Why the baseline accepts the finding.
        reason: String,
        /// The number of runs of the cell.
        runs: u64,
    },
    /// No run of a cell was completed: the time limit was too short, or the campaign was interrupted.
    NotRun {
        /// The name of the cell.
        cell: String,
    },
    /// Fewer than half of the seeds of a cell were run, so a regression may well have been missed.
    TooFewRuns {
        /// The name of the cell.
        cell: String,
        /// The seeds that were run, among all seeds of the cell.
        seeds: Proportion,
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
            Self::MoreFrequent { finding, is_significant: true, .. } => finding.verdict,
            Self::Worse { controller_delay: None, .. } => Verdict::Invalid,
            Self::MoreFrequent { .. }
            | Self::Worse { .. }
            | Self::MissingFinding { .. }
            | Self::NotRun { .. }
            | Self::TooFewRuns { .. }
            | Self::Gap(_) => Verdict::Unknown,
        }
    }

    /// The name of the cell that the concern is about, or `shards` for a gap.
    pub fn cell(&self) -> &str {
        match self {
            Self::NewFinding { cell, .. }
            | Self::MoreFrequent { cell, .. }
            | Self::TooFewRuns { cell, .. }
            | Self::Worse { cell, .. }
            | Self::MissingFinding { cell, .. }
            | Self::NotRun { cell } => cell,
            Self::Gap(_) => "shards",
        }
    }
}

/// The result of a comparison with a baseline.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct GateReport {
    /// The concerns, the worst first.
    pub concerns: Vec<Concern>,
    /// The cells whose metrics or rates look different from the baseline. Further rounds of real runs can confirm that.
    pub doubtful: BTreeSet<String>,
    /// One line for each finding that came about as often as the baseline accepts.
    pub known: Vec<String>,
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
        let (Concern::NewFinding { finding, .. } | Concern::MoreFrequent { finding, .. }) = concern else {
            return None;
        };
        let path = link_to_run(finding.first.directory.as_ref()?, Some(&finding.checker));
        Some(format!("{}/{path}", self.results.trim_end_matches('/')))
    }

    /// The time of the runs of one cell, or of all, in seconds.
    pub(crate) fn seconds(&self, cell: Option<&str>) -> f64 {
        self.wall_ms
            .iter()
            .filter(|(name, _)| cell.is_none_or(|cell| cell == *name))
            .fold(0.0, |sum, (_, ms)| sum + *ms as f64 / 1e3)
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
    let test = RateTest::new(baseline.known().map(|(_, known)| known.kinds.len().max(1)).sum());
    for ran in CellRuns::from_rounds(summary, again) {
        // A cell without a baseline has no known findings and no metrics to compare.
        let nothing = CellBaseline::default();
        let known = baseline.cells.get(ran.name()).unwrap_or(&nothing);
        report.cell(&ran, known, test, same_machine);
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
    fn cell(&mut self, ran: &CellRuns<'_>, known: &CellBaseline, test: RateTest, same_machine: bool) {
        let cell = ran.name().to_owned();
        if ran.runs.is_empty() {
            return self.concerns.push(Concern::NotRun { cell });
        }
        self.cells.push(cell.clone());
        self.wall_ms.insert(
            cell.clone(),
            ran.runs.values().flatten().map(|run| run.wall_ms).fold(0, u64::saturating_add),
        );
        self.check_coverage(ran);
        if ran.cell.cell.plan.deterministic {
            self.notes.push(format!(
                "the times of {cell} are virtual, so code that only computes more slowly passes"
            ));
        }
        // A run that ends at a violation has bad metrics.
        let has_regression = Comparison { ran, baseline: known, test }.report(self);
        if !has_regression && (ran.has_virtual_time() || same_machine) {
            for metric in Metric::OF_SYSTEM {
                self.metric(ran, known, metric);
            }
        }
    }

    /// Reports a cell of which only some seeds were run.
    fn check_coverage(&mut self, ran: &CellRuns<'_>) {
        let cell = ran.name().to_owned();
        let seeds = Proportion::new(ran.runs.len() as u64, ran.cell.cell.plan.seeds.iter().count() as u64);
        if seeds.rate() < MIN_COVERAGE {
            self.concerns.push(Concern::TooFewRuns { cell, seeds });
        } else if seeds.complement().count() > 0 {
            self.notes.push(format!("only {seeds} seeds of {cell} were run"));
        }
    }

    fn metric(&mut self, ran: &CellRuns<'_>, known: &CellBaseline, metric: Metric) {
        let Some(before) = known.metrics.get(&metric) else { return };
        let now = ran.metric(metric);
        let compare = if ran.has_virtual_time() { noise::simulated } else { noise::real };
        let cell = ran.name().to_owned();
        match compare(metric, before, &now) {
            Change::Noise => {
                self.compared += 1;
                if !ran.has_virtual_time() {
                    self.single_seeds(ran, known, metric, before);
                }
            }
            Change::Worse(worsening) => {
                self.compared += 1;
                self.doubtful.insert(cell.clone());
                let controller_delay = increased_delay(ran, known);
                self.concerns.push(Concern::Worse { cell, metric, seed: None, worsening, controller_delay });
            }
            Change::Unknown(why) => {
                self.notes.push(format!("{} of {cell} was not compared: {why}", metric.name()))
            }
        }
    }

    /// Reports a seed of real runs that is much worse, although the median over the seeds is not.
    fn single_seeds(&mut self, ran: &CellRuns<'_>, known: &CellBaseline, metric: Metric, before: &BySeed) {
        let now = ran.metric(metric);
        let Some((seed, worsening)) = noise::worst_seed(metric, before, &now) else { return };
        let cell = ran.name().to_owned();
        self.doubtful.insert(cell.clone());

        // One slow run is common on any machine.
        if now.get(&seed).map_or(0, Vec::len) < noise::MIN_REPETITIONS {
            self.notes.push(format!(
                "{} of {cell} was {} with seed {seed}, and {} before, but too few rounds were run to exclude chance",
                metric.name(),
                metric.text(worsening.now),
                metric.text(worsening.before)
            ));
            return;
        }
        let controller_delay = increased_delay(ran, known);
        self.concerns.push(Concern::Worse { cell, metric, seed: Some(seed), worsening, controller_delay });
    }
}

/// The delay of the controller, if it is longer than in the baseline by more than the noise.
fn increased_delay(ran: &CellRuns<'_>, known: &CellBaseline) -> Option<Worsening> {
    let metric = Metric::ControllerDelayMs;
    let before = known.metrics.get(&metric)?;
    match noise::real(metric, before, &ran.metric(metric)) {
        Change::Worse(worsening) => Some(worsening),
        Change::Noise | Change::Unknown(_) => None,
    }
}

#[cfg(test)]
mod tests;
