//! Compares a campaign with its baseline.

use ordalia_history::verdict::Verdict;
use ordalia_history::verdict::text::many;
use ordalia_judge::{TOO_FEW, may_hide_violation};

use crate::gate::baseline::{Baseline, CellBaseline};
use crate::gate::cell_runs::CellRuns;
use crate::gate::concern::{GateIssue, GateReport};
use crate::gate::metric::{Conditions, Metric};
use crate::gate::noise::{self, MetricChange, SeedLimits};
use crate::gate::rates::RateTest;
use crate::{CheckerVerdict, Finding, JobResult, Summary};
use ordalia_store::metrics::Proportion;

/// The number of runs of a native seed that must all show a change before it is reported.
pub const CONFIRMATIONS: usize = 5;

/// Compares a campaign's results with a baseline. `again` contains the rounds that reran some of the seeds.
/// `machine` identifies where the campaign ran; `None` means the baseline's machine.
pub fn compare(
    summary: &Summary,
    again: &[Summary],
    baseline: &Baseline,
    machine: Option<&str>,
) -> GateReport {
    let mut report =
        GateReport { done: summary.totals.done, planned: summary.totals.jobs, ..GateReport::default() };
    let is_same_machine = machine.is_none_or(|machine| machine == baseline.machine);
    let test = RateTest::new(baseline.known().map(|(_, known)| known.kinds.len().max(1)).sum());
    for ran in CellRuns::from_rounds(summary, again) {
        // A cell without a baseline has no known findings and no metrics to compare.
        let nothing = CellBaseline::default();
        let expected = baseline.cells.get(ran.name()).unwrap_or(&nothing);
        let repetitions = baseline.repetitions as u64;
        Comparison { ran: &ran, baseline: expected, repetitions, test, is_same_machine, report: &mut report }
            .run();
    }
    if !is_same_machine {
        report.notes.push(format!(
            "recovery and latency of real runs were not compared: the baseline was measured with a \
             different build profile or on another machine, {}",
            baseline.machine
        ));
    }
    report.concerns.extend(summary.gaps.iter().cloned().map(GateIssue::Gap));
    report.concerns.sort_by_key(|concern| std::cmp::Reverse(concern.verdict()));
    report
}

/// The comparison of one cell.
pub(super) struct Comparison<'a> {
    pub ran: &'a CellRuns<'a>,
    pub baseline: &'a CellBaseline,
    /// The number of runs of each native seed in the baseline.
    pub repetitions: u64,
    pub test: RateTest,
    is_same_machine: bool,
    pub report: &'a mut GateReport,
}

impl<'a> Comparison<'a> {
    fn run(&mut self) {
        let ran = self.ran;
        let cell = self.cell();
        if ran.runs.is_empty() {
            return self.report.concerns.push(GateIssue::NotRun { cell });
        }
        self.report.cells.push(cell.clone());
        let wall_ms = ran.runs.values().flatten().map(|run| run.wall_ms).fold(0, u64::saturating_add);
        self.report.wall_ms.insert(cell.clone(), wall_ms);
        if ran.cell.cell.plan.deterministic {
            let note =
                format!("{cell} runs in virtual time, so slowdowns in pure computation are not detected");
            self.report.notes.push(note);
        }

        // A run that ends at a violation has bad metrics, and leaves other checkers undecided.
        self.compare_violations();
        let has_failed =
            |concern: &GateIssue| concern.cell() == cell && concern.verdict() == Verdict::Invalid;
        if self.report.concerns.iter().any(has_failed) {
            return self.report.reruns.retain(|(name, _)| *name != cell);
        }
        self.check_coverage();
        self.compare_undecided();
        for metric in Metric::OF_SYSTEM {
            if ran.has_virtual_time() {
                self.compare_median(metric);
            } else {
                self.compare_seeds(metric);
            }
        }
    }

