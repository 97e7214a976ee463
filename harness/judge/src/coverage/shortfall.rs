//! Determines how a running test should be extended to meet its requirements.

use std::collections::BTreeSet;

use ordalia_nemesis::{HealTrigger, PossibleLeader, TimedFault};

use super::attempts::{FailoverAttempt, FailoverOutcome, unresolved_misses};
use super::failovers::{FailoverEvidence, Leadership};
use super::faults::EffectiveFaults;
use super::writes::Writes;
use super::{Coverage, Requirement};
use crate::run::StreamedRun;

/// The unmet requirements that a running test could still satisfy with more load or more faults.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CoverageShortfall {
    /// Whether too few operations of some type have completed.
    pub needs_load: bool,
    /// The distinct scheduled faults that were intended to satisfy an unmet requirement.
    pub faults: Vec<TimedFault>,
    /// Faults that distinguish a slow failover from a failed one. Each lasts until another node serves a write or the
    /// failover limit expires.
    pub failover_tests: Vec<TimedFault>,
}

impl CoverageShortfall {
    /// Returns whether there is nothing to gain from extending the test.
    pub fn is_empty(&self) -> bool {
        !self.needs_load && self.faults.is_empty() && self.failover_tests.is_empty()
    }

    /// Adds the longest candidate, preferring faults that do not wait for a trigger.
    fn add_longest<'a>(&mut self, candidates: impl IntoIterator<Item = &'a TimedFault>) {
        let longest = candidates.into_iter().max_by_key(|timed| (timed.trigger.is_none(), timed.for_ms));
        if let Some(timed) = longest
            && self.faults.iter().all(|other| other.id != timed.id)
        {
            self.faults.push(timed.clone());
        }
    }
}

/// Computes a running test's shortfall from its coverage so far.
pub(crate) fn shortfall(
    run: &StreamedRun<'_>,
    leadership: &Leadership,
    coverage: &Coverage,
) -> CoverageShortfall {
    let writes = Writes::new(run);
    let faults = EffectiveFaults::new(run, &writes, false);
    let failovers = FailoverEvidence::new(run.info, leadership, &faults, &writes);
    let groups = run.info.all_groups();
    // Some operation types occur only in the final phase, so more load would not help them.
    let mut invoked = BTreeSet::new();
    run.history.each(&mut |operation| _ = invoked.insert(operation.f.clone()));

    let mut shortfall = CoverageShortfall::default();
    let attempts = &coverage.failover_attempts;
    if attempts.iter().any(|attempt| attempt.outcome == FailoverOutcome::Failed) {
        return shortfall;
    }
    for miss in unresolved_misses(run.info, attempts) {
        for timed in retry_faults(run, miss) {
            match failovers.limit_ns(miss, attempts) {
                Some(limit_ns) => shortfall.failover_tests.push(failover_test(run, timed, limit_ns)),
                None => shortfall.add_longest([timed]),
            }
        }
    }
    for entry in coverage.unmet() {
        match &entry.requirement {
            Requirement::Responses(name) | Requirement::Successes(name) => {
                shortfall.needs_load |= invoked.contains(name.as_str());
            }
            // Never add faults to a handwritten schedule.
            _ if run.schedule.request.is_none() => {}
            Requirement::Fault(requested) => shortfall.add_longest(faults.candidates(requested)),
            Requirement::AnyFault => shortfall.add_longest(&run.schedule.faults),
            Requirement::TriggeredFault(name) => {
                shortfall.add_longest(run.schedule.triggered_faults(name.as_deref()))
            }
            Requirement::Failover { group, cause } => {
                for possible_leader in PossibleLeader::all(&groups, group.as_deref()) {
                    if failovers.count(&possible_leader, *cause) == 0 {
                        let removing = run
                            .schedule
                            .faults
                            .iter()
                            .filter(|timed| timed.removes(&possible_leader, &groups));
                        shortfall.add_longest(
                            removing.filter(|timed| cause.is_none() || timed.outage() == *cause),
                        );
                    }
                }
            }
            _ => {}
        }
    }
    shortfall
}

/// Returns generated faults that can retry a missed failover by removing the leader in the same way. If the leader is
/// unknown, returns one fault per possible leader.
fn retry_faults<'a>(run: &StreamedRun<'a>, miss: &FailoverAttempt) -> Vec<&'a TimedFault> {
    if run.schedule.request.is_none() {
        return Vec::new();
    }
    let groups = run.info.all_groups();
    let mut faults = Vec::new();
    for possible_leader in PossibleLeader::all(&groups, miss.group.as_deref()) {
        let scheduled = run.schedule.faults.iter();
        let candidates = scheduled
            .filter(|timed| timed.outage() == Some(miss.cause) && timed.removes(&possible_leader, &groups));
        faults.extend(candidates.max_by_key(|timed| (timed.id == miss.fault, timed.for_ms)));
    }
    faults
}

/// Returns a copy of a fault that lasts until another node serves a write, or until just past the failover limit.
fn failover_test(run: &StreamedRun<'_>, timed: &TimedFault, limit_ns: u64) -> TimedFault {
    // Add a margin, because the failover limit starts counting only once the cluster has recovered from the
    // previous fault.
    let margin_ms = run.info.plan.system_timing().unwrap_or_default().recovery_ms.saturating_add(1_000);
    // The delay gives the status monitor time to see the new leader.
    let until = HealTrigger { delay_ms: 500, ..HealTrigger::new(TimedFault::SERVED) };
    TimedFault { for_ms: margin_ms.saturating_add(limit_ns / 1_000_000), until: Some(until), ..timed.clone() }
}
