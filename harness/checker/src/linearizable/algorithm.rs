//! The interface of the algorithms that decide whether the history of one key is linearizable.

use super::{BudgetTracker, Limit, Model};

/// An operation, and the interval in which it took effect, in event indices.
///
/// Only the index orders events, not the time: histories of other tools have coarse times or none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call<Op> {
    /// The operation with its result, as the model has parsed it.
    pub op: Op,
    /// The index of the call's invocation in the history.
    pub invoke: u64,
    /// The index of the call's completion; `None` if the call may take effect at any later time, or never.
    pub complete: Option<u64>,
}

/// The history of one object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Task<M: Model> {
    /// The state of the object before the first operation.
    pub init: M::State,
    /// The operations, in order of invocation.
    pub calls: Vec<Call<M::Op>>,
}

impl<M: Model> Task<M> {
    /// The number of completed calls. Each of them must be in the order.
    pub fn completed(&self) -> usize {
        self.calls.iter().filter(|call| call.complete.is_some()).count()
    }
}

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
    /// after `prefix`. Empty if the call is illegal in every reachable state.
    pub states: Vec<S>,
}

impl<S> Counterexample<S> {
    /// The most states that are kept for the explanation.
    pub const MAX_STATES: usize = 16;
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
}
