//! Recognizes transactions whose writes only partly survived.
//!
//! The isolation checker reports these as a cycle such as G-single, which suggests a concurrency control bug. However,
//! if a fault splits a transaction and the split persists after healing, the real bug is a non-atomic commit. This
//! module only relabels existing violations.

use std::collections::HashMap;

use ordalia_history::verdict::wording::{at, describe, expected, show};
use ordalia_history::verdict::{Finding, OperationSource, is_read_step, message};
use ordalia_history::{FaultWindow, Operation, Outcome, Value};

/// The finding kind for a partial commit.
const KIND: &str = "partial-commit";

/// A write step in a transaction.
struct Write<'a> {
    txn: &'a Operation,
    key: &'a Value,
    value: &'a Value,
}

/// The final reads and acknowledged writes for a set of keys.
#[derive(Default)]
struct FinalState {
    /// The results of the final reads of each key.
    results: HashMap<Value, Vec<Value>>,
    /// When each `(key, value)` write was acknowledged.
    acknowledged_ns: HashMap<(Value, Value), u64>,
    /// The invocation and completion times of the acknowledged transactions that wrote each key.
    writers: HashMap<Value, Vec<(u64, u64)>>,
}

fn steps(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Returns a transaction's last write to each key. Empty if the operation failed or is not a transaction.
fn writes(txn: &Operation) -> Vec<Write<'_>> {
    let mut writes = Vec::<Write<'_>>::new();
    if txn.f == "txn" && txn.outcome != Outcome::Fail {
        for step in steps(&txn.input).iter().filter(|step| !is_read_step(step)) {
            writes.retain(|earlier| *earlier.key != step[1]);
            writes.push(Write { txn, key: &step[1], value: &step[2] });
        }
    }
    writes
}

