//! A hash index.

use super::budgeted_vec::BudgetedVec;
use crate::linearizable::{BudgetLimit, BudgetTracker};

/// Stands for a missing number.
pub(super) const NONE: u32 = u32::MAX;

/// Maps hashes to the numbers 0, 1, 2, …. The objects with these numbers are stored elsewhere.
#[derive(Debug)]
pub(super) struct Index<'a> {
    /// The latest number of each bucket.
    heads: BudgetedVec<'a, u32>,
    /// For each number its hash, and the previous number in its bucket.
    links: BudgetedVec<'a, (u32, u32)>,
}

impl<'a> Index<'a> {
    /// An empty table.
    pub(super) fn new(tracker: &'a BudgetTracker) -> Self {
        Self { heads: BudgetedVec::new(tracker), links: BudgetedVec::new(tracker) }
    }

    /// The number with that hash for which `is` holds.
    pub(super) fn find(&self, hash: u64, mut is: impl FnMut(u32) -> bool) -> Option<u32> {
        if self.heads.is_empty() {
            return None;
        }
        let hash = (hash >> 32) as u32;
        let mut at = self.heads[hash as usize & (self.heads.len() - 1)];
        while at != NONE {
            let (of, ahead) = self.links[at as usize];
            if of == hash && is(at) {
                return Some(at);
            }
            at = ahead;
        }
        None
    }

    /// Assigns the next number to an object with that hash.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn add(&mut self, hash: u64) -> Result<u32, BudgetLimit> {
        if self.links.len() == self.heads.len() {
            self.rehash()?;
        }
        let hash = (hash >> 32) as u32;
        let number = self.links.len() as u32;
        let bucket = hash as usize & (self.heads.len() - 1);
        self.links.push((hash, self.heads[bucket]))?;
        self.heads[bucket] = number;
        Ok(number)
    }

    fn rehash(&mut self) -> Result<(), BudgetLimit> {
        let buckets = (2 * self.heads.len()).max(16);
        self.heads.clear();
        self.heads.resize(buckets, NONE)?;
        for (number, link) in (0u32..).zip(self.links.iter_mut()) {
            let bucket = link.0 as usize & (buckets - 1);
            link.1 = self.heads[bucket];
            self.heads[bucket] = number;
        }
        Ok(())
    }

    /// Removes all numbers.
    pub(super) fn clear(&mut self) {
        self.heads.clear();
        self.links.clear();
    }
}