    /// The name of the cell.
    pub fn cell(&self) -> String {
        self.ran.name().to_owned()
    }

    /// Judges a change seed by seed. `change` returns the concern about a single run, if that run shows the change.
    ///
    /// One run without the change clears its seed. A seed whose runs all show it is rerun until there are [`CONFIRMATIONS`] of them.
    /// Only one seed is reported. `what` describes the change, for the note about seeds that were cleared.
    pub fn confirm(
        &mut self,
        what: &str,
        runs: impl IntoIterator<Item = (u64, Vec<&'a JobResult>)>,
        change: impl Fn(u64, &JobResult) -> Option<GateIssue>,
    ) {
        let mut cleared = Vec::new();
        let mut unconfirmed = Vec::new();
        for (seed, runs) in runs {
            let concerns: Vec<GateIssue> = runs.iter().filter_map(|run| change(seed, run)).collect();
            let is_cleared = concerns.len() < runs.len();
            let Some(concern) = concerns.into_iter().next() else { continue };
            if is_cleared {
                cleared.push(seed.to_string());
            } else if runs.len() >= CONFIRMATIONS || self.ran.has_virtual_time() {
                return self.report.concerns.push(concern);
            } else {
                unconfirmed.push((seed, concern));
            }
        }

        let cell = self.cell();
        if !cleared.is_empty() {
            let seeds = format!("{} ({})", many(cleared.len(), "seed"), cleared.join(", "));
            self.report.notes.push(format!(
                "{what} for {seeds} of {cell}, but not in every run, so this is treated as noise"
            ));
        }
        self.report.reruns.extend(unconfirmed.iter().map(|(seed, _)| (cell.clone(), *seed)));
        if let Some((_, concern)) = unconfirmed.into_iter().next() {
            self.report.concerns.push(GateIssue::Unconfirmed(Box::new(concern)));
        }
    }

    /// The concern about a finding that the baseline does not accept.
    pub fn new_finding(ran: &CellRuns<'_>, finding: Finding, kind: Option<String>) -> GateIssue {
        let cell = ran.name().to_owned();
        GateIssue::NewFinding {
            cell,
            target: ran.cell.cell.plan.target.clone(),
            finding,
            kind,
            runs: ran.count(),
        }
    }

    /// Reports seeds that were not run, and requirements that the runs do not meet together.
    fn check_coverage(&mut self) {
        let ran = self.ran;
        let cell = self.cell();
        let seeds = Proportion::new(ran.runs.len() as u64, ran.cell.cell.plan.seeds.len());
        if seeds.complement().count() > 0 {
            return self.report.concerns.push(GateIssue::TooFewRuns { cell, seeds });
        }
        let Some(coverage) = ran.coverage() else { return };
        self.report.notes.extend(coverage.describe_thin().map(|thin| format!("{cell} has {thin}")));
        if coverage.unmet.is_empty() {
            return;
        }

        // A busy machine can leave a native run thin, so a rerun may provide the evidence.
        for (seed, runs) in &ran.runs {
            if !ran.has_virtual_time()
                && runs.len() < CONFIRMATIONS
                && runs.iter().all(|run| run.verdict == Verdict::Unknown)
            {
                self.report.reruns.insert((cell.clone(), *seed));
            }
        }
        self.report.concerns.push(GateIssue::NotCovered { cell, unmet: coverage.unmet });
    }

    /// Reports a seed that no run could decide, and any run whose unknown verdict may hide a violation.
    fn compare_undecided(&mut self) {
        let ran = self.ran;
        let baseline = self.baseline;
        let concern = |seed, checked: &CheckerVerdict| {
            let first = ran.for_seed(seed).finding(&checked.checker, Verdict::Unknown, None)?.first;
            let in_all_seeds = ran.finding(&checked.checker, Verdict::Unknown, None)?;
            Some(Self::new_finding(ran, Finding { first, ..in_all_seeds }, None))
        };

        let is_lasting =
            |checked: &&CheckerVerdict| checked.kinds.iter().any(|kind| may_hide_violation(kind));
        for (seed, runs) in &ran.runs {
            if let Some(checked) = runs.iter().flat_map(|run| undecided(run, baseline)).find(is_lasting) {
                return self.report.concerns.extend(concern(*seed, checked));
            }
        }
        self.confirm("the verdict was unknown", ran.runs.clone(), |seed, run| {
            concern(seed, undecided(run, baseline).first()?)
        });
    }

    /// Compares a metric of native runs.
    fn compare_seeds(&mut self, metric: Metric) {
        let Some(limits) = SeedLimits::new(metric, self.baseline) else { return };
        if !self.is_same_machine && metric != Metric::ResponseRate {
            return;
        }
        let mut runs = self.ran.decided().runs;
        for seed_runs in runs.values_mut() {
            seed_runs.retain(|run| metric.measure(run).is_some());
        }
        let cell = self.cell();
        let baseline = self.baseline;
        let is_same_machine = self.is_same_machine;
        let is_busier = |seed, run: &JobResult| is_same_machine && noise::is_busier(baseline, seed, run);
        let busier =
            runs.iter().flat_map(|(seed, runs)| runs.iter().filter(|run| is_busier(*seed, run))).count();
        if busier > 0 && metric == Metric::ResponseRate {
            let runs = many(busier, "run");
            let note = format!(
                "in {runs} of {cell}, the machine was busier than when the baseline was recorded, so \
                 wider limits applied"
            );
            self.report.notes.push(note);
        }

        self.report.compared += 1;
        self.confirm(&format!("{} regressed", metric.name()), runs, |seed, run| {
            let is_busier = is_busier(seed, run);
            let conditions =
                if is_same_machine && !is_busier { Conditions::Same } else { Conditions::Different };
            let worsening = limits.exceeded(seed, metric.measure(run)?, conditions)?;
            // A busy machine can make a system arbitrarily slow, but only an overloaded one makes it lose many more requests.
            let may_be_load =
                noise::is_overloaded(baseline, seed, run) || (is_busier && metric != Metric::ResponseRate);
            Some(GateIssue::Worse {
                cell: cell.clone(),
                metric,
                seed: Some(seed),
                worsening,
                may_be_load,
                reproduce: Some(run.reproduce.clone()),
            })
        });
    }

    /// Compares a metric of runs in virtual time.
    fn compare_median(&mut self, metric: Metric) {
        let Some(before) = self.baseline.metrics.get(&metric) else { return };
        let cell = self.cell();
        match noise::simulated(metric, before, &self.ran.decided().metric(metric)) {
            MetricChange::Noise => self.report.compared += 1,
            MetricChange::Worse(worsening) => {
                self.report.compared += 1;
                self.report.concerns.push(GateIssue::Worse {
                    cell,
                    metric,
                    seed: None,
                    worsening,
                    may_be_load: false,
                    reproduce: None,
                });
            }
            MetricChange::Unknown(why) => {
                let note = format!("not all metrics of {cell} were compared: {why}");
                if !self.report.notes.contains(&note) {
                    self.report.notes.push(note);
                }
            }
        }
    }
}

/// The unknown judgements of a run that neither other seeds nor a known violation can excuse.
fn undecided<'r>(run: &'r JobResult, baseline: &CellBaseline) -> Vec<&'r CheckerVerdict> {
    if run.is_thin() {
        return Vec::new();
    }
    let is_excused = |checked: &CheckerVerdict| {
        run.verdict == Verdict::Invalid
            && (baseline.undecided_by_violations.contains(&checked.checker)
                || checked.kinds.contains(TOO_FEW))
    };
    run.not_valid
        .iter()
        .filter(|checked| checked.verdict == Verdict::Unknown && !is_excused(checked))
        .collect()
}

#[cfg(test)]
mod tests;
