//! Compares a campaign with its baseline, or with its runs of the base commit.

use ordalia_history::verdict::Verdict;
use ordalia_history::verdict::text::many;
use ordalia_store::metrics::Proportion;
use ordalia_store::record::RunInfo;
use serde::{Deserialize, Serialize};

use crate::gate::baseline::{Baseline, CellBaseline};
use crate::gate::cell_runs::{CellRuns, controller_delay_us};
use crate::gate::change::{Change, Decision, Obstacle, Reference, Sample};
use crate::gate::changed::ChangedCell;
use crate::gate::issue::{CellChanges, GateIssue, GateReport};
use crate::gate::known::{KnownFinding, violation_size};
use crate::gate::metric::{Basis, Metric, Quantity};
use crate::gate::strength::{TestStrength, has_become_rare};
use crate::{CheckerVerdict, Finding, Row, Summary};

/// The minimum number of runs for a native cell to pass. A regression in a third of the runs then appears 97 % of the time.
pub(super) const MIN_RUNS: u64 = 9;

/// An undecided cell gets no further round once it has this many runs and [`MIN_ROUNDS`] rounds.
pub(super) const MAX_RUNS: u64 = 120;

/// The number of rounds that an undecided cell gets, however many seeds it has.
const MIN_ROUNDS: u64 = 10;

/// The gate gives up on a cell once an overloaded machine has spoiled this many of its runs, and most of them.
const MAX_SPOILED_RUNS: u64 = 2 * MIN_RUNS;

/// A machine is busier than in the baseline if the controller's delay exceeds the baseline's longest by this factor. It hardly varies when idle.
const BUSIER_FACTOR: f64 = 1.1;

/// The same for another machine, whose timers may be less precise even when it is idle.
const OTHER_MACHINE_BUSIER_FACTOR: f64 = 2.0;

/// What a gate compares its campaign with.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Expectations {
    /// The baseline. It has no cells if the gate relies on the base commit alone.
    pub baseline: Baseline,
    /// The cells that differ from the baseline's.
    pub changed: Vec<ChangedCell>,
    /// Whether every machine counts as the one that has recorded the baseline.
    pub any_machine: bool,
}

impl Expectations {
    /// Returns true if the gate runs the cell with this name.
    pub fn covers(&self, cell: &str) -> bool {
        self.changed.iter().all(|changed| changed.cell != cell)
    }

