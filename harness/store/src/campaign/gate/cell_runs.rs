//! The completed runs of a cell.

use std::collections::BTreeMap;

use ordalia_history::verdict::Verdict;

use crate::campaign::gate::metric::Metric;
use crate::campaign::gate::noise::BySeed;
use crate::campaign::{CellSummary, Finding, JobResult, Summary};
use crate::plan::Mode;

/// The completed runs of one cell of a campaign.
#[derive(Clone, Debug)]
pub struct CellRuns<'a> {
    /// The summary of the cell's results.
    pub cell: &'a CellSummary,
    /// The findings, the worst first.
    pub findings: Vec<&'a Finding>,
    /// The results by seed: one from each round.
    pub runs: BTreeMap<u64, Vec<&'a JobResult>>,
}

impl<'a> CellRuns<'a> {
    /// The cells of a campaign with their runs, in the order of its plan.
    pub fn of(summary: &'a Summary) -> Vec<Self> {
        let mut runs: BTreeMap<&str, BTreeMap<u64, Vec<&JobResult>>> = BTreeMap::new();
        for run in &summary.runs {
            runs.entry(&run.cell).or_default().entry(run.seed).or_default().push(&run.result);
        }
        let of_cell = |cell: &'a CellSummary| {
            let runs = runs.remove(cell.cell.name.as_str()).unwrap_or_default();
            Self { cell, findings: cell.findings.iter().collect(), runs }
        };
        summary.cells.iter().map(of_cell).collect()
    }

    /// Adds another round of the same cell.
    pub fn add(&mut self, round: Self) {
        for (seed, results) in round.runs {
            self.runs.entry(seed).or_default().extend(results);
        }
        for finding in round.findings {
            let is_same =
                |known: &&Finding| known.checker == finding.checker && known.verdict == finding.verdict;
            if !self.findings.iter().any(is_same) {
                self.findings.push(finding);
            }
        }
    }

    /// The cell's name.
    pub fn name(&self) -> &'a str {
        &self.cell.cell.name
    }

    /// Whether the runs of the cell are simulated.
    pub fn is_simulated(&self) -> bool {
        self.cell.cell.plan.mode == Mode::Sim
    }

    /// The finding of a checker, if it has one.
    pub fn finding(&self, checker: &str) -> Option<&'a Finding> {
        self.findings.iter().copied().find(|finding| finding.checker == checker)
    }

    /// The number of runs that were not valid.
    pub fn failed(&self) -> u64 {
        self.runs.values().flatten().filter(|run| run.verdict != Verdict::Valid).count() as u64
    }

    /// The values of a metric, by seed.
    pub fn metric(&self, metric: Metric) -> BySeed {
        let value = |run: &&JobResult| metric.of(run.metrics.as_ref()?);
        let values = |runs: &Vec<&JobResult>| runs.iter().filter_map(value).collect::<Vec<f64>>();
        let by_seed = self.runs.iter().map(|(seed, runs)| (*seed, values(runs)));
        by_seed.filter(|(_, values)| !values.is_empty()).collect()
    }
}
