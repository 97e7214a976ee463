//! Typed judgement details for use by other code.
//!
//! In `verdict.json`, a judgement is a single flat object. Display-only details are added by name with
//! [`Judgement::detail`](super::Judgement::detail). Details that code depends on are fields of a struct that
//! implements [`Details`], so that writers and readers share one definition.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::{EventNumbering, Name, Operation, Process, Value};

/// A struct whose fields are details of a judgement. [`Judgement::set`](super::Judgement::set) writes them, and
/// [`Judgement::get`](super::Judgement::get) reads them. Each field becomes a member of the judgement in `verdict.json`.
pub trait Details: Serialize + DeserializeOwned {}

/// A caveat that qualifies a valid verdict. It is shown in the run summary.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct VerdictCaveat {
    /// The caveat, as a single sentence.
    pub note: String,
}

impl Details for VerdictCaveat {}

/// Suggestions for a history that may be invalid only because it was imported incorrectly.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ImportHints {
    /// One sentence per suggestion, each with the flags that make the history valid.
    pub hints: Vec<String>,
}

impl Details for ImportHints {}

/// The duration of a check. Only `ordalia check` records it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct CheckDuration {
    /// Wall-clock time, excluding the time spent reading the file.
    pub seconds: f64,
}

impl Details for CheckDuration {}

/// Where a property is violated; see [`FindingCollector::broken_at`](super::FindingCollector::broken_at).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ViolationLocations {
    /// Distinct JSON objects in the checker's own format.
    pub locations: Vec<Value>,
}

impl Details for ViolationLocations {}

/// The verdicts for all levels in a hierarchy, from a checker that decides them together. Each list contains
/// level names.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ConsistencyLevelVerdicts {
    /// The levels that hold.
    pub holds: Vec<String>,
    /// The levels that are violated.
    pub violated: Vec<String>,
    /// The levels that the check did not decide.
    pub undecided: Vec<String>,
    /// The satisfied levels that are not implied by any other satisfied level.
    pub strongest: Vec<String>,
    /// The violated levels that imply no other violated level.
    pub weakest: Vec<String>,
}

impl Details for ConsistencyLevelVerdicts {}

/// The model against which a history was checked.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CheckedModel {
    /// The model's name, or its command if it is a program.
    pub model: String,
    /// The model's noun for one key, such as `register`; `None` if it has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub object: Option<String>,
}

impl Details for CheckedModel {}

/// The models that support a history's operations. Present only if the selected model does not.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CompatibleModels {
    /// The names of the models. The list may be empty.
    pub other_models: Vec<String>,
}

impl Details for CompatibleModels {}

/// The size of a history as its model sees it.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct OperationCount {
    /// The number of operations that were checked.
    pub operations: u64,
}

impl Details for OperationCount {}

/// The totals of a linearizability check, which checks each key separately.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct KeyCounts {
    /// The number of keys in the history.
    pub keys_checked: u64,
    /// The number of keys whose state was observed by a completed operation.
    pub keys_observed: u64,
    /// The number of indeterminate operations across all keys.
    pub crashed: u64,
    /// The number of keys that are not linearizable.
    pub failing_key_count: u64,
    /// The number of keys whose check ran out of time or memory.
    pub unknown_key_count: u64,
    /// The number of keys that were abandoned because another key is invalid; `None` instead of 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unfinished_key_count: Option<u64>,
    /// The number of keys decided by each algorithm, keyed by algorithm name.
    pub decided_by: BTreeMap<String, u64>,
}

impl Details for KeyCounts {}

/// The earliest point at which a history stops being linearizable.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FirstNonlinearizablePoint {
    /// The key that fails first; `None` if the test has a single object.
    pub key: Option<Value>,
    /// The first few failing keys, starting with `key`.
    pub failing_keys: Vec<Option<Value>>,
    /// The operation that cannot be linearized.
    pub operation: NonlinearizableOperation,
    /// The results that would have been legal, as formatted by the model.
    pub legal: Vec<String>,
    /// The object's possible states before the failing operation, as formatted by the model.
    pub states: Vec<String>,
    /// The number of operations in the longest linearization.
    pub prefix_length: u64,
    /// The invocation indices of the last operations in the longest linearization, in order.
    pub linearized: Vec<u64>,
}

impl Details for FirstNonlinearizablePoint {}

/// The operations around a [`FirstNonlinearizablePoint`]. Present only if a search found the failure.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NonlinearizablePointContext {
    /// The operation that cannot be linearized, as formatted by the model.
    pub shown: String,
    /// The number of completed operations on the key.
    pub key_operations: u64,
    /// The operation that produced the first of the possible states; `None` for the initial state.
    pub since: Option<CitedOperation>,
    /// The latest few operations that are concurrent with the failed one.
    pub concurrent: Vec<CitedOperation>,
    /// The total number of concurrent operations.
    pub concurrent_count: u64,
}

impl Details for NonlinearizablePointContext {}

/// Identifies an operation in a history.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OperationRef {
    /// The process that invoked the operation.
    pub process: Process,
    /// The process's name in an imported file, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub process_name: Option<String>,
    /// The node that received the operation, if it is known.
    pub node: Option<Name>,
    /// The index of the invocation event.
    pub invoke_index: u64,
    /// The index of the completion event; `None` if the operation is indeterminate.
    pub complete_index: Option<u64>,
}

impl OperationRef {
    /// Refers to `operation` by the positions of its events.
    pub fn new(operation: &Operation) -> Self {
        Self {
            process: operation.process,
            process_name: None,
            node: operation.node.clone(),
            invoke_index: operation.invoke_index,
            complete_index: operation.complete_index,
        }
    }

    pub(super) fn renumber(&mut self, numbering: &EventNumbering) {
        self.process_name = numbering.name(self.process).map(str::to_owned);
        self.invoke_index = numbering.number(self.invoke_index);
        self.complete_index = self.complete_index.map(|index| numbering.number(index));
    }
}

/// An operation that an explanation mentions.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CitedOperation {
    /// The operation as formatted by the model, such as `write 5`.
    pub shown: String,
    /// Where the operation is in the history.
    #[serde(flatten)]
    pub at: OperationRef,
}

/// The operation that cannot be linearized, as it was recorded.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NonlinearizableOperation {
    /// Where the operation is in the history.
    #[serde(flatten)]
    pub at: OperationRef,
    /// The name of the operation, such as `read`.
    pub f: Name,
    /// The value of the invocation.
    pub input: Value,
    /// The value of the completion.
    pub output: Value,
    /// The invocation time; `None` if the file has no timestamps.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub invoked_ns: Option<u64>,
    /// The completion time; `None` if the operation never completed or the file has no timestamps.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub completed_ns: Option<u64>,
}

impl From<&Operation> for NonlinearizableOperation {
    fn from(operation: &Operation) -> Self {
        Self {
            at: OperationRef::new(operation),
            f: operation.f.clone(),
            input: operation.input.clone(),
            output: operation.output.clone(),
            invoked_ns: Some(operation.invoked_ns),
            completed_ns: operation.completed_ns,
        }
    }
}
