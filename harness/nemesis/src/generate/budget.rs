//! Divides the load phase among the guaranteed faults on the [agenda](super::agenda).
//!
//! Items are scheduled in order, so an early one could use up all the time. To prevent that, every later item that is
//! not optional reserves its minimum duration and one gap, and the current item may only use what remains.

use std::ops::Range;

use super::agenda::{Item, Purpose};
use super::pacing::Pacing;

/// The minimum duration of an item other than a failover.
const MIN_ITEM_MS: u64 = 300;
/// The minimum duration of each fault and gap in a packed agenda.
const MIN_PACKED_MS: u64 = 100;

/// The time that each agenda item reserves, in milliseconds.
pub(super) struct Budget {
    /// A fixed duration for every fault, which overrides both minimums.
    fixed_ms: Option<u64>,
    min_failover_ms: u64,
    min_other_ms: u64,
    /// The gap between two items: an upper bound normally, and exact once packed.
    gap_ms: u64,
    is_packed: bool,
}

impl Budget {
    pub fn new(pacing: &Pacing<'_>, fixed_ms: Option<u64>) -> Self {
        Self {
            fixed_ms,
            min_failover_ms: pacing.agenda_timing().shortest_failover_ms(),
            min_other_ms: MIN_ITEM_MS,
            gap_ms: pacing.max_gap_ms(),
            is_packed: false,
        }
    }

    /// Lowers the minimum durations and the gap so that `items` fit into `available_ms`, if that is possible.
    pub fn pack(&mut self, items: &[Item], available_ms: u64) {
        assert!(!self.is_packed, "an agenda is packed only once");
        let count = items.len() as u64;
        let failovers = items.iter().filter(|item| item.purpose == Purpose::Failover).count() as u64;

        // Give the gaps and the other items the bare minimum.
        self.min_other_ms = MIN_PACKED_MS;
        let gaps_ms = count.saturating_sub(1) * MIN_PACKED_MS;
        let others_ms = (count - failovers).saturating_mul(self.fixed_ms.unwrap_or(self.min_other_ms));
        let remaining_ms = available_ms.saturating_sub(gaps_ms).saturating_sub(others_ms);

        // The failovers share the remainder, up to the time that they need.
        self.min_failover_ms = self.min_failover_ms.min(remaining_ms / failovers.max(1)).max(MIN_PACKED_MS);
        let failovers_ms = failovers.saturating_mul(self.fixed_ms.unwrap_or(self.min_failover_ms));

        // Half of any spare time goes to the gaps. `max_ms` later distributes the other half among the faults.
        let spare_ms = remaining_ms.saturating_sub(failovers_ms);
        self.gap_ms = self.gap_ms.min(MIN_PACKED_MS + spare_ms / (2 * count).max(1));
        self.is_packed = true;
    }

    /// Returns the gap between two items, or `None` unless the agenda is packed.
    pub fn packed_gap_ms(&self) -> Option<u64> {
        self.is_packed.then_some(self.gap_ms)
    }

    pub fn min_failover_ms(&self) -> u64 {
        self.min_failover_ms
    }

    /// Returns the duration that an item reserves.
    pub fn min_ms(&self, item: &Item) -> u64 {
        let min_ms = if item.purpose == Purpose::Failover { self.min_failover_ms } else { self.min_other_ms };
        self.fixed_ms.unwrap_or(min_ms)
    }

    /// Returns an item's maximum duration: its minimum, plus its share of the spare time in `window`.
    pub fn max_ms(&self, item: &Item, window: &Range<u64>, later: &[Item]) -> u64 {
        // Spare time is shared with the later failovers or, in a packed agenda, with all later items.
        let sharers = later.iter().filter(|other| self.is_packed || other.purpose == Purpose::Failover);
        let min_ms = self.min_ms(item);
        let spare_ms = self.unreserved_ms(window, later).saturating_sub(min_ms);
        min_ms + spare_ms / (1 + sharers.count() as u64)
    }

    /// Returns true if an item's shortest intended duration fits into `window` without crowding out `later` items.
    pub fn fits(&self, item: &Item, window: &Range<u64>, later: &[Item]) -> bool {
        let shortest_ms = item.row_and_length.map_or(0, |(_, length)| length.range_ms().0);
        self.fixed_ms.unwrap_or(shortest_ms) <= self.unreserved_ms(window, later)
    }

    /// Returns the time in `window` that `later` items have not reserved.
    fn unreserved_ms(&self, window: &Range<u64>, later: &[Item]) -> u64 {
        let mut unreserved_ms = window.end.saturating_sub(window.start);
        for item in later.iter().filter(|item| item.purpose != Purpose::Depth) {
            unreserved_ms = unreserved_ms.saturating_sub(self.gap_ms).saturating_sub(self.min_ms(item));
        }
        unreserved_ms
    }
}
