//! The violation that the linearizability checker found, read from the details of its judgement.

use ordalia_history::Operation;
use ordalia_history::verdict::details::{FirstNonlinearizablePoint, KeyCounts};
use ordalia_history::verdict::{Judgement, Verdict};
use serde_json::Value;

use crate::load::LoadedRun;

/// The name of the linearizability checker.
pub(crate) const CHECKER: &str = "linearizable";

/// The point at which a history stops being linearizable.
#[derive(Debug, Default)]
pub(crate) struct Violation<'a> {
    /// The key whose operations are not linearizable; `None` if the test has no keys.
    pub key: Option<Value>,
    /// The operation that cannot be linearized.
    pub failing: Option<&'a Operation>,
    /// The operation whose effect it should have seen.
    pub missed: Option<&'a Operation>,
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
    pub(crate) fn new(loaded: &'a LoadedRun) -> Option<Self> {
        let judgement = loaded.verdict.as_ref()?.checkers.get(CHECKER)?;
        if judgement.valid != Verdict::Invalid {
            return None;
        }
        let Some(failure) = judgement.get::<FirstNonlinearizablePoint>() else {
            return Some(Self::default());
        };
        Some(Self {
            key: failure.key,
            failing: loaded.operation(failure.operation.at.invoke_index),
            missed: judgement.findings.iter().find_map(|finding| {
                let is_first = finding.facts.wrong == Some(failure.operation.at.invoke_index);
                loaded.operation(finding.facts.missed.filter(|_| is_first)?)
            }),
            legal: texts(failure.legal),
            states: texts(failure.states),
            order: failure.linearized.iter().filter_map(|index| loaded.operation(*index)).collect(),
            prefix_length: Some(failure.prefix_length),
            failing_keys: failure.failing_keys.into_iter().map(Option::unwrap_or_default).collect(),
            failing_key_count: judgement.get::<KeyCounts>().map(|counts| counts.failing_key_count),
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
    let failure = judgement.get::<FirstNonlinearizablePoint>().into_iter();
    failure.flat_map(|failure| failure.linearized.into_iter().chain([failure.operation.at.invoke_index]))
}

/// Formats states or results for display.
fn texts(texts: Vec<String>) -> Vec<String> {
    texts.into_iter().map(|text| crate::format::value(&Value::String(text))).collect()
}
