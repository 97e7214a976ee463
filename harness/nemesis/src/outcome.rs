//! What an injector reports when it has begun or ended a fault.

use ordalia_node::NodeId;
use serde_json::{Value, json};

/// The result of beginning or ending a fault. The default says nothing about its effect.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Outcome {
    /// Whether the fault took effect, if that is known.
    pub effective: Option<bool>,
    /// The evidence for `effective`, or null.
    pub evidence: Value,
    /// What went wrong, for the user.
    pub error: Option<String>,
}

impl Outcome {
    /// The outcome of an injector that could not do its work.
    pub fn failed(error: &(impl ToString + ?Sized)) -> Self {
        Self { effective: Some(false), evidence: Value::Null, error: Some(error.to_string()) }
    }

    /// The outcome of a fault that has hit these nodes; `what` names them in the evidence. If it has hit none, its
    /// effect is unknown, because another fault may have killed them before.
    pub fn on(hit: &[NodeId], what: &str) -> Self {
        Self { effective: (!hit.is_empty()).then_some(true), evidence: json!({ what: hit }), error: None }
    }

    /// Combines the outcomes of several parts. The result has failed if one has, and else is effective if one is.
    pub fn gather(parts: Vec<Self>) -> Self {
        let effective = parts.iter().filter_map(|part| part.effective).min();
        let errors: Vec<&str> = parts.iter().filter_map(|part| part.error.as_deref()).collect();
        let error = (!errors.is_empty()).then(|| errors.join("; "));
        let evidence = parts.into_iter().flat_map(|part| match part.evidence {
            Value::Null => Vec::new(),
            Value::Array(of_several) => of_several,
            of_one => vec![of_one],
        });
        let evidence: Vec<Value> = evidence.collect();
        Self { effective, evidence: if evidence.is_empty() { Value::Null } else { evidence.into() }, error }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_failure_among_several_parts_is_a_failure() {
        let good = Outcome { effective: Some(true), ..Outcome::default() };
        let none = Outcome::default();
        assert_eq!(Outcome::gather(vec![good.clone(), none.clone()]).effective, Some(true));
        assert_eq!(Outcome::gather(vec![good, Outcome::failed("no")]).effective, Some(false));
        assert_eq!(Outcome::gather(vec![none]), Outcome::default());
    }
}
