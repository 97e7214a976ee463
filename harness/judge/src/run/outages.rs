//! A cluster must recover from each fault, and not only from the last one. Otherwise a later restart could hide that it hung.

use std::collections::BTreeSet;
use std::ops::Range;

use ordalia_history::verdict::text::{many, one_line, shorten};
use ordalia_history::verdict::wording::{at, describe, span};
use ordalia_history::verdict::{Interval, Judgement, Message, OperationSource, message, only_reads};
use ordalia_history::{FaultEffect, FaultWindow, Operation, Outcome};
use ordalia_nemesis::RecoveryWaitOutcome;
use ordalia_node::NodeGroup;
use ordalia_store::record::{CLIENT_ASSERTION, CLIENT_ENDED, CLIENT_EXCEPTION, Programs};
use serde::Deserialize;

use super::probe::ERROR_LENGTH;
use super::recorded::Replayed;

/// The number of failed writes that prove an outage.
const MIN_ATTEMPTS: usize = 5;

/// Adds a violation if a generated fault gave up waiting for a recovery, and no write had been served for the liveness limit.
pub(super) fn judge_outages(run: &Replayed<'_>, judgement: &mut Judgement) {
    // A script reports its own waits, and the errors of a custom workload may come from its client.
    if run.info.simulated || run.schedule.seed.is_none() || run.info.workload == Programs::WORKLOAD {
        return;
    }
    for record in run.faults {
        let Ok(wait) = RecoveryWaitOutcome::deserialize(&record.evidence) else { continue };
        if wait.has_recovered {
            continue;
        }
        let Some(quiet_ns) = long_quiet_before(run, wait.waited_until_ns) else { continue };
        if let Some(writes) = unserved_writes(run.history, &quiet_ns, None) {
            return judgement.broken("outage", writes.explain("no write was served", &quiet_ns));
        }

        // Only a series of rounds waits for every node.
        let timed = run.schedule.faults.get(record.fault as usize);
        if timed.is_some_and(|timed| timed.round.is_some()) {
            for node in usual_writers(run) {
                if let Some(writes) = unserved_writes(run.history, &quiet_ns, Some(&node)) {
                    let why = writes.explain(&format!("{node} served no write"), &quiet_ns);
                    return judgement.broken("node-outage", why);
                }
            }
        }
    }
}

/// Returns the time without faults that ends at `end_ns`, if the cluster has had the whole liveness limit in it.
fn long_quiet_before(run: &Replayed<'_>, end_ns: u64) -> Option<Range<u64>> {
    let quiet_ns = quiet_before(&run.history.faults(), end_ns)?;
    let length_ns = quiet_ns.end.saturating_sub(quiet_ns.start);
    let limit_ns = run.info.liveness_ms().saturating_mul(1_000_000);
    // If the controller was stalled for a considerable part of that time, the nodes probably were too.
    let stalled_ns = run.info.stalled_ns(Interval { start_ns: quiet_ns.start, end_ns: quiet_ns.end });
    (length_ns >= limit_ns && stalled_ns < length_ns / 4).then_some(quiet_ns)
}

/// Returns the nodes that serve clients, if each of them acknowledged a write before the first fault. Otherwise only some
/// roles take writes, and a fault may pass such a role to another node for good.
fn usual_writers(run: &Replayed<'_>) -> Vec<String> {
    let first_fault_ns = run.history.faults().iter().map(|fault| fault.start_ns).min();
    let mut writers = BTreeSet::new();
    run.history.each_of_clients(&mut |operation| {
        let is_write = !only_reads(&operation.f, &operation.input);
        if is_write && operation.outcome == Outcome::Ok && operation.completed_ns < first_fault_ns {
            writers.extend(operation.node.as_deref().map(str::to_owned));
        }
    });
    let serving = NodeGroup::for_clients(&run.info.all_groups());
    if writers.len() < serving.len() { Vec::new() } else { Vec::from_iter(writers) }
}

/// Returns the period from the last heal until `end_ns`. `None` if there was no heal, if a fault is still active, or after a
/// disk fault, which allows a node to reject requests until it is restarted.
fn quiet_before(faults: &[FaultWindow], end_ns: u64) -> Option<Range<u64>> {
    let mut healed_ns = None;
    for fault in faults.iter().filter(|fault| fault.start_ns < end_ns) {
        if fault.has(FaultEffect::DisturbsDisk) {
            return None;
        }
        healed_ns = healed_ns.max(Some(fault.end_ns?));
    }
    Some(healed_ns?..end_ns)
}

/// Writes that have all failed.
struct UnservedWrites {
    count: usize,
    last: Operation,
}

impl UnservedWrites {
    /// Completes the sentence that begins with `what`.
    fn explain(&self, what: &str, quiet_ns: &Range<u64>) -> Message {
        let error = self.last.error.as_ref().map(ToString::to_string).unwrap_or_default();
        let error = shorten(&one_line(&error), ERROR_LENGTH);
        let attempts = many(self.count, "attempt");
        message!(
            "{what} in the {} after the fault that was healed at {}, although no other fault was active: \
             {attempts} failed, and the last was the {} ({error})",
            span(quiet_ns.end - quiet_ns.start),
            at(quiet_ns.start),
            describe(&self.last)
        )
    }
}

/// Returns the writes within a period, at one node or at all, if there were enough and the nodes failed all of them.
fn unserved_writes(
    history: &dyn OperationSource,
    period_ns: &Range<u64>,
    node: Option<&str>,
) -> Option<UnservedWrites> {
    let mut last = None;
    let mut count = 0;
    let mut is_excused = false;
    history.each_of_clients(&mut |operation| {
        let has_ended_within = operation.completed_ns.is_some_and(|time_ns| period_ns.contains(&time_ns));
        let is_at_node = node.is_none() || operation.node.as_deref() == node;
        if has_ended_within && is_at_node && !only_reads(&operation.f, &operation.input) {
            let client_errors = [CLIENT_ASSERTION, CLIENT_ENDED, CLIENT_EXCEPTION];
            is_excused |=
                operation.received_response() || client_errors.iter().any(|kind| operation.has_error(kind));
            last = Some(operation.clone());
            count += 1;
        }
    });
    (!is_excused && count >= MIN_ATTEMPTS).then_some(UnservedWrites { count, last: last? })
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::History;
    use serde_json::json;

    use super::*;

    /// Whether writes that end with these errors prove an outage. An empty error stands for a success.
    fn is_outage(errors: &[&str]) -> bool {
        let mut events = Vec::new();
        for error in errors.iter().map(|error| Some(*error).filter(|error| !error.is_empty())) {
            for (kind, error) in [("invoke", None), (if error.is_some() { "fail" } else { "ok" }, error)] {
                let index = events.len();
                let event = json!({"index": index, "time": index, "process": 0, "type": kind, "f": "write", "error": error});
                events.push(serde_json::from_value(event).unwrap());
            }
        }
        unserved_writes(&History::new(events).unwrap(), &(0..100), None).is_some()
    }

    #[test]
    fn an_outage_needs_several_failed_writes() {
        assert!(is_outage(&["timeout"; MIN_ATTEMPTS]));
        assert!(!is_outage(&["timeout"; MIN_ATTEMPTS - 1]));
    }

    #[test]
    fn one_served_write_disproves_an_outage() {
        assert!(!is_outage(&["timeout", "timeout", "timeout", "", "timeout", "timeout", "timeout"]));
    }

    #[test]
    fn a_broken_client_is_no_outage() {
        assert!(!is_outage(&[CLIENT_EXCEPTION; MIN_ATTEMPTS]));
    }
}
