//! Compares a campaign with its baseline.

use ordalia_history::verdict::Verdict;
use ordalia_history::verdict::text::many;
use ordalia_judge::TOO_FEW;
use ordalia_store::metrics::Proportion;
use ordalia_store::record::RunInfo;

use crate::gate::baseline::{Baseline, CellBaseline};
use crate::gate::cell_runs::{CellRuns, controller_delay_us};
use crate::gate::change::{Change, Decision, Reference, Sample};
use crate::gate::issue::{CellChanges, GateIssue, GateReport};
use crate::gate::known::{KnownFinding, violation_size};
use crate::gate::metric::Metric;
use crate::gate::strength::{TestStrength, has_become_rare};
use crate::{CheckerVerdict, Finding, JobResult, Summary};

/// The minimum number of runs for a native cell to pass. A regression in a third of the runs then appears 97 % of the time.
pub(super) const MIN_RUNS: u64 = 9;

/// An undecided cell gets no further round once it has this many runs and [`MIN_ROUNDS`] rounds.
pub(super) const MAX_RUNS: u64 = 120;

/// The number of rounds that an undecided cell gets, however many seeds it has.
const MIN_ROUNDS: u64 = 10;

/// The gate gives up on a cell once an overloaded machine has spoiled this many of its runs, and most of them.
const MAX_SPOILED_RUNS: u64 = 2 * MIN_RUNS;

/// A machine is busier than in the baseline if the controller's delay has grown by this factor. It hardly varies when idle.
const BUSIER_FACTOR: f64 = 1.1;

/// Compares a campaign's results with a baseline. `again` contains the later rounds. `machine` identifies where the campaign
/// ran; `None` means the baseline's machine.
pub fn compare(
    summary: &Summary,
    again: &[Summary],
    baseline: &Baseline,
    machine: Option<&str>,
) -> GateReport {
    let mut report = GateReport::default();
    let is_same_machine = machine.is_none_or(|machine| machine == baseline.machine);
    let cells = CellRuns::from_rounds(summary, again);
    for all in &cells {
        // A cell without a baseline has no known findings and no metrics to compare.
        let nothing = CellBaseline::default();
        let baseline = baseline.cells.get(all.name()).unwrap_or(&nothing);
        let cell_runs = &all.without_stalled();
        let measured = &cell_runs.filter(|run| !is_overloaded(run, baseline));
        let mut comparison = Comparison {
            all,
            cell_runs,
            measured,
            baseline,
            is_same_machine,
            report: &mut report,
            issues: Vec::new(),
            changes: Vec::new(),
        };
        comparison.run();
        comparison.finish();
    }
    if !is_same_machine && cells.iter().any(|cell| !cell.has_virtual_time()) {
        report.notes.push(format!(
            "recovery time and latency of real runs were not compared: the baseline was measured with a \
             different build profile or on another machine, {}",
            baseline.machine
        ));
    }
    if baseline.cells.values().any(|cell| cell.version_3.is_some()) {
        report.notes.push(
            "error rate, missed failovers, median latency, the size of accepted findings and the strength of the \
             tests were not compared: the baseline has version 3, which lacks them; record them with --update"
                .to_owned(),
        );
    }

    // One regression decides the gate, so the open questions need no answer.
    if report.verdict() == Verdict::Invalid {
        report.reruns.clear();
        report.issues.retain(|issue| !issue.needs_more_runs());
    }
    report.issues.extend(summary.gaps.iter().cloned().map(GateIssue::Gap));
    report.issues.sort_by_key(|issue| std::cmp::Reverse(issue.verdict()));
    report
}

/// Returns true if a run's machine was overloaded, and much busier than when the baseline was recorded.
fn is_overloaded(run: &JobResult, baseline: &CellBaseline) -> bool {
    let limit_us = baseline.controller_delay_us.map(|delay_us| delay_us.saturating_mul(2));
    controller_delay_us(run) > limit_us.max(Some(RunInfo::OVERLOAD_DELAY_US))
}

/// The comparison of one cell.
struct Comparison<'a> {
    /// Every run of the cell.
    all: &'a CellRuns<'a>,
    /// The runs whose verdicts describe the system.
    cell_runs: &'a CellRuns<'a>,
    /// The runs whose metrics describe the system.
    measured: &'a CellRuns<'a>,
    baseline: &'a CellBaseline,
    is_same_machine: bool,
    report: &'a mut GateReport,
    issues: Vec<GateIssue>,
    changes: Vec<(String, Change)>,
}

