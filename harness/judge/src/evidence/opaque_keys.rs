//! Per-key evidence for workloads whose operations are opaque to the harness.
//!
//! As with the built-in workloads, one working key says nothing about the others, and data that is never read after a
//! restart may have been lost. Because it is unknown which operations write, all operation types are treated alike.

use std::collections::BTreeMap;

use foldhash::{HashMap, HashSet};

use crate::evidence::keys::{MIN_REJECTED_WRITES, are_most_keys, is_fault_free};
use ordalia_history::verdict::wording::values;
use ordalia_history::verdict::{HistoryView, Judgement, OperationSource, message};
use ordalia_history::{FaultEffect, FaultWindow, Operation, Value};

/// The outcomes of one operation type on one key.
#[derive(Default)]
struct Attempts {
    has_response: bool,
    /// The number of operations that received no response while no fault was active.
    rejected: usize,
}

/// Makes the verdict unknown if most keys never served an operation type that `is_required` accepts, or if
/// most keys were not accessed after the last restart.
pub fn judge_opaque_keys(
    history: &HistoryView<'_>,
    is_required: &dyn Fn(&str) -> bool,
    judgement: &mut Judgement,
) {
    let faults = history.faults();
    let mut by_kind: BTreeMap<&str, HashMap<&Value, Attempts>> = BTreeMap::new();
    for operation in history.operations.iter() {
        let Some(key) = &operation.key else { continue };
        if !is_required(&operation.f) {
            continue;
        }
        let attempts = by_kind.entry(&operation.f).or_default().entry(key).or_default();
        attempts.has_response |= operation.received_response();
        attempts.rejected += usize::from(!operation.received_response() && is_fault_free(operation, &faults));
    }
    for (f, keys) in &by_kind {
        judge_kind(f, keys, judgement);
    }
    judge_revisits(&history.operations, &faults, judgement);
}

fn judge_kind(f: &str, keys: &HashMap<&Value, Attempts>, judgement: &mut Judgement) {
    let working = keys.values().filter(|attempts| attempts.has_response).count();
    let mut starved = Vec::new();
    for (key, attempts) in keys {
        if !attempts.has_response && attempts.rejected >= MIN_REJECTED_WRITES {
            starved.push(*key);
        }
    }
    let count = starved.len();
    if are_most_keys(count, working) {
        let why = message!(
            "{count} keys rejected every {f} while no fault was active, and only {working} served one: {}",
            values(sorted(starved))
        );
        judgement.unknown("keys-not-served", why);
    }
}

fn judge_revisits(operations: &[Operation], faults: &[FaultWindow], judgement: &mut Judgement) {
    let restarts = faults
        .iter()
        .filter(|fault| fault.has(FaultEffect::EndsProcess) && fault.end_ns != Some(fault.start_ns));
    let Some(restart_ns) = restarts.map(|fault| fault.start_ns).max() else { return };
    let mut before = HashSet::default();
    let mut after = HashSet::default();
    for operation in operations.iter().filter(|operation| operation.received_response()) {
        match &operation.key {
            Some(key) if operation.invoked_ns < restart_ns => _ = before.insert(key),
            Some(key) => _ = after.insert(key),
            // An operation without a key may have read every key, so skip the check.
            None if operation.invoked_ns >= restart_ns => return,
            None => {}
        }
    }
    let unvisited = Vec::from_iter(before.difference(&after).copied());
    let count = unvisited.len();
    if are_most_keys(count, before.len() - count) {
        let why = message!(
            "{count} keys served no operation after the last kill, so their data may be lost; the \
             workload's final operations must read them: {}",
            values(sorted(unvisited))
        );
        judgement.unknown("keys-not-revisited", why);
    }
}

fn sorted(mut keys: Vec<&Value>) -> Vec<&Value> {
    keys.sort_by_cached_key(|key| key.to_string());
    keys
}

#[cfg(test)]
mod tests {
    use super::*;
    use ordalia_history::verdict::Verdict;
    use ordalia_history::{Outcome, Process};

    /// Builds sequential operations from `(key, is_served)` pairs.
    fn operations(steps: impl Iterator<Item = (u64, bool)>) -> Vec<Operation> {
        let operation = |(at, (key, is_served)): (u64, (u64, bool))| Operation {
            process: Process::Client(0),
            f: "store".into(),
            key: Some(key.into()),
            input: Value::Null,
            output: Value::Null,
            outcome: if is_served { Outcome::Ok } else { Outcome::Fail },
            error: None,
            node: None,
            invoked_ns: 2 * at,
            intended_ns: None,
            completed_ns: Some(2 * at + 1),
            invoke_index: 2 * at,
            complete_index: Some(2 * at + 1),
        };
        (0..).zip(steps).map(operation).collect()
    }

    #[test]
    fn verdict_is_unknown_if_only_one_key_works() {
        let verdict = |working: u64| {
            let operations = operations((0..50).map(|at| (at / 10, at / 10 < working)));
            let mut judgement = Judgement::new(Verdict::Valid);
            judge_opaque_keys(
                &HistoryView { events: &[], operations: operations.into() },
                &|_| true,
                &mut judgement,
            );
            judgement.valid
        };
        assert_eq!(verdict(1), Verdict::Unknown);
        assert_eq!(verdict(3), Verdict::Valid);
    }

    #[test]
    fn keys_must_be_accessed_again_after_a_kill() {
        let kill = FaultWindow {
            fault: 0,
            effects: vec![FaultEffect::EndsProcess, FaultEffect::KeepsDown],
            kind: "kill".to_owned(),
            label: String::new(),
            nodes: Vec::new(),
            start_ns: 10,
            end_ns: Some(11),
        };
        let verdict = |keys: u64| {
            let mut judgement = Judgement::new(Verdict::Valid);
            judge_revisits(
                &operations((0..10).map(|at| (at % keys, true))),
                std::slice::from_ref(&kill),
                &mut judgement,
            );
            judgement.valid
        };
        assert_eq!(verdict(10), Verdict::Unknown);
        assert_eq!(verdict(5), Verdict::Valid);
    }
}
