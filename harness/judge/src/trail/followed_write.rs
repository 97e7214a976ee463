//! Chooses the value to trace, and finds the operations that wrote and read it.

use std::collections::VecDeque;

use ordalia_history::verdict::{Finding, LinearizabilityFailure, OperationSource, is_read_step};
use ordalia_history::{Operation, Outcome, Value};
use ordalia_node::NodeId;
use ordalia_store::record::RunInfo;

use super::Needle;

/// The number of *controls*: other written values that are searched for, to test whether values are
/// recognizable at all.
const CONTROLS: usize = 16;

/// The write that a finding is about, such as one that a read missed.
#[derive(Clone, Debug)]
pub struct FollowedWrite {
    /// The operation that wrote the value.
    pub write: Operation,
    /// The value as it appears in the history.
    pub value: Value,
    /// Whether the offending operation missed the value, as opposed to writing or returning it.
    pub is_missed: bool,
    /// The last read that returned the value before the offending operation began.
    pub last_read: Option<Operation>,
    /// The search pattern for the value.
    pub needle: Needle,
    /// Control values from other acknowledged writes, each with its invocation time.
    pub(super) controls: Vec<(Needle, u64)>,
}

/// A value and its key. The key is `None` if the workload has a single object.
#[derive(Clone, Copy, PartialEq)]
struct KeyValue<'a> {
    key: Option<&'a Value>,
    value: &'a Value,
}

impl FollowedWrite {
    pub(super) fn new(
        finding: &Finding,
        cited: &[&Operation],
        history: &dyn OperationSource,
        info: &RunInfo,
    ) -> Option<Self> {
        let (cited_write, key_value) = choose(finding, cited)?;
        let wrong = cited.iter().find(|operation| Some(operation.invoke_index) == finding.facts.wrong);
        let missed_ns = wrong.map(|wrong| wrong.invoked_ns).or(finding.time_ns()).unwrap_or(u64::MAX);
        let mut write = cited_write.cloned();
        let mut last_read = None;
        // Use both early and late writes as controls. Early ones most likely reached every node, but the capture may
        // have dropped them when it overflowed.
        let mut others = VecDeque::new();
        history.each_of_clients(&mut |operation| {
            let data = written(operation);
            if data.contains(&key_value) {
                write.get_or_insert_with(|| operation.clone());
                return;
            }
            if operation.outcome != Outcome::Ok || operation.completed_ns > Some(missed_ns) {
                return;
            }
            let is_later = write.as_ref().is_some_and(|write| operation.invoke_index > write.invoke_index);
            if is_later && returns(operation, key_value) {
                last_read = Some(operation.clone());
            } else if let Some(other) = data.last().filter(|_| !is_later || others.len() < CONTROLS) {
                others.push_back((other.value.clone(), operation.invoked_ns));
                if others.len() > CONTROLS {
                    others.remove(CONTROLS / 2);
                }
            }
        });

        let write = write?;
        let needle = |value: &Value| needle_of(&write, value, info);
        let controls = others.iter().filter_map(|(value, invoked_ns)| Some((needle(value)?, *invoked_ns)));
        Some(Self {
            controls: controls.filter(|(needle, _)| needle.is_distinctive()).collect(),
            needle: needle(key_value.value)?,
            value: key_value.value.clone(),
            is_missed: wrong
                .is_none_or(|wrong| wrong.invoke_index != write.invoke_index && !returns(wrong, key_value)),
            write,
            last_read,
        })
    }

    /// Returns the node that handled the write.
    pub fn node(&self) -> Option<NodeId> {
        self.write.node.as_deref()?.parse().ok()
    }

    /// Returns when the write completed, or when it was invoked if it never completed.
    pub fn completed_ns(&self) -> u64 {
        self.write.completed_ns.unwrap_or(self.write.invoked_ns)
    }
}

/// Returns the search pattern for a written value. Transactional histories record numbers, but the system stores them
/// padded.
fn needle_of(write: &Operation, value: &Value, info: &RunInfo) -> Option<Needle> {
    if write.f == "txn" && value.is_number() {
        Needle::new(&info.plan.load_shape().padded(value.clone()))
    } else {
        Needle::new(value)
    }
}

/// Returns search patterns for the first and last few distinctive values that were acknowledged.
pub(super) fn sample_values(history: &dyn OperationSource, info: &RunInfo) -> Vec<Needle> {
    let mut sample = VecDeque::new();
    history.each_of_clients(&mut |operation| {
        if operation.outcome == Outcome::Ok
            && let Some(key_value) = written(operation).last()
        {
            sample.extend(needle_of(operation, key_value.value, info).filter(Needle::is_distinctive));
            if sample.len() > CONTROLS {
                sample.remove(CONTROLS / 2);
            }
        }
    });
    sample.into()
}

