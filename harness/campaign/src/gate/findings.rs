//! Compares the violations of a cell with those that its baseline knows: their checkers, kinds, seeds and rates.

use ordalia_history::verdict::Verdict;

use crate::gate::baseline::KnownFinding;
use crate::gate::cell_runs::CellRuns;
use crate::gate::compare::Comparison;
use crate::gate::concern::GateIssue;
use crate::gate::rates::RateChange;
use crate::{Finding, JobResult};
use ordalia_store::metrics::Proportion;

/// The number of runs of each native seed that decide whether a rate has changed.
const RATE_ROUNDS: usize = 3;

impl Comparison<'_> {
    /// Adds the concerns and the notes about violations to the report.
    pub(super) fn compare_violations(&mut self) {
        let ran = self.ran;
        let baseline = self.baseline;
        for finding in ran.violations() {
            let Some(known) = baseline.find(&finding.checker) else {
                self.report.concerns.push(Self::new_finding(ran, finding, None));
                continue;
            };
            let new_kind = ran.kinds(&finding).into_keys().find(|kind| !known.kinds.contains_key(kind));
            if let Some(kind) = new_kind {
                let of_kind = ran.finding(&known.checker, Verdict::Invalid, Some(&kind)).unwrap_or(finding);
                self.report.concerns.push(Self::new_finding(ran, of_kind, Some(kind)));
                continue;
            }

            let concerns_before = self.report.concerns.len();
            self.compare_rates(known);
            self.look_for_new_seeds(known);
            if self.report.concerns.len() == concerns_before {
                self.report.known.push(self.describe_known(&finding, known));
            }
        }
        for known in &baseline.known {
            if ran.finding(&known.checker, Verdict::Invalid, None).is_none() {
                self.report_missing(known);
            }
        }
    }

    /// One line about a violation that the baseline accepts, with its kinds that no run has any more.
    fn describe_known(&self, finding: &Finding, known: &KnownFinding) -> String {
        let now = Proportion::new(finding.count, self.ran.count());
        let before = Proportion::new(known.count, self.baseline.ran);
        let cell = self.ran.name();
        let KnownFinding { checker, reason, .. } = known;
        let mut line = format!("{checker} is invalid in {now} runs of {cell} (baseline: {before}): {reason}");
        let kinds_now = self.ran.kinds(finding);
        for kind in known.kinds.keys() {
            if !kinds_now.contains_key(kind) {
                line += &format!("; {kind} no longer occurs in any run");
            }
        }
        line
    }

    /// Reports a native seed that never had a known violation, and now always has it.
    fn look_for_new_seeds(&mut self, known: &KnownFinding) {
        if self.ran.has_virtual_time() {
            return;
        }
        let ran = self.ran;
        let mut runs = ran.decided().runs;
        runs.retain(|seed, _| !known.seeds.contains_key(seed));
        self.confirm(&format!("the known {} finding newly appeared", known.checker), runs, |seed, run| {
            if !has_violation(run, known) {
                return None;
            }
            let finding = ran.for_seed(seed).finding(&known.checker, Verdict::Invalid, None)?;
            Some(GateIssue::Spread { cell: ran.name().to_owned(), finding })
        });
    }

    /// Judges the rate that has changed most: a known violation's total, or one of its kinds.
    fn compare_rates(&mut self, known: &KnownFinding) {
        let sample = self.ran.decided().balanced();
        let Some(rise) = self.baseline.largest_rise(known, &sample, self.test) else { return };
        let cell = self.cell();
        self.request_rounds(&sample);
        if rise.change == RateChange::Suspicious {
            return self.report.notes.push(format!(
                "the {} finding in {cell} occurred in {} runs before and in {} now, which could be due \
                 to chance; more seeds would show whether it is worse",
                known.checker, rise.before, rise.now
            ));
        }
        self.report.concerns.push(GateIssue::MoreFrequent {
            cell,
            finding: rise.finding,
            kind: rise.kind,
            before: rise.before,
            now: rise.now,
            is_significant: rise.change == RateChange::Risen,
        });
    }

    /// Reports a known violation that no run has now.
    fn report_missing(&mut self, known: &KnownFinding) {
        let sample = self.ran.decided();
        let cell = self.cell();
        let runs = sample.count();
        let before = Proportion::new(known.count, self.baseline.ran);
        // Any change of the program changes all random choices in virtual time, so only native seeds keep their findings.
        let is_reliable = |seed: &u64| known.seeds.get(seed) == Some(&self.repetitions);
        let has_reliable_seed = !sample.has_virtual_time() && sample.runs.keys().any(is_reliable);
        if has_reliable_seed || self.test.has_vanished(before, runs) {
            self.request_rounds(&sample);
            let KnownFinding { checker, reason, .. } = known.clone();
            self.report.concerns.push(GateIssue::MissingFinding { cell, checker, reason, runs });
        } else {
            self.report.notes.push(format!(
                "the {} finding in {cell} occurred in {before} runs before and in none of {runs} now, \
                 which could be due to chance; more seeds would show whether it is gone",
                known.checker
            ));
        }
    }

    /// Requests reruns of all native seeds, until their rate rests on enough runs.
    fn request_rounds(&mut self, sample: &CellRuns<'_>) {
        for (seed, runs) in &sample.runs {
            if runs.len() < RATE_ROUNDS && !sample.has_virtual_time() {
                self.report.reruns.insert((self.cell(), *seed));
            }
        }
    }
}

fn has_violation(run: &JobResult, known: &KnownFinding) -> bool {
    run.not_valid
        .iter()
        .any(|checked| checked.checker == known.checker && checked.verdict == Verdict::Invalid)
}
