//! Checks that the cluster recovers from every fault, not just the last one. Otherwise, a later restart could mask a
//! hang.

use std::collections::BTreeSet;
use std::ops::Range;

use ordalia_history::verdict::text::{many, quoted_error};
use ordalia_history::verdict::wording::{at, describe, span};
use ordalia_history::verdict::{Interval, Judgement, Message, OperationSource, message, only_reads};
use ordalia_history::{FaultEffect, FaultWindow, Operation, Outcome};
use ordalia_store::record::{CLIENT_ASSERTION, CLIENT_ENDED, CLIENT_EXCEPTION, Programs};

use super::blame::is_significantly_stalled;
use super::capacity::{STORE_FULL, means_full};
use super::recorded_run::StreamedRun;

/// The minimum number of failed writes that proves an outage.
const MIN_ATTEMPTS: usize = 5;

/// Adds a finding if a generated fault timed out waiting for recovery, and no write was served within the liveness
/// limit. It is a violation, unless the store is full or the cluster has never served a write.
pub(super) fn judge_outages(run: &StreamedRun<'_>, judgement: &mut Judgement) {
    // Check only real runs with generated faults and a built-in workload. Scripts report their own timeouts, and a
    // custom workload's errors may originate in its client.
    if run.info.simulated || run.schedule.seed.is_none() || run.info.workload == Programs::WORKLOAD {
        return;
    }
    let limit_ns = run.info.liveness_ms().saturating_mul(1_000_000);
    for record in run.faults {
        let Some(wait) = record.evidence.recovery_wait() else { continue };
        if wait.has_recovered {
            continue;
        }
        let Some(quiet_ns) = quiet_before(&run.history.faults(), wait.waited_until_ns) else { continue };
        if is_significantly_stalled(run.info, Interval { start_ns: quiet_ns.start, end_ns: quiet_ns.end }) {
            continue;
        }
        if let Some(writes) = unserved_writes(run.history, &quiet_ns, limit_ns, None) {
            let mut why = writes.explain("no write was served");
            if writes.last.error.as_ref().is_some_and(means_full) {
                why.push(message!(". The test filled the store; raise its size limit"));
                return judgement.unknown(STORE_FULL, why);
            }
            if writes.period_ns.start == 0 && run.info.earlier_tests.is_none() {
                why.push(message!("; if a new cluster needs longer to start, set first-write-time"));
                return judgement.unknown("never-served", why);
            }
            return judgement.broken("outage", why);
        }

        // Check individual nodes only for rounds (back-to-back partitions), because no other fault waits for
        // every node to recover.
        let timed = run.schedule.faults.get(record.fault as usize);
        if timed.is_some_and(|timed| timed.round.is_some()) {
            for node in usual_writers(run) {
                if let Some(writes) = unserved_writes(run.history, &quiet_ns, limit_ns, Some(&node)) {
                    let why = writes.explain(&format!("{node} served no write"));
                    return judgement.broken("node-outage", why);
                }
            }
        }
    }
}

/// Returns the nodes that are expected to accept writes: those that acknowledged one before the first fault. Returns no
/// nodes if only one did, or if some other node failed a request. In that case, accepting writes depends on a role,
/// which a fault may permanently move to another node.
fn usual_writers(run: &StreamedRun<'_>) -> Vec<String> {
    let first_fault_ns = run.history.faults().iter().map(|fault| fault.start_ns).min();
    let mut writers = BTreeSet::new();
    let mut failing = BTreeSet::new();
    run.history.each_of_clients(&mut |operation| {
        if operation.completed_ns.is_none() || operation.completed_ns >= first_fault_ns {
            return;
        }
        let node = operation.node.as_deref().map(str::to_owned);
        if !operation.received_response() {
            failing.extend(node);
        } else if operation.outcome == Outcome::Ok && !only_reads(&operation.f, &operation.input) {
            writers.extend(node);
        }
    });
    if writers.len() > 1 && failing.is_subset(&writers) { Vec::from_iter(writers) } else { Vec::new() }
}

