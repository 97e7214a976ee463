//! Polynomial algorithms, each for one model and for some of its histories.

use super::{BudgetLimit, BudgetTracker, Model, ObjectHistory};

/// The result of a [`DecisionProcedure`]. Calls are identified by their position in [`ObjectHistory::calls`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DecisionProcedureResult {
    /// The history is linearizable.
    Legal {
        /// A legal order containing every completed call exactly once, plus the crashed calls that took
        /// effect.
        order: Vec<usize>,
    },
    /// The history is not linearizable.
    Illegal {
        /// A small set of calls with no legal order. Under the [`OperationDependency`](super::OperationDependency) rules, all
        /// other calls can be removed.
        core: Vec<usize>,
    },
    /// The algorithm cannot decide this history, for the given reason.
    Abstain(&'static str),
}

/// A fast algorithm that decides some histories and abstains on the rest.
pub trait DecisionProcedure<M: Model>: Send + Sync {
    /// Returns the decision procedure's name on the command line.
    fn name(&self) -> &'static str;

    /// Decides whether the history is linearizable, or abstains.
    ///
    /// # Errors
    /// Fails if the time or memory budget runs out.
    fn decide(
        &self,
        model: &M,
        history: &ObjectHistory<M>,
        tracker: &BudgetTracker,
    ) -> Result<DecisionProcedureResult, BudgetLimit>;
}
