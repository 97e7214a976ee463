//! Treats acknowledged data as lost if a healed cluster still cannot read it.
//!
//! A failed final read is a violation only if every other explanation is ruled out: the errors came from the nodes, the
//! nodes had the full liveness limit to recover, they served other final reads, and the key should hold data. Any other
//! failed read makes the verdict unknown.

use std::collections::HashSet;

use ordalia_history::verdict::text::{many, quoted_error};
use ordalia_history::verdict::wording::{describe, key_prefix};
use ordalia_history::verdict::{Judgement, OperationSource, is_read_step, message, only_reads};
use ordalia_history::{Operation, Outcome, Value};
use ordalia_node::ErrorCode;
use ordalia_store::record::{Programs, RunInfo};

use super::final_phase::{FinalPhase, still_arriving};

/// The errors that a node returns for a well-formed request. Timeouts are excluded, because a large read may just be
/// slow.
const NODE_ERRORS: [ErrorCode; 4] =
    [ErrorCode::Crash, ErrorCode::TemporarilyUnavailable, ErrorCode::Abort, ErrorCode::TxnConflict];

/// Adds a violation if the nodes kept failing a final read of acknowledged data.
pub(super) fn judge_unreadable(
    info: &RunInfo,
    final_phase: &FinalPhase,
    history: &dyn OperationSource,
    judgement: &mut Judgement,
) {
    // Skip custom workloads, which do not declare which operations write, and runs with damaged data, which nodes are
    // not required to serve.
    if info.workload == Programs::WORKLOAD || !info.damaged.is_empty() || still_arriving(info).is_some() {
        return;
    }
    let Some(first_invoked_ns) = final_phase.first_invoked_ns else { return };
    let deadline_ns = first_invoked_ns.saturating_add(info.liveness_ms().saturating_mul(1_000_000));
    let is_overdue = |last: &Operation| {
        last.completed_ns >= Some(deadline_ns) && NODE_ERRORS.iter().any(|code| last.has_error(code.name()))
    };
    let mut overdue = Vec::from_iter(final_phase.failed_reads().filter(|(_, (last, _))| is_overdue(last)));
    if overdue.is_empty() {
        return;
    }

    let readable = readable_keys(history);
    overdue.retain(|(keys, _)| keys.iter().any(|key| readable.contains(key)));
    let Some((_, (last, attempts))) = overdue.iter().min_by_key(|(_, (last, _))| last.invoke_index) else {
        return;
    };
    let error = last.error.as_ref().expect("an overdue read failed with a node's error");
    let error = quoted_error(&error.to_string());
    let attempts = many(*attempts, "attempt");
    let why = message!(
        "{}acknowledged data stayed unreadable after all faults were healed, although other final reads \
         succeeded: {attempts} failed, and the last was the {} ({error})",
        key_prefix(last.key.as_ref()),
        describe(last)
    );
    judgement.broken("unreadable", why);
}

/// Returns the keys that must be readable: those with an acknowledged write. A key that may have been deleted is
/// included only if some read successfully reported a missing key. Without such a read, the error may be a normal "not
/// found" that the target does not declare.
fn readable_keys(history: &dyn OperationSource) -> HashSet<Value> {
    let mut written = HashSet::new();
    let mut deleted = HashSet::new();
    let mut can_read_missing = false;
    history.each_of_clients(&mut |operation| {
        let is_ok = operation.outcome == Outcome::Ok;
        if only_reads(&operation.f, &operation.input) {
            can_read_missing |= is_ok && operation.output.is_null();
        } else if operation.f == "delete" {
            deleted.extend(operation.key.clone());
        } else if is_ok && operation.f == "txn" {
            let steps = operation.input.as_array().into_iter().flatten();
            written.extend(steps.filter(|step| !is_read_step(step)).map(|step| step[1].clone()));
        } else if is_ok {
            written.extend(operation.key.clone());
        }
    });
    written.retain(|key| can_read_missing || !deleted.contains(key));
    written
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::{History, Verdict};
    use ordalia_store::record::{CLIENT_EXCEPTION, Phase};
    use serde_json::json;

    use super::*;

    const SECOND_NS: u64 = 1_000_000_000;

    /// Returns whether a run is invalid if the `load` operations on key `b` succeed, and the final reads of `b` then
    /// fail with `error` for `seconds`. The liveness limit is 30 s.
    fn is_invalid(load: &[&str], error: &str, seconds: u64) -> bool {
        let load = load.iter().map(|f| (0, *f, "b", None));
        let reads =
            [(1, "read", "a", None), (1, "read", "b", Some(error)), (1 + seconds, "read", "b", Some(error))];
        let mut events = Vec::new();
        for (second, f, key, error) in load.chain(reads) {
            for (kind, error) in [("invoke", None), (if error.is_some() { "fail" } else { "ok" }, error)] {
                let event = json!({
                    "index": events.len(), "time": second * SECOND_NS, "process": 0, "type": kind,
                    "f": f, "key": key, "value": 1, "error": error,
                });
                events.push(serde_json::from_value(event).unwrap());
            }
        }
        let history = History::new(events).unwrap();

        let phases = vec![Phase { name: Phase::FINAL.to_owned(), start_ns: SECOND_NS, end_ns: u64::MAX }];
        let mut info = RunInfo { phases, ..RunInfo::default() };
        info.plan.set("liveness", "30s").unwrap();
        let mut final_phase = FinalPhase::new(&info);
        history.each(&mut |operation| final_phase.add(operation));
        let mut judgement = Judgement::new(Verdict::Valid);
        judge_unreadable(&info, &final_phase, &history, &mut judgement);
        judgement.valid == Verdict::Invalid
    }

    #[test]
    fn key_unreadable_for_the_liveness_limit_is_a_violation() {
        assert!(is_invalid(&["write"], "crash", 30));
    }

    #[test]
    fn key_unreadable_for_less_than_the_limit_is_not_a_violation() {
        assert!(!is_invalid(&["write"], "crash", 29));
    }

    #[test]
    fn timeouts_and_client_errors_are_not_blamed_on_the_nodes() {
        assert!(!is_invalid(&["write"], "timeout", 30));
        assert!(!is_invalid(&["write"], CLIENT_EXCEPTION, 30));
    }

    #[test]
    fn read_error_on_an_absent_key_is_not_a_violation() {
        assert!(!is_invalid(&[], "crash", 30));
        assert!(!is_invalid(&["write", "delete"], "crash", 30));
    }
}
