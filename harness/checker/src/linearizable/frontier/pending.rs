//! The pending operations that will complete, each in a slot.

use super::budgeted_vec::BudgetedVec;
use super::index::NONE;
use super::mask::Mask;
use super::objects::Objects;
use crate::linearizable::{BudgetLimit, BudgetTracker};

/// A pending operation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Slot<K> {
    /// The position of the call in the history.
    pub(super) call: u32,
    /// The class of identical operations that the call belongs to.
    pub(super) class: u32,
    /// The index of the call's completion.
    pub(super) complete: u64,
    /// The identical operations that complete earlier. They are placed first.
    pub(super) identical_before: K,
}

/// The operations that are known to be legal in a state.
#[derive(Clone, Copy, Debug)]
struct Row<K> {
    /// The number of invocations when this was computed.
    epoch: u64,
    legal: K,
}

/// The pending calls, and a cache of which ones are legal in each state.
pub(super) struct PendingCalls<'a, K> {
    slots: BudgetedVec<'a, Slot<K>>,
    occupied: K,
    /// The slots of observations.
    pub(super) observations: K,
    /// The slots of mutators.
    pub(super) mutators: K,
    /// A ring buffer with the slots of the latest invocations.
    latest: BudgetedVec<'a, u32>,
    epoch: u64,
    rows: BudgetedVec<'a, Row<K>>,
}

/// A copy of the pending calls, for a checkpoint.
pub(super) struct PendingSnapshot<'a, K> {
    slots: BudgetedVec<'a, Slot<K>>,
    occupied: K,
    observations: K,
    mutators: K,
}

impl<'a, K: Mask> PendingCalls<'a, K> {
    /// Creates an empty set of pending operations.
    pub(super) fn new(tracker: &'a BudgetTracker) -> Self {
        Self {
            slots: BudgetedVec::new(tracker),
            occupied: K::EMPTY,
            observations: K::EMPTY,
            mutators: K::EMPTY,
            latest: BudgetedVec::new(tracker),
            epoch: 0,
            rows: BudgetedVec::new(tracker),
        }
    }

    /// The operation in an occupied slot.
    pub(super) fn at(&self, slot: usize) -> &Slot<K> {
        &self.slots[slot]
    }

    /// Puts a call into the lowest free slot. `None` if there is none.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn begin(
        &mut self,
        call: usize,
        class: u32,
        complete: u64,
        observes: bool,
    ) -> Result<Option<usize>, BudgetLimit> {
        let vacant = (0..self.slots.len()).find(|slot| !self.occupied.has(*slot));
        let slot = vacant.unwrap_or(self.slots.len());
        if slot >= K::SLOTS {
            return Ok(None);
        }

        // Order the call among the identical pending operations, by their completions.
        let mut identical_before = K::EMPTY;
        for other in self.occupied.slots() {
            let identical = &mut self.slots[other];
            if identical.class != class {
                continue;
            }
            if identical.complete <= complete {
                identical_before = identical_before.or(K::only(other));
            } else {
                identical.identical_before = identical.identical_before.or(K::only(slot));
            }
        }
        let new = Slot { call: call as u32, class, complete, identical_before };
        match self.slots.get_mut(slot) {
            Some(free) => *free = new,
            None => self.slots.push(new)?,
        }
        self.occupied = self.occupied.or(K::only(slot));
        let kind = if observes { &mut self.observations } else { &mut self.mutators };
        *kind = kind.or(K::only(slot));
        self.note(slot)?;
        Ok(Some(slot))
    }

    /// Records the slot of an invocation in the ring buffer, and begins a new epoch.
    fn note(&mut self, slot: usize) -> Result<(), BudgetLimit> {
        let at = self.epoch as usize % K::SLOTS;
        self.epoch += 1;
        match self.latest.get_mut(at) {
            Some(former) => *former = slot as u32,
            None => self.latest.push(slot as u32)?,
        }
        Ok(())
    }

    /// Frees a slot.
    pub(super) fn end(&mut self, slot: usize) {
        let gone = K::only(slot);
        self.occupied = self.occupied.without(gone);
        self.observations = self.observations.without(gone);
        self.mutators = self.mutators.without(gone);
        for other in self.occupied.slots() {
            let identical_before = &mut self.slots[other].identical_before;
            *identical_before = identical_before.without(gone);
        }
    }

    /// The slots of the pending operations that are legal in a state. Bits of free slots have no meaning.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    #[inline]
    pub(super) fn legal(&mut self, state: u32, objects: &mut Objects<'_>) -> Result<K, BudgetLimit> {
        match self.rows.get(state as usize) {
            Some(row) if row.epoch == self.epoch => Ok(row.legal),
            _ => self.find_legal(state, objects),
        }
    }

    /// Brings the cached set of legal operations of a state up to date, and returns that set.
    fn find_legal(&mut self, state: u32, objects: &mut Objects<'_>) -> Result<K, BudgetLimit> {
        if self.rows.len() <= state as usize {
            self.rows.resize(objects.states().max(state as usize + 1), Row { epoch: 0, legal: K::EMPTY })?;
        }
        let mut row = self.rows[state as usize];
        let mut judge = |slot: usize, class: u32| -> Result<(), BudgetLimit> {
            let legal = objects.step(state, class)? != NONE;
            row.legal = row.legal.without(K::only(slot));
            if legal {
                row.legal = row.legal.or(K::only(slot));
            }
            Ok(())
        };

        // Only the slots that were filled since the row was computed can have changed. If there were many invocations, it is
        // cheaper to check all occupied slots, and the ring buffer may not reach back far enough.
        if (self.epoch - row.epoch) as usize >= K::SLOTS.min(self.occupied.count() + 1) {
            for slot in self.occupied.slots() {
                judge(slot, self.slots[slot].class)?;
            }
        } else {
            for epoch in row.epoch..self.epoch {
                let slot = self.latest[epoch as usize % K::SLOTS] as usize;
                judge(slot, self.slots[slot].class)?;
            }
        }
        row.epoch = self.epoch;
        self.rows[state as usize] = row;
        Ok(row.legal)
    }

    /// Copies the pending operations.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn snapshot(&self, tracker: &'a BudgetTracker) -> Result<PendingSnapshot<'a, K>, BudgetLimit> {
        let mut slots = BudgetedVec::new(tracker);
        slots.copy(&self.slots)?;
        let Self { occupied, observations, mutators, .. } = *self;
        Ok(PendingSnapshot { slots, occupied, observations, mutators })
    }

    /// Restores a copy, and resets the cache of legal operations.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn restore(&mut self, copy: &PendingSnapshot<'a, K>) -> Result<(), BudgetLimit> {
        self.slots.truncate(0);
        self.slots.copy(&copy.slots)?;
        self.occupied = copy.occupied;
        self.observations = copy.observations;
        self.mutators = copy.mutators;
        self.latest.resize(K::SLOTS, 0)?;
        self.epoch += K::SLOTS as u64;
        Ok(())
    }

    /// Renumbers the states.
    pub(super) fn keep_states(&mut self, marks: &[u32]) {
        let mut kept = 0;
        for (at, mark) in marks.iter().enumerate().take(self.rows.len()) {
            if *mark != NONE {
                self.rows[kept] = self.rows[at];
                kept += 1;
            }
        }
        self.rows.truncate(kept);
    }
}
