//! Compares the findings of a cell with those that its baseline knows: their checkers, their kinds and their rates.

use std::collections::BTreeSet;

use ordalia_history::verdict::Verdict;

use crate::Finding;
use crate::gate::baseline::{CellBaseline, KnownFinding};
use crate::gate::cell_runs::CellRuns;
use crate::gate::compare::{Concern, GateReport};
use crate::gate::rates::{RateChange, RateTest};
use ordalia_store::metrics::Proportion;

/// The comparison of one cell.
pub(super) struct Comparison<'a> {
    pub ran: &'a CellRuns<'a>,
    pub baseline: &'a CellBaseline,
    pub test: RateTest,
}

/// The rate of a finding, or of one of its kinds, in the baseline and now.
struct Rates {
    finding: Finding,
    kind: Option<String>,
    before: Proportion,
    now: Proportion,
}

impl Comparison<'_> {
    /// Adds the concerns and the notes about findings to the report. Returns true if the cell has a violation that is new or
    /// more frequent.
    pub(super) fn report(&self, report: &mut GateReport) -> bool {
        // A run that ends at a violation leaves other checkers undecided. These are no further findings.
        let mut violated = BTreeSet::new();
        for finding in self.ran.findings() {
            if finding.verdict == Verdict::Unknown && finding.seeds.iter().all(|seed| violated.contains(seed))
            {
                continue;
            }
            let seeds = finding.seeds.clone();
            if let Some(concern) = self.compare(finding, report) {
                if concern.verdict() == Verdict::Invalid {
                    violated.extend(seeds);
                }
                report.concerns.push(concern);
            }
        }
        for known in &self.baseline.known {
            self.look_for(known, report);
        }
        !violated.is_empty()
    }

    /// Returns the concern about a finding, unless the baseline knows it with these kinds and about this rate.
    fn compare(&self, finding: Finding, report: &mut GateReport) -> Option<Concern> {
        let Some(known) = self.baseline.find(&finding.checker, finding.verdict) else {
            return Some(self.new_finding(finding, None));
        };
        let mut all_rates = Vec::new();
        for kind in self.ran.kinds(&finding).into_keys() {
            let Some(of_kind) = self.ran.finding(&finding.checker, finding.verdict, Some(&kind)) else {
                continue;
            };
            match known.kinds.get(&kind) {
                Some(&count) => all_rates.push(self.rates(of_kind, Some(kind), count)),
                None => return Some(self.new_finding(of_kind, Some(kind))),
            }
        }
        let note = self.describe_known(&finding, known);
        // A run that ends at a violation leaves other checkers undecided, which is not worth a line.
        let is_invalid = |seed: &u64| self.ran.runs[seed].iter().any(|run| run.verdict == Verdict::Invalid);
        let is_consequence = finding.verdict == Verdict::Unknown && finding.seeds.iter().all(is_invalid);
        all_rates.push(self.rates(finding, None, known.count));
        let concern = self.compare_rates(all_rates, report);
        if concern.is_none() && !is_consequence {
            report.known.push(note);
        }
        concern
    }

    /// One line about a finding that the baseline accepts, with its kinds that no run has any more.
    fn describe_known(&self, finding: &Finding, known: &KnownFinding) -> String {
        let Finding { checker, verdict, count, .. } = finding;
        let now = Proportion::new(*count, self.ran.count());
        let before = Proportion::new(known.count, self.baseline.ran);
        let cell = self.ran.name();
        let reason = &known.reason;
        let mut line =
            format!("{checker} is {verdict} in {now} runs of {cell} (baseline: {before}): {reason}");
        let kinds_now = self.ran.kinds(finding);
        for kind in known.kinds.keys() {
            if !kinds_now.contains_key(kind) {
                line += &format!("; no run has the kind {kind} now");
            }
        }
        line
    }

    fn new_finding(&self, finding: Finding, kind: Option<String>) -> Concern {
        Concern::NewFinding {
            cell: self.ran.name().to_owned(),
            target: self.ran.cell.cell.plan.target.clone(),
            finding,
            kind,
            runs: self.ran.count(),
        }
    }

    fn rates(&self, finding: Finding, kind: Option<String>, count_before: u64) -> Rates {
        let before = Proportion::new(count_before, self.baseline.ran);
        let now = Proportion::new(finding.count, self.ran.count());
        Rates { finding, kind, before, now }
    }

    /// Judges the rate that has changed most.
    fn compare_rates(&self, all_rates: Vec<Rates>, report: &mut GateReport) -> Option<Concern> {
        let rates = all_rates.into_iter().max_by_key(|rates| self.test.change(rates.before, rates.now))?;
        let Rates { finding, kind, before, now } = rates;
        let change = self.test.change(before, now);
        if change == RateChange::Unchanged {
            return None;
        }
        let cell = self.ran.name().to_owned();
        report.doubtful.insert(cell.clone());
        if change == RateChange::Suspicious {
            report.notes.push(format!(
                "the finding of {} in {cell} came in {before} runs before and in {now} now, which chance explains; \
                 more seeds would show whether it is worse",
                finding.checker
            ));
            return None;
        }
        let is_significant = change == RateChange::Risen;
        Some(Concern::MoreFrequent { cell, finding, kind, before, now, is_significant })
    }

    /// Reports a known violation that no run has now. An unknown verdict that can be decided now is no loss.
    fn look_for(&self, known: &KnownFinding, report: &mut GateReport) {
        let is_found = self.ran.finding(&known.checker, Verdict::Invalid, None).is_some();
        if known.verdict != Verdict::Invalid || is_found {
            return;
        }
        let cell = self.ran.name().to_owned();
        let before = Proportion::new(known.count, self.baseline.ran);
        let runs = self.ran.count();
        // Any change of the program changes all random choices of a simulated seed, so only real seeds keep their findings.
        let has_reliable_seed =
            !self.ran.has_virtual_time() && known.seeds.iter().any(|seed| self.ran.runs.contains_key(seed));
        if has_reliable_seed || self.test.has_vanished(before, runs) {
            report.doubtful.insert(cell.clone());
            let checker = known.checker.clone();
            report.concerns.push(Concern::MissingFinding {
                cell,
                checker,
                reason: known.reason.clone(),
                runs,
            });
        } else {
            report.notes.push(format!(
                "the finding of {} in {cell} came in {before} runs before and in none of {runs} now, which chance explains; \
                 more seeds would show whether it is gone",
                known.checker
            ));
        }
    }
}
