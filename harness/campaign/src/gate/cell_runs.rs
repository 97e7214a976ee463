//! The completed runs of a cell.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::verdict::Verdict;
use ordalia_judge::{BatchVerdict, Ledger, may_hide_violation};

use crate::gate::change::ValuesBySeed;
use crate::{CellSummary, CheckerVerdict, Finding, Row, Summary};
use ordalia_store::plan::Engine;

/// A campaign cell's completed runs, from one or more rounds.
#[derive(Clone, Debug)]
pub struct CellRuns<'a> {
    /// The summary of the cell's results.
    pub cell: &'a CellSummary,
    /// The results by seed, in the order of the rounds. Each seed has at least one.
    pub runs: BTreeMap<u64, Vec<&'a Row>>,
}

impl<'a> CellRuns<'a> {
    /// Groups a campaign's runs by cell, in plan order.
    pub fn all(summary: &'a Summary) -> Vec<Self> {
        let mut runs: BTreeMap<&str, BTreeMap<u64, Vec<&Row>>> = BTreeMap::new();
        for run in &summary.runs {
            runs.entry(&run.cell).or_default().entry(run.seed).or_default().push(run);
        }
        let mut cells = Vec::new();
        for cell in &summary.cells {
            let runs = runs.remove(cell.cell.name.as_str()).unwrap_or_default();
            cells.push(Self { cell, runs });
        }
        cells
    }

    /// Iterates over the runs, by seed and round.
    pub fn rows(&self) -> impl Iterator<Item = &'a Row> {
        self.runs.values().flatten().copied()
    }

    /// Returns the run with the seed and the round of another cell's run.
    pub(super) fn partner_of(&self, run: &Row) -> Option<&'a Row> {
        self.runs.get(&run.seed)?.iter().copied().find(|own| own.round == run.round)
    }

    /// Returns the cell's name.
    pub fn name(&self) -> &'a str {
        &self.cell.cell.name
    }

    /// Returns true if the cell's runs are simulated or deterministic, and so depend on the seed rather than
    /// the machine.
    pub fn has_virtual_time(&self) -> bool {
        let plan = &self.cell.cell.plan;
        plan.engine() != Engine::Native
    }

    /// Returns the number of runs across all rounds.
    pub fn count(&self) -> u64 {
        self.rows().count() as u64
    }

    /// Returns the number of runs that were not valid.
    pub fn failed(&self) -> u64 {
        self.rows().filter(|run| run.verdict != Verdict::Valid).count() as u64
    }

    /// Returns a copy that contains only the matching runs.
    pub(super) fn filter(&self, keep: impl Fn(&Row) -> bool) -> Self {
        let mut runs = self.runs.clone();
        runs.retain(|_, seed_runs| {
            seed_runs.retain(|run| keep(run));
            !seed_runs.is_empty()
        });
        Self { runs, ..*self }
    }

    /// Returns a copy without the runs that are unknown because the controller stalled. They say nothing about the system, so
    /// they are the only runs that others may replace.
    #[must_use]
    pub fn without_stalled(&self) -> Self {
        self.filter(|run| {
            let mut kinds = run.not_valid.iter().flat_map(|checked| &checked.kinds);
            run.verdict != Verdict::Unknown
                || !run.not_valid.iter().any(CheckerVerdict::is_due_to_stall)
                || kinds.any(|kind| may_hide_violation(kind))
        })
    }

    /// Pools the evidence from all runs, as a campaign would.
    ///
    /// Returns `None` if no run is valid or thin, because a violation or an error may end a run before it has any evidence.
    pub fn coverage(&self) -> Option<BatchVerdict> {
        let mut ledger = Ledger::default();
        let mut has_passing_run = false;
        for run in self.rows() {
            has_passing_run |= run.verdict == Verdict::Valid || run.is_thin();
            ledger.add(run.verdict, run.coverage.as_deref());
        }
        has_passing_run.then(|| ledger.conclude())
    }

    /// Returns the checkers that reported this verdict in any run.
    pub fn checkers(&self, verdict: Verdict) -> BTreeSet<&'a str> {
        let verdicts = self.checker_verdicts().map(|(_, checked)| checked);
        verdicts
            .filter(|checked| checked.verdict == verdict)
            .map(|checked| checked.checker.as_str())
            .collect()
    }

    /// Returns the violations, grouped by checker. A seed is listed once per run that had the violation.
    pub fn violations(&self) -> Vec<Finding> {
        let checkers = self.checkers(Verdict::Invalid).into_iter();
        checkers.filter_map(|checker| self.finding(checker, Verdict::Invalid, None)).collect()
    }

    /// Returns the runs in which a checker reported this verdict, optionally restricted to one finding kind,
    /// or `None` if there are none.
    pub fn finding(&self, checker: &str, verdict: Verdict, kind: Option<&str>) -> Option<Finding> {
        let mut finding = None;
        for (run, checked) in self.checker_verdicts() {
            let has_kind = kind.is_none_or(|kind| checked.kinds.contains(kind));
            if checked.checker == checker && checked.verdict == verdict && has_kind {
                finding.get_or_insert_with(|| Finding::first(run, checked)).add(run);
            }
        }
        finding
    }

    /// Returns the kinds that a finding has in any run.
    pub fn kinds(&self, finding: &Finding) -> BTreeSet<String> {
        let mut kinds = BTreeSet::new();
        for (_, checked) in self.checker_verdicts() {
            if checked.checker == finding.checker && checked.verdict == finding.verdict {
                kinds.extend(checked.kinds.iter().cloned());
            }
        }
        kinds
    }

    /// Measures each run, omitting those without a value.
    pub(super) fn values(&self, measure: impl Fn(&Row) -> Option<f64>) -> ValuesBySeed {
        let values = |runs: &Vec<&Row>| Vec::from_iter(runs.iter().filter_map(|run| measure(run)));
        let by_seed = self.runs.iter().map(|(seed, runs)| (*seed, values(runs)));
        by_seed.filter(|(_, values)| !values.is_empty()).collect()
    }

    /// Each verdict of a checker that is not valid, with its run, in the order of the seeds.
    fn checker_verdicts(&self) -> impl Iterator<Item = (&'a Row, &'a CheckerVerdict)> {
        self.rows().flat_map(|run| run.not_valid.iter().map(move |checked| (run, checked)))
    }
}

/// Returns the mean lateness of the controller's timers in a native run.
pub(super) fn controller_delay_us(run: &Row) -> Option<u64> {
    run.metrics.as_ref()?.controller_delay_us
}