    /// Compares the results of a campaign that ran on `machine`.
    pub fn compare(&self, summary: &Summary, machine: &str) -> GateReport {
        let mut report = GateReport::default();
        let cells = CellRuns::all(summary);
        for all in cells.iter().filter(|all| all.cell.cell.base_of.is_none() && self.covers(all.name())) {
            // A cell without a baseline has no known findings and no metrics to compare.
            let nothing = CellBaseline::default();
            let baseline = self.baseline.cells.get(all.name()).unwrap_or(&nothing);
            let base = cells.iter().find(|base| base.cell.cell.base_of.as_deref() == Some(all.name()));
            let basis = match base {
                Some(_) => Basis::Base,
                None if self.any_machine || all.has_virtual_time() || machine == self.baseline.machine => {
                    Basis::SameMachine
                }
                None => Basis::OtherMachine,
            };
            if base.is_none() && !self.baseline.cells.contains_key(all.name()) {
                report.lacks_latency = true;
                report.notes.push(format!(
                    "{} has neither a target file nor a baseline, so only its verdicts count",
                    all.name()
                ));
            } else if basis == Basis::OtherMachine {
                report.lacks_latency = true;
                let note = format!(
                    "recovery time and latency of real runs were not compared: the baseline was measured with a different \
                     build profile or on another machine, {}; use --base to compare them with the base commit",
                    self.baseline.machine
                );
                report.notes.extend(Some(note).filter(|note| !report.notes.contains(note)));
            }

            let cell_runs = &all.without_stalled();
            let measured = &cell_runs.filter(|run| match base {
                Some(base) => base.partner_of(run).is_some_and(|partner| is_fair_pair(run, partner)),
                None => !is_overloaded(run, baseline.controller_delay_us),
            });
            let mut comparison = Comparison {
                all,
                cell_runs,
                measured,
                baseline,
                base,
                basis,
                report: &mut report,
                issues: Vec::new(),
                changes: Vec::new(),
            };
            comparison.run();
            comparison.finish();
        }
        if self.baseline.cells.values().any(|cell| cell.version_3.is_some()) {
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
        report.issues.extend(self.changed.iter().cloned().map(GateIssue::Changed));
        report.issues.extend(summary.gaps.iter().cloned().map(GateIssue::Gap));
        report.issues.sort_by_key(|issue| std::cmp::Reverse(issue.verdict()));
        report
    }
}

/// Returns true if a run of the base commit has served requests for its whole load.
fn has_served(run: &Row) -> bool {
    run.metrics.as_ref().is_some_and(|metrics| metrics.ok > 0 && !metrics.stopped_early)
}

fn is_fair_pair(run: &Row, base: &Row) -> bool {
    has_served(base) && !is_overloaded(run, None) && !is_overloaded(base, None)
}

/// Returns true if a run's machine was overloaded, and much busier than when the baseline was recorded.
fn is_overloaded(run: &Row, baseline_delay_us: Option<u64>) -> bool {
    let limit_us = baseline_delay_us.map(|delay_us| delay_us.saturating_mul(2));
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
    /// The runs of the base commit, if the gate has made any.
    base: Option<&'a CellRuns<'a>>,
    basis: Basis,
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
        self.check_base();
        for quantity in Quantity::all(self.all.rows()) {
            self.compare_metric(&quantity);
        }
        // No budget would help a cell that cannot pass.
        if !self.cannot_pass() && self.check_sample_size() {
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
            self.report.reruns.insert(cell.clone());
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
        let runs = || self.all.rows().chain(self.base.into_iter().flat_map(CellRuns::rows));
        self.report.wall_ms.insert(cell.clone(), runs().map(|run| run.wall_ms).fold(0, u64::saturating_add));
        self.report.runs += runs().count() as u64;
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
        if self.cannot_pass() {
            let is_open =
                |change: &Change| change.decision == Decision::Suspected && change.obstacle.is_none();
            return self.changes.iter().any(|(_, change)| is_open(change));
        }
        self.issues.iter().any(GateIssue::needs_more_runs)
    }

    fn cannot_pass(&self) -> bool {
        self.issues
            .iter()
            .any(|issue| matches!(issue, GateIssue::NewFinding { .. } | GateIssue::BaseFailed { .. }))
    }

    /// Reports a base commit that has served no requests in any run.
    fn check_base(&mut self) {
        let Some(base) = self.base.filter(|base| !base.rows().any(has_served)) else { return };
        if let Some(run) = base.rows().next() {
            let why = run.why().unwrap_or_else(|| "no operation succeeded".to_owned());
            self.issues.push(GateIssue::BaseFailed { cell: self.cell(), why });
        }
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
    fn add_change(&mut self, name: String, change: Change, score: impl Fn(&Row) -> f64) {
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
            if known.sizes.is_empty() {
                self.issues
                    .push(GateIssue::UnmeasuredFinding { cell: self.cell(), checker: known.checker.clone() });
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
        if known.sizes.is_empty() {
            return self
                .report
                .notes
                .push(format!("the accepted {} finding did not occur in {cell}", known.checker));
        }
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
        let first = unknown.rows().find_map(|run| unexcused(run, baseline));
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
        // The budget may end between the two runs of a pair.
        let unpaired =
            self.all.rows().filter(|run| self.base.is_some_and(|base| base.partner_of(run).is_none()));
        let spoiled = self.all.count() - runs - unpaired.count() as u64;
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

    fn compare_metric(&mut self, quantity: &Quantity) {
        let Some(scale) = quantity.scale(self.basis) else { return };
        let change = match self.base {
            None => self.baseline.compare(quantity, self.measured, self.basis),
            Some(base) => {
                let accepted = |name: &'static str| {
                    self.baseline.accepted_regressions.iter().any(|accepted| accepted.metric == name)
                };
                // A baseline has no p10 latency, so it is accepted together with the median.
                if matches!(quantity, Quantity::P10Ms) && accepted(Metric::P50Ms.name()) {
                    return;
                }
                let transform = scale.transform;
                let mut allowed = 0.0;
                for accepted in self
                    .baseline
                    .accepted_regressions
                    .iter()
                    .filter(|accepted| accepted.metric == quantity.name())
                {
                    allowed += transform.score(accepted.now) - transform.score(accepted.before);
                    let [before, now] = [accepted.before, accepted.now].map(|value| scale.unit.text(value));
                    self.report.known.push(format!(
                        "the {} of {} has changed from {before} to {now}, so the base's values are scaled alike: {}",
                        accepted.metric,
                        self.all.name(),
                        accepted.reason
                    ));
                }
                let before = |run: &Row| {
                    Some(transform.value(transform.score(quantity.measure(base.partner_of(run)?)?) + allowed))
                };
                let sample = |run: &Row| {
                    Some(Sample { seed: run.seed, value: quantity.measure(run)?, base: Some(before(run)?) })
                };
                let samples = Vec::from_iter(self.measured.rows().filter_map(sample));
                let reference =
                    Reference::new(scale, &self.measured.values(before), self.all.has_virtual_time());
                reference.and_then(|reference| reference.compare(&samples))
            }
        };
        let Some(mut change) = change else { return };
        if change.decision == Decision::Regressed && quantity.depends_on_machine() {
            self.confirm_in_calm_runs(quantity, &mut change);
        }
        let score = |run: &Row| quantity.measure(run).map_or(f64::MIN, |value| scale.transform.score(value));
        self.add_change(quantity.name().to_owned(), change, score);
    }

    /// Turns a regression into a suspicion, unless it also shows in the runs whose machine was no busier than the baseline's.
    fn confirm_in_calm_runs(&self, quantity: &Quantity, change: &mut Change) {
        let factor = match self.basis {
            // Both runs of a pair have the same load.
            Basis::Base => return,
            Basis::SameMachine => BUSIER_FACTOR,
            Basis::OtherMachine => OTHER_MACHINE_BUSIER_FACTOR,
        };
        let before_us = self.baseline.longest_controller_delay_us.or(self.baseline.controller_delay_us);
        let Some(limit_us) = before_us.map(|delay_us| (factor * delay_us as f64) as u64) else { return };
        let calm = self.measured.filter(|run| controller_delay_us(run) <= Some(limit_us));
        let may_confirm = match self.baseline.compare(quantity, &calm, self.basis).map(|calm| calm.decision) {
            Some(Decision::Regressed) => return,
            Some(Decision::Suspected | Decision::Undecided) => 2 * calm.count() >= self.measured.count(),
            Some(Decision::Passed) | None => false,
        };
        change.decision = Decision::Suspected;
        change.obstacle = (!may_confirm).then_some(Obstacle::BusierMachine);
    }
}

/// Returns an unknown judgement of a run, unless the run is thin or an accepted violation explains it.
fn unexcused<'r>(run: &'r Row, baseline: &CellBaseline) -> Option<&'r CheckerVerdict> {
    if run.is_thin() {
        return None;
    }
    let is_excused = |checked: &CheckerVerdict| {
        run.verdict == Verdict::Invalid
            && (baseline.undecided_by_violations.contains(&checked.checker)
                || checked.kinds.contains(ordalia_history::verdict::Finding::TOO_FEW)
                || checked.is_due_to_stall())
    };
    run.not_valid.iter().find(|checked| checked.verdict == Verdict::Unknown && !is_excused(checked))
}

#[cfg(test)]
mod tests;
