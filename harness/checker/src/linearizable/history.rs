//! The history of one object, as the algorithms take it.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::Model;

/// An operation and the interval, in event indices, within which it took effect.
///
/// Events are ordered by index rather than by time, because histories from other tools may have coarse
/// timestamps or none at all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call<Op> {
    /// The operation and its result, as parsed by the model.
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
pub struct ObjectHistory<M: Model> {
    /// The state of the object before the first operation.
    pub init: M::State,
    /// The operations, in order of invocation.
    pub calls: Vec<Call<M::Op>>,
}

impl<M: Model> ObjectHistory<M> {
    /// Returns the number of completed calls, all of which must appear in a linearization.
    pub fn completed(&self) -> usize {
        self.calls.iter().filter(|call| call.complete.is_some()).count()
    }

    /// Returns the peak number of concurrently open calls. Crashed calls stay open.
    pub(super) fn peak_concurrency(&self) -> usize {
        peak_concurrency(&mut self.calls.iter().map(|call| call.with(())))
    }

    /// Whether an order has every completed call, has no call twice, and is allowed by real time and the model.
    pub(super) fn is_legal(&self, model: &M, order: &[usize]) -> bool {
        let step = |state, at: &usize| model.step(&state, &self.calls[*at].op);
        self.is_well_formed(order) && order.iter().try_fold(self.init.clone(), step).is_some()
    }

    /// Asserts that an algorithm's order has every completed call, has no call twice, and respects real time. The model is not
    /// replayed, because that may cost as much as the search did.
    pub(super) fn assert_well_formed(&self, order: &[usize], algorithm: &str) {
        // Hand-written events may have arbitrary indices, and then real time is meaningless.
        let has_bad_interval =
            |call: &Call<M::Op>| call.complete.is_some_and(|end| end <= call.invoke || end == u64::MAX);
        assert!(
            self.is_well_formed(order) || self.calls.iter().any(has_bad_interval),
            "the order from `{algorithm}` has each completed call once, and respects real time"
        );
    }

    fn is_well_formed(&self, order: &[usize]) -> bool {
        let mut is_placed = vec![false; self.calls.len()];
        let mut last_invoked = 0;
        for &at in order {
            let Some(call) = self.calls.get(at) else { return false };
            if is_placed[at] || call.complete.is_some_and(|end| end < last_invoked) {
                return false;
            }
            is_placed[at] = true;
            last_invoked = last_invoked.max(call.invoke);
        }
        self.calls.iter().zip(is_placed).all(|(call, is_placed)| is_placed || call.complete.is_none())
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
