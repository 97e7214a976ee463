//! Lays out the bouts of a mix over the time of a load.

use std::ops::Range;

use crate::{TimedFault, WaitCondition};

/// A mix, as it applies to one cluster and one seed. Times are in milliseconds since the start of the load.
pub(super) trait Bouts {
    /// From the start of the first bout to the time by which all faults must be healed.
    fn room(&mut self) -> Range<u64>;

    /// The faults of the next bout, the earliest one first. Empty if no further bout fits into `room`.
    fn next_bout(&mut self, room: Range<u64>) -> Vec<TimedFault>;

    /// The gap that follows a bout of this length.
    fn gap_after(&mut self, bout_ms: u64) -> Gap;
}

/// The time between two bouts.
pub(super) struct Gap {
    /// The time without faults, in which clients observe any damage.
    pub calm_ms: u64,
    /// What the next bout waits for in addition.
    pub wait: Option<WaitCondition>,
    /// The expected length of that wait.
    pub waiting_ms: u64,
}

/// Fills the load with bouts.
pub(super) fn lay_out(mut bouts: impl Bouts) -> Vec<TimedFault> {
    let mut faults = Vec::new();
    let mut room = bouts.room();
    let mut wait = None;
    loop {
        let mut bout = bouts.next_bout(room.clone());
        let Some(end_ms) = bout.iter().map(TimedFault::end_ms).max() else { return faults };
        bout[0].wait = wait;
        faults.append(&mut bout);

        // The times of a schedule leave out its waits, so each wait takes its share from the end of the load.
        let gap = bouts.gap_after(end_ms.saturating_sub(room.start));
        room = end_ms + gap.calm_ms..room.end.saturating_sub(gap.waiting_ms);
        wait = gap.wait;
    }
}