/// Returns the period from the last heal, or else from the start, until `end_ns`. Returns `None` if a fault is still active,
/// or there was a disk fault, after which a node may reject requests until it is restarted.
fn quiet_before(faults: &[FaultWindow], end_ns: u64) -> Option<Range<u64>> {
    let mut healed_ns = 0;
    for fault in faults.iter().filter(|fault| fault.start_ns < end_ns) {
        if fault.has(FaultEffect::DisturbsDisk) {
            return None;
        }
        healed_ns = healed_ns.max(fault.end_ns?);
    }
    Some(healed_ns..end_ns)
}

/// A series of consecutive failed writes.
struct UnservedWrites {
    /// From the invocation of the last served write (or from the heal, if later) to the end of the wait.
    period_ns: Range<u64>,
    count: usize,
    last: Operation,
}

impl UnservedWrites {
    /// Describes the outage in a sentence that starts with `what`.
    fn explain(&self, what: &str) -> Message {
        let error = self.last.error.as_ref().map(ToString::to_string).unwrap_or_default();
        let error = quoted_error(&error);
        let attempts = many(self.count, "attempt");
        message!(
            "{what} in the {} after {}, although no fault was active: {attempts} failed, and the \
             last was the {} ({error})",
            span(self.period_ns.end - self.period_ns.start),
            at(self.period_ns.start),
            describe(&self.last)
        )
    }
}

/// Returns the failed writes at the end of `quiet_ns`, if there are enough and they span at least `limit_ns`. If `node`
/// is set, only its writes are considered. The span starts at the last served write's invocation rather than its
/// completion, because a write that was in flight at the heal may have been served earlier.
fn unserved_writes(
    history: &dyn OperationSource,
    quiet_ns: &Range<u64>,
    limit_ns: u64,
    node: Option<&str>,
) -> Option<UnservedWrites> {
    let mut period_ns = quiet_ns.clone();
    let mut last = None;
    let mut count = 0;
    let mut has_broken_client = false;
    history.each_of_clients(&mut |operation| {
        let has_ended_within = operation.completed_ns.is_some_and(|time_ns| quiet_ns.contains(&time_ns));
        let is_at_node = node.is_none() || operation.node.as_deref() == node;
        if !has_ended_within || !is_at_node || only_reads(&operation.f, &operation.input) {
            return;
        }
        let client_errors = [CLIENT_ASSERTION, CLIENT_ENDED, CLIENT_EXCEPTION];
        has_broken_client |= client_errors.iter().any(|kind| operation.has_error(kind));
        if operation.received_response() {
            period_ns.start = period_ns.start.max(operation.invoked_ns);
            count = 0;
        } else {
            last = Some(operation.clone());
            count += 1;
        }
    });
    let is_outage =
        !has_broken_client && count >= MIN_ATTEMPTS && period_ns.end - period_ns.start >= limit_ns;
    is_outage.then(|| UnservedWrites {
        period_ns,
        count,
        last: last.expect("an outage includes a failed write"),
    })
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::History;
    use serde_json::json;

    use super::*;

    /// Returns whether writes with these errors prove an outage. An empty string represents a success.
    fn is_outage(errors: &[&str]) -> bool {
        let mut events = Vec::new();
        for error in errors.iter().map(|error| Some(*error).filter(|error| !error.is_empty())) {
            for (kind, error) in [("invoke", None), (if error.is_some() { "fail" } else { "ok" }, error)] {
                let index = events.len();
                let event = json!({"index": index, "time": index, "process": 0, "type": kind, "f": "write", "error": error});
                events.push(serde_json::from_value(event).unwrap());
            }
        }
        unserved_writes(&History::new(events).unwrap(), &(0..100), 95, None).is_some()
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
    fn write_served_just_after_the_heal_does_not_disprove_an_outage() {
        assert!(is_outage(&["", "timeout", "timeout", "timeout", "timeout", "timeout"]));
    }

    #[test]
    fn outage_is_measured_from_the_last_served_write() {
        assert!(!is_outage(&["", "", "", "", "timeout", "timeout", "timeout", "timeout", "timeout"]));
    }

    #[test]
    fn the_time_before_the_first_fault_can_be_an_outage() {
        assert_eq!(quiet_before(&[], 100), Some(0..100));
    }

    #[test]
    fn client_errors_are_not_an_outage() {
        assert!(!is_outage(&[CLIENT_EXCEPTION; MIN_ATTEMPTS]));
    }
}
