//! What an injector reports after injecting or healing a fault.

use ordalia_node::NodeId;

use crate::{AffectedNodes, Evidence, EvidenceItem};

/// The result of injecting or healing a fault. By default, the effect is unknown.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Outcome {
    /// Whether the fault took effect, if that is known.
    pub effective: Option<bool>,
    /// The evidence for `effective`.
    pub evidence: Evidence,
    /// What went wrong, for the user.
    pub error: Option<String>,
}

impl Outcome {
    /// Creates the outcome for an injector that failed.
    pub fn failed(error: &(impl ToString + ?Sized)) -> Self {
        Self { effective: Some(false), evidence: Evidence::default(), error: Some(error.to_string()) }
    }

    /// Creates an outcome with evidence. If the evidence does not show that the fault took effect, the effect is
    /// unknown.
    pub fn observed(is_effective: bool, item: EvidenceItem) -> Self {
        Self { effective: is_effective.then_some(true), evidence: item.into(), error: None }
    }

    /// Creates the outcome for a fault that affected the nodes in `hit`. `what` is the [`AffectedNodes`] variant that
    /// says what happened to them. If `hit` is empty, the effect is unknown, because another fault may already have
    /// killed the nodes.
    pub fn on(hit: &[NodeId], what: fn(Vec<NodeId>) -> AffectedNodes) -> Self {
        Self::observed(!hit.is_empty(), EvidenceItem::Nodes(what(hit.to_vec())))
    }

    /// Combines several partial outcomes. The result is a failure if any part failed, and is otherwise
    /// effective if any part was.
    pub fn gather(parts: Vec<Self>) -> Self {
        let effective = parts.iter().filter_map(|part| part.effective).min();
        let errors: Vec<&str> = parts.iter().filter_map(|part| part.error.as_deref()).collect();
        let error = (!errors.is_empty()).then(|| errors.join("; "));
        let evidence = Evidence::concat(parts.into_iter().map(|part| part.evidence));
        Self { effective, evidence, error }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_failed_part_fails_the_outcome() {
        let good = Outcome { effective: Some(true), ..Outcome::default() };
        let none = Outcome::default();
        assert_eq!(Outcome::gather(vec![good.clone(), none.clone()]).effective, Some(true));
        assert_eq!(Outcome::gather(vec![good, Outcome::failed("no")]).effective, Some(false));
        assert_eq!(Outcome::gather(vec![none]), Outcome::default());
    }
}
