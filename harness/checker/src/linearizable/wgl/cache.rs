//! The cache of visited configurations.

use std::collections::HashSet;
use std::hash::{BuildHasherDefault, Hash, Hasher};

use super::crashed::CrashedCalls;
use super::placed::PlacedRanks;
use crate::linearizable::tracker::MemoryReservation;
use crate::linearizable::{BudgetLimit, BudgetTracker};

/// The placed calls and the state of the object.
///
/// Almost all placed calls lie below the first gap. So a configuration stores only the bits from the first
/// gap on: its size depends on the concurrency, not on the length of the history.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Configuration<S> {
    /// The lowest rank that is not placed.
    low: u32,
    /// The number of words in `more` that belong to the window; the rest represent crashed calls.
    window_words: u32,
    /// The placed calls among the 64 ranks from `low` on, one bit for each.
    window: u64,
    /// The other words of the window, followed by the bit set of the used crashed calls. `None` if there are no such words.
    more: Option<Box<[u64]>>,
    state: S,
    /// The state before the last crashed call, if no call has shown its effect yet. Such a configuration has
    /// fewer continuations, so it differs from the same configuration with `None` here.
    pub(super) unobserved: Option<S>,
}

impl<S> Configuration<S> {
    /// The current configuration of the search.
    pub(super) fn new(
        placed: &PlacedRanks,
        crashed: &CrashedCalls,
        frontier: u32,
        state: S,
        unobserved: Option<S>,
    ) -> Self {
        // The first word is stored inline, so a configuration with a short window and no crashed calls needs no allocation.
        let mut words = placed.window();
        let window = words.next().expect("a window has at least one word");
        let mut more: Vec<u64> = words.collect();
        let window_words = more.len() as u32;
        crashed.append_used(frontier, &mut more);
        let more = if more.is_empty() { None } else { Some(more.into_boxed_slice()) };
        Self { low: placed.low() as u32, window_words, window, more, state, unobserved }
    }

    /// Heap memory in bytes.
    fn heap_bytes(&self) -> usize {
        // An allocation has a header and is rounded up.
        self.more.as_ref().map_or(0, |words| size_of_val(&**words) + 16)
    }
}

/// The visited configurations. Their memory counts against the budget.
pub(super) struct ConfigurationCache<'a, S> {
    table: HashSet<Configuration<S>, BuildHasherDefault<Mix>>,
    reservation: MemoryReservation<'a>,
}

impl<'a, S: Clone + Eq + Hash> ConfigurationCache<'a, S> {
    /// An empty set.
    pub(super) fn new(tracker: &'a BudgetTracker) -> Self {
        Self { table: HashSet::default(), reservation: tracker.reservation() }
    }

    /// The reservation, for other memory of the search.
    pub(super) fn reservation(&mut self) -> &mut MemoryReservation<'a> {
        &mut self.reservation
    }

    /// Adds a configuration, and returns whether it is new.
    ///
    /// # Errors
    /// Fails if the memory budget runs out.
    pub(super) fn insert(&mut self, mut configuration: Configuration<S>) -> Result<bool, BudgetLimit> {
        // An unobserved crashed call only restricts the continuations. If the same configuration has failed without that
        // restriction, it also fails with it.
        if let Some(unobserved) = configuration.unobserved.take() {
            if self.table.contains(&configuration) {
                return Ok(false);
            }
            configuration.unobserved = Some(unobserved);
        }
        if self.table.contains(&configuration) {
            return Ok(false);
        }

        // Grow the table explicitly, so that its memory is charged before it is allocated.
        self.reservation.charge(configuration.heap_bytes())?;
        if self.table.len() == self.table.capacity() {
            self.grow()?;
        }
        Ok(self.table.insert(configuration))
    }

    /// Doubles the table. Old and new table exist at the same time for a moment.
    fn grow(&mut self) -> Result<(), BudgetLimit> {
        let old = Self::table_bytes(self.table.capacity());
        let capacity = (2 * self.table.capacity()).max(48);
        self.reservation.charge(Self::table_bytes(capacity))?;
        self.table.reserve(capacity - self.table.len());
        self.reservation.release(old);
        Ok(())
    }

    /// The size of a table in bytes. At most seven eighths of its buckets are filled, and their number is a
    /// power of two.
    fn table_bytes(capacity: usize) -> usize {
        if capacity == 0 {
            return 0;
        }
        (capacity * 8).div_ceil(7).next_power_of_two() * (size_of::<Configuration<S>>() + 1)
    }
}

/// A fast hash (multiply and rotate), since hashing takes most of the time of the search. It need not resist
/// attacks.
#[derive(Default)]
pub(in crate::linearizable) struct Mix(u64);

impl Hasher for Mix {
    fn finish(&self) -> u64 {
        let mixed = (self.0 ^ self.0 >> 32).wrapping_mul(0xd6e8_feb8_6659_fd93);
        mixed ^ mixed >> 32
    }

    fn write(&mut self, bytes: &[u8]) {
        for chunk in bytes.chunks(8) {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            self.write_u64(u64::from_le_bytes(word));
        }
    }

    fn write_u8(&mut self, value: u8) {
        self.write_u64(value.into());
    }

    fn write_u32(&mut self, value: u32) {
        self.write_u64(value.into());
    }

    fn write_u64(&mut self, value: u64) {
        self.0 = (self.0.rotate_left(23) ^ value).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    }

    fn write_usize(&mut self, value: usize) {
        self.write_u64(value as u64);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::linearizable::Call;

    #[test]
    fn crashed_and_completed_calls_give_different_configurations() {
        let call = Call { op: (), invoke: 0, complete: None };
        let mut crashed = CrashedCalls::new(&[(0, &call)], &[0], None);
        let mut placed = PlacedRanks::new(65);
        let bare = placed.window().count();
        placed.add(64);
        assert_eq!((bare, placed.window().count()), (1, 2));
        let completed = Configuration::new(&placed, &crashed, 0, 0, None);
        placed.remove(64, 0);
        crashed.take(0);
        assert_ne!(completed, Configuration::new(&placed, &crashed, 0, 0, None));
    }
}
