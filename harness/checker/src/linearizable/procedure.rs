//! Polynomial algorithms, each for one model and for some of its histories.

use super::{BudgetTracker, Limit, Model, Task};

/// The result of a [`DecisionProcedure`]. Calls are named by their position in [`Task::calls`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// The history is linearizable.
    Legal {
        /// A legal order: every completed call once, and the crashed calls that took effect.
        order: Vec<usize>,
    },
    /// The history is not linearizable.
    Illegal {
        /// A few calls that have no legal order. By the rules of [`Dependency`](super::Dependency), all other
        /// calls can be left out.
        core: Vec<usize>,
    },
    /// The algorithm cannot decide this history, for the given reason.
    Abstain(&'static str),
}

/// A fast algorithm that decides some histories and abstains from the others.
pub trait DecisionProcedure<M: Model>: Send + Sync {
    /// The name of the decision procedure on the command line.
    fn name(&self) -> &'static str;

    /// Decides whether the history is linearizable, or abstains.
    ///
    /// # Errors
    /// Fails if the budget of time or memory runs out.
    fn decide(&self, model: &M, task: &Task<M>, tracker: &BudgetTracker) -> Result<Decision, Limit>;
}
