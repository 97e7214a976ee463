//! The interface of the algorithms that decide whether the history of one key is linearizable.

use super::{BudgetLimit, BudgetTracker, Model, ObjectHistory, ResumableSearchState};

/// The result of a linearization search. Calls are identified by their position in [`ObjectHistory::calls`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinearizationResult<S> {
    /// The history is linearizable.
    Linearizable {
        /// The positions of the calls, in a legal order.
        order: Vec<usize>,
    },
    /// The history is not linearizable.
    NotLinearizable(Counterexample<S>),
    /// The budget ran out.
    Exhausted {
        /// The limit that was reached.
        limit: BudgetLimit,
        /// The largest number of completed calls that the search linearized.
        placed: usize,
        /// The event the search had reached, for searches that advance event by event.
        at: Option<SearchStopPosition>,
    },
}

impl<S> LinearizationResult<S> {
    /// Whether the searches have only used up the steps of their round.
    pub(super) fn is_unfinished(&self) -> bool {
        matches!(self, Self::Exhausted { limit: BudgetLimit::Steps(_), .. })
    }
}

/// How far a search had progressed when its budget ran out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SearchStopPosition {
    /// The index of the next event.
    pub event: u64,
    /// The number of configurations before that event.
    pub configurations: usize,
}

/// Evidence that a history is not linearizable: the first completion that no legal order can reach.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Counterexample<S> {
    /// A longest legal order of the calls up to this point.
    pub prefix: Vec<usize>,
    /// The next call to complete, which cannot be linearized before its completion.
    pub stuck: usize,
    /// The possible states at this point, at most [`Counterexample::MAX_STATES`]. The first is the state
    /// after `prefix`. Empty if no order before the call is known.
    pub states: Vec<S>,
    /// Whether the states cover all legal orders rather than just `prefix`.
    pub has_all_states: bool,
}

impl<S> Counterexample<S> {
    /// The maximum number of states kept for the explanation.
    pub const MAX_STATES: usize = 16;

    /// A failure without an order before it.
    pub(super) fn bare(stuck: usize) -> Self {
        Self { prefix: Vec::new(), stuck, states: Vec::new(), has_all_states: false }
    }

    /// A failure with one of the legal orders before it.
    pub(super) fn after<M: Model<State = S>>(
        model: &M,
        history: &ObjectHistory<M>,
        prefix: Vec<usize>,
        stuck: usize,
    ) -> Self
    where
        S: Clone,
    {
        let state = prefix
            .iter()
            .try_fold(history.init.clone(), |state, at| model.step(&state, &history.calls[*at].op));
        Self { prefix, states: state.into_iter().collect(), ..Self::bare(stuck) }
    }
}

/// An algorithm that decides whether a history is linearizable.
pub trait Algorithm<M: Model>: Send + Sync {
    /// Returns the algorithm's name as it appears in the verdict.
    fn name(&self) -> &'static str;

    /// Searches for a legal order within the budget.
    fn search(
        &self,
        model: &M,
        history: &ObjectHistory<M>,
        tracker: &BudgetTracker,
    ) -> LinearizationResult<M::State>;

    /// Searches like `search`, but also returns the name of the deciding algorithm, since
    /// [`AutoAlgorithm`](super::AutoAlgorithm) delegates to other algorithms.
    fn decide(
        &self,
        model: &M,
        history: &ObjectHistory<M>,
        tracker: &BudgetTracker,
    ) -> (LinearizationResult<M::State>, &'static str) {
        (self.search(model, history, tracker), self.name())
    }

    /// Searches like `decide`, but may return [`BudgetLimit::Steps`] to yield to other keys, in which case it is
    /// called again with the same `rounds`.
    fn attempt(
        &self,
        model: &M,
        history: &ObjectHistory<M>,
        tracker: &BudgetTracker,
        rounds: &mut ResumableSearchState,
    ) -> (LinearizationResult<M::State>, &'static str) {
        let _ = rounds;
        self.decide(model, history, tracker)
    }
}
