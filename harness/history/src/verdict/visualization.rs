//! The result of a check with texts: all that a picture of it needs in addition to the history.

use serde::{Deserialize, Serialize};

use crate::Value;
use crate::verdict::{Examination, Failure, Finding, KeyExamination, Shrunk, Verdict};

/// The result of a check with texts. It is stored with a run, so that the picture can be drawn without
/// another check.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Visualization {
    /// The verdict on all keys.
    pub verdict: Verdict,
    /// The findings behind the verdict.
    pub findings: Vec<Finding>,
    /// The name of the model; empty if it is unknown.
    pub model: String,
    /// The noun for an object in messages: `register`.
    pub object: String,
    /// The result for each key, in the order of their first operations.
    pub keys: Vec<KeyVisualization>,
    /// If only some keys of a long history were examined: the index of the invocation of each of their operations, in order.
    /// Positions then refer to this list. It is empty if they refer to the whole history.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub invocations: Vec<u64>,
}

/// The result for one key. Operations are named by their position in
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
    /// The operation that cannot be placed.
    pub stuck: Option<usize>,
    /// The explanation of the failure; `None` if there is none for this key.
    pub failure: Option<Failure>,
    /// The operations that prove the failure, if they were searched for.
    pub core: Vec<usize>,
    /// The fewest operations that show the failure: those of `core`, or an illustration if that is long.
    #[serde(default)]
    pub minimal: Vec<usize>,
    /// All texts, without duplicates.
    pub texts: Vec<String>,
    /// The operations that the model uses, each with the position of its text in `texts`.
    pub shown: Vec<(usize, u32)>,
    /// The initial state, by its position in `texts`.
    pub initial: Option<u32>,
    /// The state after each operation of `order`, by its position in `texts`; `None` if it was left out
    /// because of its length.
    pub states: Vec<Option<u32>>,
}

impl Visualization {
    /// The result without texts of the model.
    pub fn without_words(examination: &Examination) -> Self {
        Self {
            verdict: examination.judgement.valid,
            findings: examination.judgement.findings.clone(),
            model: String::new(),
            object: "object".to_owned(),
            keys: examination.keys.iter().map(KeyVisualization::without_words).collect(),
            invocations: Vec::new(),
        }
    }
}

impl Visualization {
    /// Adds the operations that prove the failure of a key, and those that show it.
    pub fn mark(&mut self, shrunk: &Shrunk) {
        for key in self.keys.iter_mut().filter(|key| key.key == shrunk.proof.key) {
            key.core.clone_from(&shrunk.proof.operations);
            key.minimal.clone_from(&shrunk.shown().operations);
        }
    }

    /// Removes the results of all keys that did not fail, except their verdicts.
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
    fn without_words(key: &KeyExamination) -> Self {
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