impl Comparison<'_> {
    fn cell(&self) -> String {
        self.all.name().to_owned()
    }

    fn run(&mut self) {
        if self.all.runs.is_empty() {
            return self.issues.push(GateIssue::NotRun { cell: self.cell() });
        }
        if self.all.cell.cell.plan.is_deterministic() {
            let note = "runs in virtual time, so slowdowns in pure computation are not detected";
            self.report.notes.push(format!("{} {note}", self.cell()));
        }

        // A run that ends at a new violation has bad metrics, and leaves other checkers undecided.
        self.compare_violations();
        if self.issues.iter().any(|issue| matches!(issue, GateIssue::NewFinding { .. })) {
            return;
        }
        self.check_unknown_verdicts();
        for metric in Metric::ALL {
            self.compare_metric(metric);
        }
        if self.check_sample_size() {
            self.check_coverage();
            for known in &self.baseline.known {
                self.check_recurrence(known);
            }
        }
    }

    /// Adds the cell's results to the report.
    fn finish(mut self) {
        let cell = self.cell();
        // A round has every seed, because repeating only the suspicious ones would bias the means.
        if self.needs_another_round() {
            self.report.reruns.extend(self.all.cell.cell.plan.seeds.iter().map(|seed| (cell.clone(), seed)));
            for issue in &mut self.issues {
                if let GateIssue::Worse { is_cut_short, .. } = issue {
                    *is_cut_short = true;
                }
            }
        }
        self.report.issues.extend(self.issues);
        if self.all.runs.is_empty() {
            return;
        }
        let wall_ms = self.all.runs.values().flatten().map(|run| run.wall_ms).fold(0, u64::saturating_add);
        self.report.wall_ms.insert(cell.clone(), wall_ms);
        self.report.runs += self.all.count();
        self.report.cells.push(CellChanges { cell, runs: self.measured.count(), changes: self.changes });
    }

    fn needs_another_round(&self) -> bool {
        let runs = self.all.count();
        let is_exhausted = runs >= MAX_RUNS.max(MIN_ROUNDS * self.all.runs.len() as u64);
        let is_spoiled = runs - self.measured.count() >= MAX_SPOILED_RUNS.max(self.measured.count());
        if self.all.has_virtual_time() || is_exhausted || is_spoiled {
            return false;
        }
        // A cell that can no longer pass is continued only if it may still turn out to have regressed.
        if self.issues.iter().any(|issue| matches!(issue, GateIssue::NewFinding { .. })) {
            return self.changes.iter().any(|(_, change)| change.decision == Decision::Suspected);
        }
        self.issues.iter().any(GateIssue::needs_more_runs)
    }

    /// Reports a finding that the baseline does not accept.
    fn add_finding(&mut self, finding: Finding, kind: Option<String>) {
        let target = self.all.cell.cell.plan.target.clone();
        self.issues.push(GateIssue::NewFinding {
            cell: self.cell(),
            target,
            finding,
            kind,
            runs: self.all.count(),
        });
    }

    /// Records a comparison. `score` is higher for a worse run.
    fn add_change(&mut self, name: String, change: Change, score: impl Fn(&JobResult) -> f64) {
        if change.decision != Decision::Passed {
            let runs = self.cell_runs.runs[&change.worst_seed].iter();
            let worst = runs.max_by(|a, b| score(a).total_cmp(&score(b))).expect("the worst seed has a run");
            self.issues.push(GateIssue::Worse {
                cell: self.cell(),
                name: name.clone(),
                change,
                reproduce: worst.reproduce.clone(),
                directory: worst.directory.clone(),
                is_cut_short: false,
            });
        }
        self.changes.push((name, change));
    }

    /// Reports new violations, and accepted ones that have become more frequent or larger.
    fn compare_violations(&mut self) {
        for finding in self.cell_runs.violations() {
            let Some(known) = self.baseline.find(&finding.checker) else {
                self.add_finding(finding, None);
                continue;
            };
            if let Some(kind) = known.new_kind(self.cell_runs, &finding) {
                let of_kind = self.cell_runs.finding(&known.checker, Verdict::Invalid, Some(&kind));
                self.add_finding(of_kind.expect("a run has this kind"), Some(kind));
                continue;
            }
            for (name, change) in known.changes(self.cell_runs, &finding) {
                self.add_change(name, change, |run| violation_size(run, &known.checker));
            }
            self.report.known.push(self.describe_known(&finding, known));
        }
    }

    /// Describes an accepted violation in one line, including its kinds that no longer occur.
    fn describe_known(&self, finding: &Finding, known: &KnownFinding) -> String {
        let now = Proportion::new(finding.count, self.cell_runs.count());
        let before = known.frequency();
        let cell = self.cell_runs.name();
        let KnownFinding { checker, reason, .. } = known;
        let mut line = format!("{checker} is invalid in {now} runs of {cell} (baseline: {before}): {reason}");
        let kinds_now = self.cell_runs.kinds(finding);
        for kind in known.kinds.keys().filter(|kind| !kinds_now.contains(*kind)) {
            line += &format!("; {kind} no longer occurs in any run");
        }
        line
    }

    /// Reports an accepted violation that no run has now.
    fn check_recurrence(&mut self, known: &KnownFinding) {
        if self.cell_runs.finding(&known.checker, Verdict::Invalid, None).is_some() {
            return;
        }
        let cell = self.cell();
        let runs = self.cell_runs.count();
        let before = known.frequency();
        // Any change to the program changes all random choices in virtual time, so only native seeds keep their findings.
        let has_reliable_seed = !self.cell_runs.has_virtual_time() && known.has_reliable_seed();
        if has_reliable_seed || has_become_rare(before, Proportion::new(0, runs)) {
            let KnownFinding { checker, reason, .. } = known.clone();
            self.issues.push(GateIssue::MissingFinding { cell, checker, reason, runs });
        } else {
            self.report.notes.push(format!(
                "the {} finding in {cell} occurred in {before} runs before and in none of {runs} now, \
                 which could be due to chance; more seeds would show whether it is gone",
                known.checker
            ));
        }
    }

    /// Reports the first unknown verdict that neither other runs nor an accepted violation can excuse.
    fn check_unknown_verdicts(&mut self) {
        let baseline = self.baseline;
        let unknown = self.cell_runs.filter(|run| unexcused(run, baseline).is_some());
        let first = unknown.runs.values().flatten().find_map(|run| unexcused(run, baseline));
        if let Some(finding) =
            first.and_then(|checked| unknown.finding(&checked.checker, Verdict::Unknown, None))
        {
            self.add_finding(finding, None);
        }
    }

    /// Checks that the cell has enough runs to pass, and returns whether it does.
    fn check_sample_size(&mut self) -> bool {
        let cell = self.cell();
        let runs = self.measured.count();
        let spoiled = self.all.count() - runs;
        let seeds = Proportion::new(self.measured.runs.len() as u64, self.all.cell.cell.plan.seeds.len());
        if seeds.complement().count() > 0 || (runs < MIN_RUNS && !self.all.has_virtual_time()) {
            self.issues.push(GateIssue::TooFewRuns { cell, seeds, runs, spoiled });
            return false;
        }
        if spoiled > 0 {
            let spoiled = many(spoiled, "run");
            self.report.notes.push(format!(
                "the machine was overloaded during {spoiled} of {cell}, so others took their place"
            ));
        }
        true
    }

    /// Reports requirements that the runs do not meet together, and whatever only the baseline tested.
    fn check_coverage(&mut self) {
        let cell = self.cell();
        if let Some(coverage) = self.cell_runs.coverage() {
            self.report.notes.extend(coverage.describe_thin().map(|thin| format!("{cell} has {thin}")));
            if !coverage.unmet.is_empty() {
                return self.issues.push(GateIssue::NotCovered { cell, unmet: coverage.unmet });
            }
        }
        let shortfalls = TestStrength::new(self.measured).shortfalls(&self.baseline.strength);
        if !shortfalls.is_empty() {
            self.issues.push(GateIssue::Weaker { cell, shortfalls });
        }
    }

    fn compare_metric(&mut self, metric: Metric) {
        let is_exact = self.all.has_virtual_time();
        if metric.is_duration() && !is_exact && !self.is_same_machine {
            return;
        }
        let Some(before) = self.baseline.metrics.get(&metric) else { return };
        let Some(reference) = Reference::new(metric.scale(), before, is_exact) else { return };

        let mut samples = Vec::new();
        for (&seed, runs) in &self.measured.runs {
            for run in runs {
                let Some(value) = self.baseline.measure(metric, run) else { continue };
                let allowance = match self.added_delay_ms(run) {
                    Some(delay_ms) => metric.machine_allowance(reference.value(seed), delay_ms),
                    None => 0.0,
                };
                samples.push(Sample { seed, value, allowance });
            }
        }
        if let Some(change) = reference.compare(&samples) {
            let transform = metric.scale().transform;
            let baseline = self.baseline;
            let score = |run: &JobResult| {
                baseline.measure(metric, run).map_or(f64::MIN, |value| transform.score(value))
            };
            self.add_change(metric.name().to_owned(), change, score);
        }

        let busier = samples.iter().filter(|sample| sample.allowance > 0.0).count();
        if metric == Metric::P50Ms && busier > 0 {
            self.report.notes.push(format!(
                "in {} of {}, the machine was busier than in the baseline, so moderate slowdowns were \
                 attributed to it",
                many(busier, "run"),
                self.cell()
            ));
        }
    }

    /// Returns how much later the controller's timers fired than in the baseline, or `None` if the conditions were the same.
    fn added_delay_ms(&self, run: &JobResult) -> Option<f64> {
        if self.all.has_virtual_time() {
            return None;
        }
        if !self.is_same_machine {
            return Some(0.0);
        }
        let before_ms = self.baseline.controller_delay_us? as f64 / 1e3;
        let now_ms = controller_delay_us(run)? as f64 / 1e3;
        (now_ms > BUSIER_FACTOR * before_ms).then_some(now_ms - before_ms)
    }
}

/// Returns an unknown judgement of a run, unless the run is thin or an accepted violation explains it.
fn unexcused<'r>(run: &'r JobResult, baseline: &CellBaseline) -> Option<&'r CheckerVerdict> {
    if run.is_thin() {
        return None;
    }
    let is_excused = |checked: &CheckerVerdict| {
        run.verdict == Verdict::Invalid
            && (baseline.undecided_by_violations.contains(&checked.checker)
                || checked.kinds.contains(TOO_FEW)
                || checked.is_due_to_stall())
    };
    run.not_valid.iter().find(|checked| checked.verdict == Verdict::Unknown && !is_excused(checked))
}

#[cfg(test)]
mod tests;