impl FinalState {
    fn new(history: &dyn OperationSource, final_start_ns: u64, cited: &[Vec<Write<'_>>]) -> Self {
        let is_cited = |key: &Value| cited.iter().flatten().any(|write| write.key == key);
        let mut state = Self::default();
        history.each_of_clients(&mut |txn| {
            let Some(completed_ns) = txn.completed_ns.filter(|_| txn.outcome == Outcome::Ok) else { return };
            for step in steps(&txn.output).iter().filter(|step| is_cited(&step[1])) {
                if !is_read_step(step) {
                    state.acknowledged_ns.insert((step[1].clone(), step[2].clone()), completed_ns);
                    state.writers.entry(step[1].clone()).or_default().push((txn.invoked_ns, completed_ns));
                } else if txn.invoked_ns >= final_start_ns {
                    state.results.entry(step[1].clone()).or_default().push(step[2].clone());
                }
            }
        });
        state
    }

    /// Returns whether the key has final reads, and all their results satisfy `agree`.
    fn always(&self, write: &Write<'_>, agree: impl Fn(&Value) -> bool) -> bool {
        self.results.get(write.key).is_some_and(|results| results.iter().all(agree))
    }

    fn has_survived(&self, write: &Write<'_>) -> bool {
        self.always(write, |result| result == write.value || steps(result).contains(write.value))
    }

    /// Whether an acknowledged write may instead have been overwritten by a concurrent one, as in a lost update.
    fn has_raced(&self, write: &Write<'_>) -> bool {
        let Some(completed_ns) = write.txn.completed_ns.filter(|_| write.txn.outcome == Outcome::Ok) else {
            return false;
        };
        let own = (write.txn.invoked_ns, completed_ns);
        let mut writers = self.writers.get(write.key).into_iter().flatten();
        writers.any(|other| *other != own && other.0 <= own.1 && own.0 <= other.1)
    }

    /// Returns whether the final reads lack a write: a list omits the element, or a register still has an older value.
    fn is_missing(&self, write: &Write<'_>) -> bool {
        self.always(write, |result| match result {
            Value::Null => true,
            Value::Array(elements) => !elements.contains(write.value),
            older => self
                .acknowledged_ns
                .get(&(write.key.clone(), older.clone()))
                .is_some_and(|acknowledged_ns| *acknowledged_ns < write.txn.invoked_ns),
        })
    }
}

/// Relabels a violation if one of its `cited` transactions is only partly visible to reads after `final_start_ns`.
pub(super) fn label(
    finding: &mut Finding,
    cited: &[&Operation],
    history: &dyn OperationSource,
    faults: &[FaultWindow],
    final_start_ns: u64,
) {
    let is_exposed = |txn: &&&Operation| faults.iter().any(|fault| fault.overlaps(txn.invoked_ns, u64::MAX));
    let candidates = Vec::from_iter(
        cited.iter().filter(is_exposed).map(|txn| writes(txn)).filter(|writes| writes.len() > 1),
    );
    if candidates.is_empty() {
        return;
    }
    let state = FinalState::new(history, final_start_ns, &candidates);
    for writes in &candidates {
        let kept = writes.iter().find(|write| state.has_survived(write));
        let lost = writes.iter().find(|write| state.is_missing(write) && !state.has_raced(write));
        let Some((kept, lost)) = kept.zip(lost) else { continue };
        let summary = message!(
            "only a part of the {} at {} was committed: after all faults were healed, key {} has its write of {}, but key {} \
             lacks its write of {}. The checker sees that as follows: {}",
            describe(lost.txn),
            at(lost.txn.invoked_ns),
            show(kept.key),
            show(kept.value),
            show(lost.key),
            expected(lost.value),
            finding.to_message()
        );
        let Finding { kind, message, mut facts, .. } = Finding::new(finding.valid, KIND, summary);
        facts.key = Some(lost.key.clone());
        *finding = Finding { kind, message, facts, ..std::mem::take(finding) };
        return;
    }
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::History;
    use serde_json::json;

    use super::*;
    use crate::trail::tests::operation;

    /// Returns the relabelled kind of a violation, given the final values of `x` and `y`. Both keys start at 1, and the
    /// cited transaction sets both to 2 at 100 ns. A fault ends at `fault_ns`, and `y` is set to 3 at `next_ns`.
    fn kind_with(x: &Value, y: &Value, fault_ns: u64, next_ns: u64) -> String {
        let txn = |time_ns, steps| operation("txn", "n1", time_ns, steps);
        let operations = vec![
            txn(0, json!([["w", "x", 1], ["w", "y", 1]])),
            txn(100, json!([["w", "x", 2], ["w", "y", 2]])),
            txn(next_ns, json!([["w", "y", 3]])),
            txn(900, json!([["r", "x", x], ["r", "y", y]])),
        ];
        let history = History { events: Vec::new(), operations };
        let fault =
            json!({"fault": 0, "kind": "kill", "label": "", "nodes": [], "start_ns": 20, "end_ns": fault_ns});
        let mut finding = Finding::violation("isolation", "G-single", "a cycle");
        label(
            &mut finding,
            &[&history.operations[1]],
            &history,
            &[serde_json::from_value(fault).unwrap()],
            900,
        );
        finding.kind
    }

    fn kind(x: &Value, y: &Value) -> String {
        kind_with(x, y, 150, 200)
    }

    #[test]
    fn a_transaction_after_the_last_fault_is_not_a_partial_commit() {
        assert_eq!(kind_with(&json!([1, 2]), &json!([1, 3]), 50, 200), "G-single");
    }

    #[test]
    fn a_lost_update_is_not_a_partial_commit() {
        assert_eq!(kind_with(&json!([1, 2]), &json!([1, 3]), 150, 105), "G-single");
    }

    #[test]
    fn transaction_missing_from_one_key_is_a_partial_commit() {
        assert_eq!([kind(&json!(2), &json!(1)), kind(&json!([1, 2]), &json!([1, 3]))], [KIND; 2]);
    }

    #[test]
    fn a_write_that_was_overwritten_later_is_not_missing() {
        assert_eq!(kind(&json!(2), &json!(3)), "G-single");
    }

    #[test]
    fn a_transaction_that_is_missing_entirely_is_not_a_partial_commit() {
        assert_eq!(kind(&json!(1), &json!(1)), "G-single");
    }
}
