//! The faults at the time of a finding. Only shrinking proves that one is needed, so without an
//! [`ShrinkExperiment`] the words state only a suspicion.

use ordalia_history::{FaultEffect, FaultWindow, Operation};
use ordalia_judge::{PowerLoss, SuspectFaults};
use ordalia_nemesis::{ClusterContext, CrashPointHit, Injection, PlayedRound};
use ordalia_store::record::ShrinkExperiment;
use serde::Deserialize;

use super::{Explanation, end};
use crate::format;

const MAX_FAULTS: usize = 3;

const DIRECTORY_HINT: &str = "Syncing a file does not sync its name. If the system relies on its file system for that, set \
    `directories = false` under [power_loss] in the target file.";

impl<'a> Explanation<'a> {
    /// The faults that began before the finding was evident, and had an effect. A skipped fault has no duration.
    fn earlier_faults(&self) -> Vec<&'a FaultWindow> {
        let is_earlier =
            |fault: &&FaultWindow| fault.start_ns <= self.end_ns && fault.end_ns != Some(fault.start_ns);
        self.suspects().with_effect(self.loaded.windows.iter().filter(is_earlier).collect())
    }

    /// What the suspected power loss has discarded, with one line for each node. Empty if no power loss is suspected.
    pub fn discarded(&self) -> Vec<String> {
        let faults = self.faults();
        let Some(fault) = faults.first() else { return Vec::new() };
        let losses = PowerLoss::all(self.loaded.faults.iter().filter(|record| record.fault == fault.fault));
        let mut lines = Vec::new();
        for loss in &losses {
            let clauses = loss.describe();
            if !clauses.is_empty() {
                lines.push(format!("{} lost {}.", loss.node, clauses.join("; ")));
            }
        }
        lines.truncate(MAX_FAULTS);
        if losses.iter().any(PowerLoss::has_lost_entries) {
            lines.push(DIRECTORY_HINT.to_owned());
        }
        lines
    }

    /// Where each node of a crash was killed. Empty for other faults, and for built-in nodes.
    fn crash_points(&self, fault: &FaultWindow) -> Vec<CrashPointHit> {
        if !fault.has(FaultEffect::InterruptsStep) {
            return Vec::new();
        }
        let records = self.loaded.faults.iter().filter(|record| record.fault == fault.fault);
        records.flat_map(|record| CrashPointHit::all(&record.evidence)).collect()
    }

    fn suspects(&self) -> SuspectFaults<'a> {
        let nodes = self.loaded.nodes().len() as u16;
        SuspectFaults { windows: &self.loaded.windows, records: &self.loaded.faults, nodes }
    }

    /// `n2 was killed after rename(log.tmp, log), before fsync(.)`. `None` unless a node reached a crash point.
    fn crash_clause(&self, fault: &FaultWindow) -> Option<String> {
        let what = if fault.has(FaultEffect::LosesUnsyncedData) { "lost power" } else { "was killed" };
        let mut clauses = Vec::new();
        for CrashPointHit { node, point } in self.crash_points(fault) {
            clauses.extend(point.map(|point| format!("{node} {what} {}", format::shorten(&point, 200))));
        }
        (!clauses.is_empty()).then(|| clauses.join("; "))
    }

    /// What the fault did, and when. The window of a crash is the wait for its point, so only that point is named.
    fn describe(&self, fault: &FaultWindow) -> String {
        self.crash_clause(fault).unwrap_or_else(|| format!("{} {}", self.clause(fault), self.when(fault)))
    }

    /// What repetitions have shown, if they are about this finding.
    fn experiment(&self) -> Option<&'a ShrinkExperiment> {
        self.loaded.experiment.as_ref().filter(|experiment| experiment.checker == self.checker)
    }

    /// The faults that the finding is shown to need. `None` if that is not known.
    fn needed_faults(&self) -> Option<Vec<&'a FaultWindow>> {
        let needed = &self.experiment().filter(|experiment| experiment.is_conclusive())?.faults;
        Some(
            self.loaded
                .windows
                .iter()
                .filter(|window| needed.iter().any(|cause| cause.fault == window.fault))
                .collect(),
        )
    }

    /// The faults that can have caused the finding. The most likely cause is first.
    pub(super) fn faults(&self) -> Vec<&'a FaultWindow> {
        if let Some(needed) = self.needed_faults() {
            return needed;
        }
        let mut faults = self.suspects().rank(self.finding, &self.core);
        faults.truncate(MAX_FAULTS);
        faults
    }

    /// `n1–n5 were killed between the write and the read.`, and what an experiment has shown.
    pub fn cause(&self) -> String {
        let Some(experiment) = self.experiment() else { return self.likely_cause() };
        let sentence = |fault| format::sentence(&self.describe(fault));
        let mut sentences = self
            .needed_faults()
            .map_or_else(|| vec![self.likely_cause()], |needed| needed.into_iter().map(sentence).collect());
        sentences.push(experiment.to_string());
        format::one_line(&sentences.join(" "))
    }

    /// The rounds that have led to the finding, each with its time. Empty if the run has none, or they all came later.
    pub fn rounds(&self) -> Vec<String> {
        let describe =
            |round: &PlayedRound| format!("{}: {}", self.loaded.moment(round.start_ns), round.description);
        self.suspected_rounds().iter().map(describe).collect()
    }

    fn suspected_rounds(&self) -> &'a [PlayedRound] {
        let start_ns = if self.is_timed { self.start_ns } else { self.end_ns };
        PlayedRound::leading_to(&self.loaded.rounds, start_ns..self.end_ns)
    }

    fn likely_cause(&self) -> String {
        // Each round builds on the previous ones, so no single fault of them is a better suspect than another.
        if let [first, ..] = self.suspected_rounds() {
            let rounds = format::many(self.suspected_rounds().len(), "round");
            let start = self.loaded.moment(first.start_ns);
            let mut text = format!("Suspected: {rounds} of partitions, from {start} on.");
            let ranked = self.suspects().rank(self.finding, &self.core);
            if let Some(other) =
                ranked.iter().find(|fault| !self.loaded.faults_in_rounds.contains(&fault.fault))
            {
                text += &format!(" Another suspect: {}.", self.describe(other));
            }
            return format::one_line(&text);
        }
        let mut faults = self.faults();
        let Some(&first) = faults.first() else { return self.no_cause() };
        // A short simulated test has usually been shrunk, so all of its faults matter.
        let earlier = self.earlier_faults().len();
        if earlier > MAX_FAULTS || !self.loaded.info.as_ref().is_some_and(|info| info.simulated) {
            faults.truncate(1);
        }
        let mut clauses = Vec::from_iter(faults.iter().map(|fault| self.describe(fault)));
        clauses.dedup();
        let mut text = format!("Suspected: {}.", clauses.join("; "));
        if self.is_over(first) {
            text.extend(self.new_leader(first));
        }
        if let others @ 1.. = earlier.saturating_sub(clauses.len()) {
            text += &format!(" The run had {} up to that point.", format::many(others, "other fault"));
        }
        if self.loaded.info.as_ref().is_some_and(|info| !info.beyond_assumptions.is_empty()) {
            text += " The target does not claim to tolerate this, so the finding is expected.";
        }
        format::one_line(&text)
    }

    pub(super) fn clause(&self, fault: &FaultWindow) -> String {
        if let Some(clause) = self.crash_clause(fault) {
            return clause;
        }
        let mut records = self.loaded.faults.iter().filter(|record| record.fault == fault.fault);
        let nodes = self.loaded.nodes();
        let leader = self.leader_at(fault.start_ns).map(|(node, _)| node);
        let injection = records.find_map(|record| Injection::deserialize(&record.resolved).ok());
        let groups = self.loaded.info.as_ref().map(|info| info.groups.as_slice()).unwrap_or_default();
        let around = ClusterContext { nodes: &nodes, groups, leader };
        let clause = injection.map(|injection| injection.clause(&around));
        format::shorten(&clause.unwrap_or_else(|| format!("the fault “{}” was active", fault.label)), 110)
    }

    /// The sentence for a finding that no fault can have caused.
    fn no_cause(&self) -> String {
        let earlier = self.earlier_faults();
        if let Some(healed) = earlier.iter().filter_map(|fault| fault.end_ns).max() {
            let number = format::many(earlier.len(), "fault");
            let gap = self.loaded.span(self.start_ns.saturating_sub(healed));
            return format!(
                "None active at the time. The run had {number} before this point; the last was healed \
                 {gap} earlier."
            );
        }
        match self.loaded.windows.iter().find(|fault| fault.start_ns > self.end_ns) {
            Some(first) => format!(
                "None up to that point. The first was injected at {}: {}.",
                self.loaded.moment(first.start_ns),
                self.clause(first)
            ),
            None if self.loaded.windows.is_empty() => "None: no fault was injected.".to_owned(),
            None => "None identified: no fault was shown to have an effect.".to_owned(),
        }
    }

    /// What is left of a fault that is over.
    fn new_leader(&self, fault: &FaultWindow) -> Option<String> {
        let then = self.leader_at(fault.start_ns)?;
        let now = self.leader_at(self.end_ns)?;
        (then != now).then(|| {
            format!(
                " After that fault started, leadership passed {}to {}.",
                if then.0 == now.0 { "back " } else { "" },
                now.0
            )
        })
    }

    /// Whether the fault was healed before the finding began.
    fn is_over(&self, fault: &FaultWindow) -> bool {
        fault.end_ns.is_some_and(|healed| healed < self.start_ns)
    }

    fn short(&self, operation: &Operation) -> String {
        format!("{} by {}", noun(operation), self.loaded.names().actor(operation))
    }

    fn when(&self, fault: &FaultWindow) -> String {
        let start = fault.start_ns;
        let healed = fault.end_ns.unwrap_or(u64::MAX);
        let before = self
            .core
            .iter()
            .filter(|operation| end(operation) <= start)
            .max_by_key(|operation| end(operation));
        // A kill is healed only once a probe reaches the node, so a client can receive a response slightly
        // earlier.
        let is_after_restart = |operation: &Operation| {
            let is_at_victim =
                fault.nodes.iter().any(|node| operation.node.as_deref() == Some(node.as_str()));
            only_kills(fault) && is_at_victim && operation.received_response() && operation.invoked_ns > start
        };
        let is_during = |operation: &&&Operation| {
            end(operation) > start && operation.invoked_ns < healed && !is_after_restart(operation)
        };
        let during = self.failing().iter().chain(self.core.iter().rev()).find(is_during).copied();
        // A kill is a moment. What lasts is that the node is down, except in a rolling restart.
        let stays_down = only_kills(fault) && fault.effects != [FaultEffect::EndsProcess];
        let lasting = if stays_down { "and stayed down " } else { "" };
        match (before, during, self.core.iter().find(|operation| operation.invoked_ns >= start)) {
            // Liveness is judged after all faults, although its finding may cite an operation that failed during one.
            _ if !self.is_timed || self.checker == ordalia_judge::LIVENESS => {
                let length = self.loaded.span(healed.min(self.loaded.end_ns).saturating_sub(start));
                format!("at {}, {lasting}for {length}", self.loaded.moment(start))
            }
            _ if self.is_over(fault) => {
                let first =
                    self.core.first().map_or("the violation".to_owned(), |operation| self.short(operation));
                let [length, gap] =
                    [healed.saturating_sub(start), self.start_ns - healed].map(|ns| self.loaded.span(ns));
                format!("{lasting}for {length}, until {gap} before {first}")
            }
            _ if start <= self.start_ns && healed >= self.end_ns => format!("{lasting}at the time"),
            (_, Some(operation), _) if start < operation.invoked_ns && healed < end(operation) => {
                format!("{lasting}for the first part of {}", self.short(operation))
            }
            (_, Some(operation), _) if start < operation.invoked_ns => {
                let still_down = if stays_down { "and was still down " } else { "" };
                format!("{still_down}during {}", self.short(operation))
            }
            (_, Some(operation), _) => format!("during {}", self.short(operation)),
            (Some(before), None, Some(after)) if before.f == after.f => {
                format!("between the two {} operations", before.f)
            }
            (Some(before), None, Some(after)) => format!("between {} and {}", noun(before), noun(after)),
            _ => format!("at {}", self.loaded.moment(start)),
        }
    }
}

fn only_kills(fault: &FaultWindow) -> bool {
    fault.only_stops_its_nodes() && fault.has(FaultEffect::EndsProcess)
}

/// `the read`. Not every name of an operation can be used as a noun.
fn noun(operation: &Operation) -> String {
    let is_noun = operation.f == "cas" || !operation.f.ends_with('s') && !operation.f.ends_with("ed");
    if is_noun { format!("the {}", operation.f) } else { format!("the “{}” operation", operation.f) }
}
