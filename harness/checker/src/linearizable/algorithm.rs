//! The interface of the algorithms that decide whether the history of one key is linearizable.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::{BudgetTracker, Limit, Model, Rounds};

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

impl<Op> Call<Op> {
    /// Another operation in the same interval.
    pub(super) fn with<Other>(&self, op: Other) -> Call<Other> {
        Call { op, invoke: self.invoke, complete: self.complete }
    }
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

    /// The most calls that are open at once. Crashed calls stay open.
    pub(super) fn peak_concurrency(&self) -> usize {
        peak_concurrency(&mut self.calls.iter().map(|call| call.with(())))
    }

    /// Whether an order has every completed call, has no call twice, and is allowed by real time and the model.
    pub(super) fn is_legal(&self, model: &M, order: &[usize]) -> bool {
        let mut is_placed = vec![false; self.calls.len()];
        let mut last_invoked = 0;
        let end = order.iter().try_fold(self.init.clone(), |state, at| {
            let call = self.calls.get(*at)?;
            let is_in_time = call.complete.is_none_or(|end| end >= last_invoked);
            last_invoked = last_invoked.max(call.invoke);
            if !is_in_time || is_placed[*at] {
                return None;
            }
            is_placed[*at] = true;
            model.step(&state, &call.op)
        });
        end.is_some()
            && self.calls.iter().zip(is_placed).all(|(call, is_placed)| is_placed || call.complete.is_none())
    }
}

/// Returns the largest number of calls that are open at the same time. The calls must be in order of invocation.
pub(super) fn peak_concurrency(calls: &mut dyn Iterator<Item = Call<()>>) -> usize {
    let mut ends = BinaryHeap::new();
    let open = calls.map(|call| {
        while ends.peek().is_some_and(|Reverse(end)| *end < call.invoke) {
            ends.pop();
        }
        ends.push(Reverse(call.complete.unwrap_or(u64::MAX)));
        ends.len()
    });
    open.max().unwrap_or(0)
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
