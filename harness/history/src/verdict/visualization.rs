//! The result of a check with texts: all that a picture of it needs in addition to the history.

use serde::{Deserialize, Serialize};

use crate::Value;
use crate::verdict::{
    Finding, KeyLinearizabilityAnalysis, LinearizabilityAnalysis, LinearizabilityFailure, ShrunkHistory,
    Verdict,
};

/// The result of a check, with display labels. It is stored with the run so that the diagram can be rendered
/// without rerunning the check.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LinearizabilityVisualization {
    /// The overall verdict across all keys.
    pub verdict: Verdict,
    /// The findings behind the verdict.
    pub findings: Vec<Finding>,
    /// The name of the model; empty if it is unknown.
    pub model: String,
    /// The noun used for an object in messages, such as `register`.
    pub object: String,
    /// The per-key results, ordered by each key's first operation.
    pub keys: Vec<KeyVisualization>,
    /// The invocation indices of the examined operations, in order, if only some keys in a long history were
    /// examined. Positions refer to this list, or to the whole history if the list is empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub invocations: Vec<u64>,
}

/// The result for one key. Operations are identified by their position in
/// [`History::operations`](crate::verdict::History::operations).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct KeyVisualization {
    /// The key; `None` if the test has a single object.
    pub key: Option<Value>,
    /// Whether the key's history is linearizable.
    pub verdict: Verdict,
    /// The name of the algorithm that decided this key.
    pub algorithm: String,
    /// A legal order if the key is valid; a longest legal order up to the failure if it is invalid.
    pub order: Vec<usize>,
    /// The operation that cannot be linearized.
    pub stuck: Option<usize>,
    /// The explanation of the failure; `None` if there is none for this key.
    pub failure: Option<LinearizabilityFailure>,
    /// The operations that prove the failure, if they were searched for.
    pub core: Vec<usize>,
    /// The smallest set of operations that demonstrates the failure: either `core` or, if `core` is long, an
    /// illustration.
    #[serde(default)]
    pub minimal: Vec<usize>,
    /// All display labels, deduplicated.
    pub texts: Vec<String>,
    /// The operations that the model uses, each with its label's index in `texts`.
    pub shown: Vec<(usize, u32)>,
    /// The initial state, as an index into `texts`.
    pub initial: Option<u32>,
    /// The state after each operation in `order`, as an index into `texts`; `None` if it was too long to
    /// include.
    pub states: Vec<Option<u32>>,
}

impl LinearizabilityVisualization {
    /// Creates a visualization without the model's labels.
    pub fn without_words(analysis: &LinearizabilityAnalysis) -> Self {
        Self {
            verdict: analysis.judgement.valid,
            findings: analysis.judgement.findings.clone(),
            model: String::new(),
            object: "object".to_owned(),
            keys: analysis.keys.iter().map(KeyVisualization::without_words).collect(),
            invocations: Vec::new(),
        }
    }
}

impl LinearizabilityVisualization {
    /// Adds the operations that prove and illustrate a key's failure.
    pub fn mark(&mut self, shrunk: &ShrunkHistory) {
        for key in self.keys.iter_mut().filter(|key| key.key == shrunk.proof.key) {
            key.core.clone_from(&shrunk.proof.operations);
            key.minimal.clone_from(&shrunk.shown().operations);
            // A failure can have several proofs, and the one that is shown must have the operation that the finding names.
            let failure = key.failure.as_ref().filter(|failure| failure.finding.facts.missed.is_some());
            if let Some(missed) = failure.and_then(|failure| failure.setter)
                && let Err(position) = key.core.binary_search(&missed)
            {
                key.core.insert(position, missed);
            }
        }
    }

    /// Discards everything but the verdict for keys that did not fail.
    pub fn keep_failures(&mut self) {
        for key in self.keys.iter_mut().filter(|key| key.verdict != Verdict::Invalid) {
            let name = key.key.take();
            let verdict = key.verdict;
            let algorithm = std::mem::take(&mut key.algorithm);
            *key = KeyVisualization { key: name, verdict, algorithm, ..KeyVisualization::default() };
        }
    }
}

impl KeyVisualization {
    fn without_words(key: &KeyLinearizabilityAnalysis) -> Self {
        Self {
            key: key.key.clone(),
            verdict: key.verdict,
            algorithm: key.algorithm.to_owned(),
            order: key.order.clone(),
            stuck: key.stuck,
            failure: key.failure.clone(),
            ..Self::default()
        }
    }
}
