//! Adds the observations to an order of mutators.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use super::budgeted_vec::BudgetedVec;
use crate::linearizable::{BudgetLimit, BudgetTracker, Model, ObjectHistory};

/// Marks a call that is not in the order.
const OUT: u32 = u32::MAX;

/// Puts the observations into an order of mutators, each at the first position where it is legal.
///
/// The search has placed each observation somewhere between the mutators, but not logged where. Here each is
/// placed as early as possible, in order of invocation: where it is legal, and after all operations that
/// completed before its invocation. This is never later than where the search placed it, so it does not block
/// later observations. `observed` says which completed observations are in the order.
pub(super) struct Replay<'a, M: Model> {
    pub(super) model: &'a M,
    pub(super) history: &'a ObjectHistory<M>,
    pub(super) mutators: Vec<u32>,
}

impl<M: Model> Replay<'_, M> {
    /// The order of all operations.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn order(
        &self,
        tracker: &BudgetTracker,
        observed: &dyn Fn(usize) -> bool,
    ) -> Result<Vec<usize>, BudgetLimit> {
        let calls = &self.history.calls;
        let mut positions = BudgetedVec::new(tracker);
        positions.resize(calls.len(), OUT)?;
        for (position, call) in (1u32..).zip(&self.mutators) {
            assert_eq!(positions[*call as usize], OUT, "a mutator is placed once");
            positions[*call as usize] = position;
        }
        self.place_observations(&mut positions, observed);
        positions.reservation().charge(calls.len() * size_of::<usize>())?;
        // A counting sort. Observations come after the mutator that they follow, in order of invocation.
        let mut starts = BudgetedVec::new(tracker);
        starts.resize(self.mutators.len() + 2, 0u32)?;
        for position in positions.iter().filter(|position| **position != OUT) {
            starts[*position as usize + 1] += 1;
        }
        for at in 1..starts.len() {
            starts[at] += starts[at - 1];
        }
        let mut order = vec![0; starts[self.mutators.len() + 1] as usize];
        for (position, call) in (1..).zip(&self.mutators) {
            order[starts[position] as usize] = *call as usize;
            starts[position] += 1;
            positions[*call as usize] = OUT;
        }
        for (call, position) in positions.iter().enumerate().filter(|(_, position)| **position != OUT) {
            order[starts[*position as usize] as usize] = call;
            starts[*position as usize] += 1;
        }
        Ok(order)
    }

    /// Sets for each observation the number of mutators before it.
    fn place_observations(&self, positions: &mut [u32], observed: &dyn Fn(usize) -> bool) {
        let calls = &self.history.calls;
        let mut due: BinaryHeap<Reverse<(u64, u32)>> = BinaryHeap::new();
        // The states after 0, 1, 2, … mutators, from the first position that is still possible.
        let mut first = 0;
        let mut states = VecDeque::from([self.history.init.clone()]);
        for (at, call) in calls.iter().enumerate() {
            while let Some(Reverse((complete, position))) = due.peek().copied()
                && complete < call.invoke
            {
                due.pop();
                while first < position && (states.len() > 1 || self.extend(first, &mut states)) {
                    states.pop_front();
                    first += 1;
                }
            }
            let Some(complete) = call.complete else { continue };
            if positions[at] == OUT && self.model.is_observation(&call.op) && observed(at) {
                // There is no position if the model has failed since the search, as an external program may.
                positions[at] = self.place(at, first, &mut states).unwrap_or(OUT);
            }
            if positions[at] != OUT {
                due.push(Reverse((complete.max(call.invoke), positions[at])));
            }
        }
    }

    /// Computes the state after one more mutator, if there is one.
    fn extend(&self, first: u32, states: &mut VecDeque<M::State>) -> bool {
        let Some(call) = self.mutators.get(first as usize + states.len() - 1) else { return false };
        let op = &self.history.calls[*call as usize].op;
        let after = states.back().and_then(|state| self.model.step(state, op));
        after.map(|after| states.push_back(after)).is_some()
    }

    /// The first position from `first` on where an observation is legal.
    fn place(&self, call: usize, first: u32, states: &mut VecDeque<M::State>) -> Option<u32> {
        let mut skip = 0;
        loop {
            if skip == states.len() && !self.extend(first, states) {
                return None;
            }
            if self.model.step(&states[skip], &self.history.calls[call].op).is_some() {
                return Some(first + skip as u32);
            }
            skip += 1;
        }
    }
}
