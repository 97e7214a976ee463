//! Judges a history in the words of a model.
//!
//! A workload names its operations as the service does, and some of them concern no object of the model. So the
//! operations are translated first, and the others are left out.

use ordalia_checker::{Budget, Checker, Judgement, View};
use ordalia_history::Operation;

/// A checker of the translated history.
pub(crate) struct Translated {
    /// The name of the checker in `verdict.json`.
    pub(crate) name: &'static str,
    /// The translation of the clients' operations.
    pub(crate) translate: fn(&[Operation]) -> Vec<Operation>,
    /// The checker that knows the words of the translation.
    pub(crate) checker: Box<dyn Checker>,
}

impl Checker for Translated {
    fn name(&self) -> &str {
        self.name
    }

    fn judge(&self, seen: &View<'_>, budget: &Budget) -> Judgement {
        let operations = (self.translate)(&seen.operations);
        self.checker.judge(&View { events: seen.events, operations: operations.into() }, budget)
    }
}
