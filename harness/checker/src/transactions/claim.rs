//! What a certificate claims about a history.

use serde::{Deserialize, Serialize};

use super::Id;
use super::finding::{Evidence, Finding, Proof};

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Claim {
    /// Each committed transaction twice: at its start, and at its commit. The commits give the order of all versions.
    Execution(Vec<Id>),
    Cycle(Proof),
    /// The name of an anomaly that one pass over the history finds, and the level that it violates.
    Anomaly(String, String),
    /// The versions that the open reads have seen, in their order, and an execution with these.
    Chosen(Vec<Id>, Vec<Id>),
    /// A violation for each version that some open reads may have seen.
    Cases(Vec<Node>),
}

impl Claim {
    pub fn new(finding: &Finding) -> Self {
        match &finding.evidence {
            Evidence::Cycle(proof) => Self::Cycle(proof.clone()),
            Evidence::Cases(_, nodes) => Self::Cases(nodes.clone()),
            Evidence::Direct(_) | Evidence::Visibility(_) => {
                Self::Anomaly(finding.name.clone(), finding.level.to_string())
            }
        }
    }
}

/// A part of a refutation. A split is followed by one refutation for each version that explains its read, in their order.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Node {
    /// The transaction of an open read, and its position among the operations.
    Split(Id, usize),
    Leaf(Claim),
}
