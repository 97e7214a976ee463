//! A cache of steps: from a state and a class of operations to the next state.

use super::budgeted_vec::BudgetedVec;
use super::index::NONE;
use super::mask::mix;
use crate::linearizable::{BudgetLimit, BudgetTracker};

/// A direct-mapped cache: each step has one slot, given by its hash, and a new step overwrites the old one
/// there.
pub(super) struct Steps<'a> {
    /// State and class, and the next state.
    slots: BudgetedVec<'a, (u64, u32)>,
    /// The number of results that were stored since the cache last grew.
    stored: usize,
}

/// Marks an empty slot.
const VACANT: u64 = u64::MAX;

/// Few enough for the caches of the processor, and enough for the steps of the current operations.
const MAX_STEPS: usize = 1 << 20;

impl<'a> Steps<'a> {
    /// An empty cache.
    pub(super) fn new(tracker: &'a BudgetTracker) -> Self {
        Self { slots: BudgetedVec::new(tracker), stored: 0 }
    }

    fn index(&self, key: u64) -> usize {
        mix(key) as usize & (self.slots.len() - 1)
    }

    /// The cached result for a state and a class.
    #[inline]
    pub(super) fn get(&self, state: u32, class: u32) -> Option<u32> {
        if self.slots.is_empty() {
            return None;
        }
        let key = u64::from(state) << 32 | u64::from(class);
        let (known, after) = self.slots[self.index(key)];
        (known == key).then_some(after)
    }

    /// Stores a result.
    pub(super) fn put(&mut self, state: u32, class: u32, after: u32) {
        let key = u64::from(state) << 32 | u64::from(class);
        let index = self.index(key);
        self.slots[index] = (key, after);
        self.stored += 1;
    }

    /// Grows the cache towards the size for so many states, once it has been filled. So a short search never pays for a large one.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn fit(&mut self, states: usize) -> Result<(), BudgetLimit> {
        let wanted = (64 * states).next_power_of_two().clamp(1 << 10, MAX_STEPS);
        if self.slots.len() >= wanted || self.stored < self.slots.len() {
            return Ok(());
        }
        let wanted = (4 * self.slots.len()).clamp(1 << 10, wanted);
        self.stored = 0;
        self.slots.clear();
        self.slots.resize(wanted, (VACANT, NONE))
    }

    /// Removes all steps.
    pub(super) fn clear(&mut self) {
        self.slots.fill((VACANT, NONE));
    }
}
