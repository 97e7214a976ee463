//! A vector that reserves its memory in the budget.

use crate::linearizable::tracker::MemoryReservation;
use crate::linearizable::{BudgetLimit, BudgetTracker};

/// A vector whose memory counts against the budget.
#[derive(Debug)]
pub(super) struct BudgetedVec<'a, T> {
    items: Vec<T>,
    reservation: MemoryReservation<'a>,
}

impl<'a, T> BudgetedVec<'a, T> {
    /// An empty list.
    pub(super) fn new(tracker: &'a BudgetTracker) -> Self {
        Self { items: Vec::new(), reservation: tracker.reservation() }
    }

    /// Adds an item.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn push(&mut self, item: T) -> Result<(), BudgetLimit> {
        if self.items.len() == self.items.capacity() {
            self.grow(self.items.len() + 1)?;
        }
        self.items.push(item);
        Ok(())
    }

    /// Sets the length.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn resize(&mut self, length: usize, item: T) -> Result<(), BudgetLimit>
    where
        T: Clone,
    {
        if length > self.items.capacity() {
            self.grow(length)?;
        }
        self.items.resize(length, item);
        Ok(())
    }

    /// Appends copies of items.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn copy(&mut self, items: &[T]) -> Result<(), BudgetLimit>
    where
        T: Copy,
    {
        let length = self.items.len() + items.len();
        if length > self.items.capacity() {
            self.grow(length)?;
        }
        self.items.extend_from_slice(items);
        Ok(())
    }

    /// At least doubles the capacity. Old and new buffer exist at the same time for a moment.
    #[cold]
    fn grow(&mut self, length: usize) -> Result<(), BudgetLimit> {
        let old = self.items.capacity();
        let new = (2 * old).max(length).max(16);
        self.reservation.charge(new.saturating_mul(size_of::<T>()))?;
        self.items.reserve_exact(new - self.items.len());
        self.reservation.release(old * size_of::<T>());
        Ok(())
    }

    /// Empties the list, and releases memory if the capacity is much larger than what was used.
    pub(super) fn clear(&mut self) {
        let used = self.items.len();
        self.items.clear();
        if self.items.capacity() > 4096 && self.items.capacity() / 16 > used {
            let old = self.items.capacity();
            self.items.shrink_to(old / 4);
            self.reservation.release((old - self.items.capacity()) * size_of::<T>());
        }
    }

    /// The reservation, for heap memory of the items.
    pub(super) fn reservation(&mut self) -> &mut MemoryReservation<'a> {
        &mut self.reservation
    }
}

impl<T> std::ops::Deref for BudgetedVec<'_, T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.items
    }
}

impl<T> std::ops::DerefMut for BudgetedVec<'_, T> {
    fn deref_mut(&mut self) -> &mut [T] {
        &mut self.items
    }
}

impl<T> BudgetedVec<'_, T> {
    /// Shortens the list to this length.
    pub(super) fn truncate(&mut self, length: usize) {
        self.items.truncate(length);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::Budget;

    #[test]
    fn an_item_beyond_the_budget_is_not_added() {
        let tracker = BudgetTracker::new(&Budget { time: Duration::MAX, memory_bytes: 16 * 8 + 32 * 8 });
        let mut list = BudgetedVec::new(&tracker);
        for item in 0..32u64 {
            assert_eq!(list.push(item), Ok(()));
        }
        assert!(list.push(32).is_err());
        assert_eq!(list.len(), 32);
        drop(list);
        assert_eq!(tracker.reservation().charge(16 * 8 + 32 * 8), Ok(()));
    }
}