/// Returns the value to trace, and its write if the finding cites it. Prefers the value that the finding missed, or
/// expected to see. Otherwise, takes the value from the latest cited operation other than the offending one, since that operation's
/// effect is the one that is missing or unexpected.
fn choose<'a>(
    finding: &'a Finding,
    cited: &[&'a Operation],
) -> Option<(Option<&'a Operation>, KeyValue<'a>)> {
    // For a duplicated write whose second attempt was rejected, the offending operation is the write itself,
    // so trace its value.
    let is_wrong = |operation: &&&Operation| Some(operation.invoke_index) == finding.facts.wrong;
    if let Some(wrong) =
        cited.iter().find(is_wrong).filter(|_| finding.kind == LinearizabilityFailure::DUPLICATED_WRITE)
        && let Some(key_value) = written(wrong).last()
    {
        return Some((Some(wrong), *key_value));
    }

    let missed = cited.iter().find(|operation| Some(operation.invoke_index) == finding.facts.missed);
    if let Some(chosen) = missed.and_then(|operation| value_of(operation)) {
        return Some(chosen);
    }

    let is_expected = |key_value: &KeyValue<'_>| {
        finding.facts.expected.contains(key_value.value)
            && finding.facts.key.as_ref().is_none_or(|key| key_value.key == Some(key))
    };
    for write in cited {
        if let Some(key_value) = written(write).into_iter().find(is_expected) {
            return Some((Some(write), key_value));
        }
    }

    if cited.iter().any(|operation| operation.f == "txn") {
        return choose_in_transactions(finding, cited).map(|(write, key_value)| (Some(write), key_value));
    }

    let others = cited.iter().filter(|operation| !is_wrong(operation));
    value_of(others.max_by_key(|operation| operation.invoke_index).or(cited.first())?)
}

/// Returns the value that an operation wrote, with that operation, or else the value that it read.
fn value_of(operation: &Operation) -> Option<(Option<&Operation>, KeyValue<'_>)> {
    if let Some(key_value) = written(operation).last() {
        return Some((Some(operation), *key_value));
    }
    is_scalar(&operation.output)
        .then_some((None, KeyValue { key: operation.key.as_ref(), value: &operation.output }))
}

/// Chooses among the many values that transactions write, most of which are irrelevant to the finding. Prefers a value
/// that another cited transaction missed, ideally after it committed, and falls back to one that the offending
/// transaction read.
fn choose_in_transactions<'a>(
    finding: &Finding,
    cited: &[&'a Operation],
) -> Option<(&'a Operation, KeyValue<'a>)> {
    let mut missed = None;
    let mut returned = None;
    for &write in cited {
        for key_value in written(write) {
            for reader in cited.iter().filter(|reader| reader.invoke_index != write.invoke_index) {
                let reads_key = |step: &Value| is_read_step(step) && Some(&step[1]) == key_value.key;
                if returns(reader, key_value) {
                    if Some(reader.invoke_index) == finding.facts.wrong {
                        returned.get_or_insert((write, key_value));
                    }
                } else if steps(reader, &reader.output).iter().any(reads_key) {
                    if write.completed_ns.is_some_and(|completed_ns| completed_ns < reader.invoked_ns) {
                        return Some((write, key_value));
                    }
                    missed.get_or_insert((write, key_value));
                }
            }
        }
    }
    missed.or(returned)
}

fn is_scalar(value: &Value) -> bool {
    value.is_string() || value.is_number()
}

/// Returns a transaction's steps, each as `[verb, key, value]`. Empty for any other operation.
fn steps<'a>(operation: &Operation, value: &'a Value) -> &'a [Value] {
    value.as_array().filter(|_| operation.f == "txn").map_or(&[], Vec::as_slice)
}

/// Returns the values that an operation may write. For an array input, such as a cas's `[from, to]`, this is the last
/// element.
fn written(operation: &Operation) -> Vec<KeyValue<'_>> {
    if operation.f == "txn" {
        let writes = steps(operation, &operation.input).iter().filter(|step| !is_read_step(step));
        return writes.map(|step| KeyValue { key: Some(&step[1]), value: &step[2] }).collect();
    }
    let value = match &operation.input {
        Value::Array(arguments) => arguments.last(),
        Value::Object(fields) => fields.get("value"),
        scalar => Some(scalar),
    };
    let value = value.filter(|value| is_scalar(value) && operation.f != "read");
    Vec::from_iter(value.map(|value| KeyValue { key: operation.key.as_ref(), value }))
}

/// Returns whether an operation read the value.
fn returns(operation: &Operation, key_value: KeyValue<'_>) -> bool {
    let contains = |result: &Value| {
        result == key_value.value || result.as_array().is_some_and(|all| all.contains(key_value.value))
    };
    if operation.f == "txn" {
        let mut steps = steps(operation, &operation.output).iter();
        return steps.any(|step| is_read_step(step) && Some(&step[1]) == key_value.key && contains(&step[2]));
    }
    operation.key.as_ref() == key_value.key
        && operation.output != operation.input
        && contains(&operation.output)
}
