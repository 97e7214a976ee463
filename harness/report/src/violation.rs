//! The violation that the linearizability checker found, read from the details of its judgement.
//!
//! Every detail is optional: the report shows those that the checker recorded.

use ordalia_history::Operation;
use ordalia_history::verdict::{Judgement, Verdict};
use serde_json::Value;

use crate::load::{Loaded, number};

/// The name of the linearizability checker.
pub(crate) const CHECKER: &str = "linearizable";

/// The point at which a history stops being linearizable.
#[derive(Debug)]
pub(crate) struct Violation<'a> {
    /// The key whose operations are not linearizable; `None` if the test has no keys.
    pub key: Option<Value>,
    /// The operation that cannot be linearized.
    pub failing: Option<&'a Operation>,
    /// The results that would have been legal.
    pub legal: Vec<String>,
    /// The possible states of the object before the failing operation.
    pub states: Vec<String>,
    /// The last operations of the longest linearization, in order.
    pub order: Vec<&'a Operation>,
    /// The number of operations in the longest linearization.
    pub prefix_length: Option<u64>,
    /// Some of the failing keys.
    pub failing_keys: Vec<Value>,
    /// The number of failing keys.
    pub failing_key_count: Option<u64>,
}

impl<'a> Violation<'a> {
    /// Reads the violation from the verdict; `None` if the history is linearizable or undecided.
    pub(crate) fn new(loaded: &'a Loaded) -> Option<Self> {
        let judgement = loaded.verdict.as_ref()?.checkers.get(CHECKER)?;
        if judgement.valid != Verdict::Invalid {
            return None;
        }
        let details = Value::Object(judgement.details.clone());
        let find = |index: u64| loaded.operation(index);
        let failing = details.get("operation").and_then(|found| number(found, "invoke_index")).and_then(find);
        Some(Self {
            key: details.get("key").filter(|key| !key.is_null()).cloned(),
            failing,
            legal: texts(&details, "legal"),
            states: [texts(&details, "states"), texts(&details, "final_states")].concat(),
            order: list(&details, "linearized").iter().filter_map(Value::as_u64).filter_map(find).collect(),
            prefix_length: number(&details, "prefix_length"),

            failing_keys: list(&details, "failing_keys").to_vec(),
            failing_key_count: number(&details, "failing_key_count"),
        })
    }

    /// The operation's position in the longest linearization, from 1.
    pub(crate) fn position(&self, operation: &Operation) -> Option<u64> {
        let at = self.order.iter().position(|other| other.invoke_index == operation.invoke_index)? as u64;
        let length = self.order.len() as u64;
        Some(self.prefix_length.unwrap_or(length).max(length) - length + at + 1)
    }
}

/// The indices of the invocations of the operations that a [`Violation`] has.
pub(crate) fn cited(judgement: &Judgement) -> impl Iterator<Item = u64> {
    let failing = judgement.details.get("operation").and_then(|found| number(found, "invoke_index"));
    let order = judgement.details.get("linearized").and_then(Value::as_array);
    order.into_iter().flatten().filter_map(Value::as_u64).chain(failing)
}

/// A member that is a list.
fn list<'v>(details: &'v Value, member: &str) -> &'v [Value] {
    details.get(member).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

/// A member that is a list of values, each formatted as text.
fn texts(details: &Value, member: &str) -> Vec<String> {
    list(details, member).iter().map(crate::format::value).collect()
}
