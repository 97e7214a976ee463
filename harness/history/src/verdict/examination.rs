//! The detailed result of a linearizability check, for proofs and pictures.

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::Value;
use crate::verdict::{Finding, History, Judgement, Verdict, message, wording};

/// A judgement with the detailed result for each key.
#[derive(Clone, Debug)]
pub struct LinearizabilityAnalysis {
    /// The judgement on the whole history.
    pub judgement: Judgement,
    /// The per-key results, ordered by each key's first operation.
    pub keys: Vec<KeyLinearizabilityAnalysis>,
}

impl LinearizabilityAnalysis {
    /// Returns the key with the earliest failure.
    pub fn first_failure(&self, history: &History) -> Option<&KeyLinearizabilityAnalysis> {
        let failed = |key: &&KeyLinearizabilityAnalysis| {
            key.stuck.and_then(|at| history.operations.get(at)?.complete_index)
        };
        self.keys.iter().filter(|key| key.stuck.is_some()).min_by_key(failed)
    }
}

/// The result for one key. Operations are identified by their position in [`History::operations`].
#[derive(Clone, Debug)]
pub struct KeyLinearizabilityAnalysis {
    /// The key; `None` if the test has a single object.
    pub key: Option<Value>,
    /// Whether the key's history is linearizable.
    pub verdict: Verdict,
    /// The name of the algorithm that decided this key.
    pub algorithm: &'static str,
    /// A legal order of all operations that took effect if the key is valid, a longest legal order up to the failure if it
    /// is invalid, and empty if the verdict is unknown.
    pub order: Vec<usize>,
    /// The operation that cannot be linearized; `None` unless the key is invalid.
    pub stuck: Option<usize>,
    /// The explanation of the failure. It is present only for the first few keys that are invalid.
    pub failure: Option<LinearizabilityFailure>,
}

/// Explains why the history of a key is not linearizable.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LinearizabilityFailure {
    /// The failure as a finding.
    pub finding: Finding,
    /// A description of the operation that cannot be linearized.
    pub shown: String,
    /// The possible states of the object at this point.
    pub states: Vec<String>,
    /// The results that would have been legal.
    pub legal: Vec<String>,
    /// The position of the operation that the finding calls missed, or else of the one that produced the first entry in `states`.
    pub setter: Option<usize>,
    /// The time window that shows the failure, in nanoseconds.
    pub window_ns: (u64, u64),
}

impl LinearizabilityFailure {
    /// The finding kind for a failure that has no simple explanation such as a stale read, and can only be
    /// explained by a minimal history.
    pub const UNEXPLAINED: &str = "not-linearizable";
    /// The finding kind for an observation of an overwritten value, when there is no evidence of a lost or
    /// duplicated write.
    pub const STALE_READ: &str = "stale-read";
    /// The finding kind for a write that took effect but was later discarded by the system.
    pub const LOST_WRITE: &str = "lost-write";
    /// The finding kind for a request that took effect twice.
    pub const DUPLICATED_WRITE: &str = "duplicated-write";
    /// The finding kind for an observation of a value that no write can have produced.
    pub const NEVER_WRITTEN: &str = "never-written";

    /// Returns whether two finding kinds could be the same defect, observed with different amounts of
    /// evidence.
    pub fn are_related(kind: &str, other: &str) -> bool {
        let related = [Self::STALE_READ, Self::LOST_WRITE, Self::DUPLICATED_WRITE];
        kind == other || (related.contains(&kind) && related.contains(&other))
    }
}

/// A recorded operation that a model does not support.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("event {event}: the {model} model expected {expected}, found {found}")]
pub struct UnsupportedOperation {
    /// The index of the unsupported operation's event in the history.
    pub event: u64,
    /// The model's name.
    pub model: &'static str,
    /// What the model expected.
    pub expected: String,
    /// What the history contains.
    pub found: String,
}

impl UnsupportedOperation {
    /// Returns a finding that explains why this model cannot check the history.
    pub fn finding(&self) -> Finding {
        let Self { event, model, expected, found } = self;
        let message =
            message!("{}: the {model} model expected {expected}, found {found}", wording::event(*event));
        Finding::new(Verdict::Unknown, "unsupported", message)
    }
}
