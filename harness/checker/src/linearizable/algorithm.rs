//! The interface of the algorithms that decide whether the history of one key is linearizable.

use super::{BudgetTracker, Limit, Model, Rounds, Task};

/// The result of a search. Calls are named by their position in [`Task::calls`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding<S> {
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
        limit: Limit,
        /// The most completed calls that were placed in an order.
        placed: usize,
        /// The event that the search had reached, for searches that go from event to event.
        at: Option<Reached>,
    },
}

impl<S> Finding<S> {
    /// Whether the searches have only used up the steps of their round.
    pub(super) fn is_unfinished(&self) -> bool {
        matches!(self, Self::Exhausted { limit: Limit::Steps(_), .. })
    }
}

/// How far a search had come when its budget ran out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reached {
    /// The index of the next event.
    pub event: u64,
    /// The number of configurations before that event.
    pub configurations: usize,
}

/// Why a history is not linearizable: the first completion that no order can reach.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Counterexample<S> {
    /// A longest legal order of the calls up to this point.
    pub prefix: Vec<usize>,
    /// The call that completes next, and cannot be placed before its completion.
    pub stuck: usize,
    /// The possible states at this point, at most [`Counterexample::MAX_STATES`]. The first is the state
    /// after `prefix`. Empty if no order before the call is known.
    pub states: Vec<S>,
    /// Whether the states come from all legal orders, and not only from `prefix`.
    pub has_all_states: bool,
}

impl<S> Counterexample<S> {
    /// The most states that are kept for the explanation.
    pub const MAX_STATES: usize = 16;

    /// A failure without an order before it.
    pub(super) fn bare(stuck: usize) -> Self {
        Self { prefix: Vec::new(), stuck, states: Vec::new(), has_all_states: false }
    }

    /// A failure with one of the legal orders before it.
    pub(super) fn after<M: Model<State = S>>(
        model: &M,
        task: &Task<M>,
        prefix: Vec<usize>,
        stuck: usize,
    ) -> Self
    where
        S: Clone,
    {
        let state =
            prefix.iter().try_fold(task.init.clone(), |state, at| model.step(&state, &task.calls[*at].op));
        Self { prefix, states: state.into_iter().collect(), ..Self::bare(stuck) }
    }
}

/// An algorithm that decides whether a history is linearizable.
pub trait Algorithm<M: Model>: Send + Sync {
    /// The name of the algorithm, as it appears in the verdict.
    fn name(&self) -> &'static str;

    /// Searches for a legal order within the budget.
    fn search(&self, model: &M, task: &Task<M>, tracker: &BudgetTracker) -> Finding<M::State>;

    /// Like `search`, and also returns the name of the algorithm that decided: [`Auto`](super::Auto) calls
    /// others.
    fn decide(
        &self,
        model: &M,
        task: &Task<M>,
        tracker: &BudgetTracker,
    ) -> (Finding<M::State>, &'static str) {
        (self.search(model, task, tracker), self.name())
    }

    /// Like `decide`, but may stop with [`Limit::Steps`] to let other keys have their turn. Then it is called again with the
    /// same `rounds`.
    fn attempt(
        &self,
        model: &M,
        task: &Task<M>,
        tracker: &BudgetTracker,
        rounds: &mut Rounds,
    ) -> (Finding<M::State>, &'static str) {
        let _ = rounds;
        self.decide(model, task, tracker)
    }
}
