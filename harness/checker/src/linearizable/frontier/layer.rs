//! The configurations that are reached while one completion is handled.

use super::budgeted_vec::BudgetedVec;
use super::crashes::Crashes;
use super::index::NONE;
use super::mask::{Mask, mix};
use crate::linearizable::{BudgetLimit, BudgetTracker};

/// The pending operations that are placed, and the state of the object.
#[derive(Clone, Copy, Debug)]
pub(super) struct Configuration<K> {
    /// The slots of the placed operations.
    pub(super) placed: K,
    /// The number of the state.
    pub(super) state: u32,
    /// The number of the pack of used crashed calls.
    pub(super) used: u32,
    /// The node of the log that leads here.
    pub(super) node: u32,
    /// The state before the last crashed call, if no operation has shown its effect yet; [`NONE`] if there is
    /// no such call; [`DOMINATED`] if another configuration dominates this one.
    pub(super) unobserved: u32,
    /// The previous configuration in its bucket.
    pub(super) previous: u32,
}

/// Marks a dominated configuration.
pub(super) const DOMINATED: u32 = NONE - 1;

impl<K: Mask> Configuration<K> {
    /// A configuration that is not in a layer yet.
    pub(super) fn new(placed: K, state: u32) -> Self {
        Self { placed, state, used: 0, node: 0, unobserved: NONE, previous: NONE }
    }

    /// Returns true if every continuation of `other` is also a continuation of `self`. Both configurations must have the
    /// same state and the same mutators placed.
    fn dominates(&self, other: &Self, crashes: &Crashes<'_, K>) -> bool {
        (self.unobserved == NONE || self.unobserved == other.unobserved)
            && self.placed.covers(other.placed)
            && crashes.no_more(self.used, other.used)
    }
}

/// Configurations in the order in which they were reached. None of those in use dominates another.
pub(super) struct Layer<'a, K> {
    entries: BudgetedVec<'a, Configuration<K>>,
    /// The latest configuration of each bucket.
    heads: BudgetedVec<'a, u32>,
    /// The steps of effort since the search last took them.
    pub(super) work: usize,
}

impl<'a, K: Mask> Layer<'a, K> {
    /// An empty layer.
    pub(super) fn new(tracker: &'a BudgetTracker) -> Self {
        Self { entries: BudgetedVec::new(tracker), heads: BudgetedVec::new(tracker), work: 0 }
    }

    /// The number of configurations, with the dominated ones.
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    /// The configuration at that position.
    #[inline]
    pub(super) fn at(&self, at: usize) -> &Configuration<K> {
        &self.entries[at]
    }

    /// All configurations, with the dominated ones.
    pub(super) fn entries(&self) -> &[Configuration<K>] {
        &self.entries
    }

    /// Removes all configurations from the layer.
    pub(super) fn clear(&mut self) {
        // Resetting a table that is much larger than needed is slow. Empty it instead, and `add` builds a small table again.
        if self.heads.len() / 8 > self.entries.len() {
            self.heads.clear();
        }
        self.heads.fill(NONE);
        self.entries.clear();
    }

    /// Adds a configuration unless another dominates it, and marks those that it dominates. Returns whether
    /// it was added.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn add(
        &mut self,
        mut new: Configuration<K>,
        mutators: K,
        crashes: &Crashes<'_, K>,
    ) -> Result<bool, BudgetLimit> {
        if self.entries.len() >= self.heads.len() {
            self.rehash(mutators)?;
        }

        // Dominance needs the same state and the same mutators placed. All such configurations are in the same bucket.
        let bucket = self.bucket(&new, mutators);
        let mut at = self.heads[bucket];
        self.work += 2;
        while at != NONE {
            self.work += 1;
            let known = &mut self.entries[at as usize];
            at = known.previous;
            let apart = known.state != new.state || known.placed.and(mutators) != new.placed.and(mutators);
            if apart || known.unobserved == DOMINATED {
                continue;
            }
            if known.dominates(&new, crashes) {
                return Ok(false);
            }
            if new.dominates(known, crashes) {
                known.unobserved = DOMINATED;
            }
        }

        // No known configuration dominates the new configuration, so it becomes the head of its bucket.
        new.previous = self.heads[bucket];
        self.heads[bucket] = self.entries.len() as u32;
        self.entries.push(new)?;
        Ok(true)
    }

    /// Sets the log node of the last configuration.
    pub(super) fn note(&mut self, node: u32) {
        self.entries.last_mut().expect("a configuration was just added").node = node;
    }

    #[inline]
    fn bucket(&self, configuration: &Configuration<K>, mutators: K) -> usize {
        let hash = mix(configuration.placed.and(mutators).hash() ^ u64::from(configuration.state) << 17);
        (hash >> 32) as usize & (self.heads.len() - 1)
    }

    fn rehash(&mut self, mutators: K) -> Result<(), BudgetLimit> {
        let buckets = (2 * self.heads.len()).max(64);
        self.heads.clear();
        self.heads.resize(buckets, NONE)?;
        for at in 0..self.entries.len() {
            let bucket = self.bucket(&self.entries[at], mutators);
            self.entries[at].previous = self.heads[bucket];
            self.heads[bucket] = at as u32;
        }
        Ok(())
    }
}
