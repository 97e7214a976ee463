//! Places bursts of faults in sequence across the load phase, separated by gaps.

use std::ops::Range;

use crate::{TimedFault, WaitCondition};

/// Generates bursts of faults for one cluster and seed. Times are in milliseconds since the start of the load.
pub(super) trait Bouts {
    /// Returns the time available for faults, from the start of the first burst until all must be healed.
    fn room(&mut self) -> Range<u64>;

    /// Returns the next burst's faults, earliest first. Empty if no more bursts fit into `room`.
    fn next_bout(&mut self, room: Range<u64>) -> Vec<TimedFault>;

    /// Returns the gap that follows a burst of this duration.
    fn gap_after(&mut self, bout_ms: u64) -> Gap;
}

/// The time between two bursts.
pub(super) struct Gap {
    /// The fault-free time, during which clients can observe any damage.
    pub calm_ms: u64,
    /// An additional condition that the next burst waits for.
    pub wait: Option<WaitCondition>,
    /// The expected duration of that wait.
    pub waiting_ms: u64,
}

/// Fills the load phase with bursts.
pub(super) fn lay_out(mut bouts: impl Bouts) -> Vec<TimedFault> {
    let mut faults = Vec::new();
    let mut room = bouts.room();
    let mut wait = None;
    loop {
        let mut bout = bouts.next_bout(room.clone());
        let Some(end_ms) = bout.iter().map(TimedFault::end_ms).max() else { return faults };
        bout[0].wait = wait;
        faults.append(&mut bout);

        // Schedule times exclude waits, so subtract each expected wait from the end of the available time.
        let gap = bouts.gap_after(end_ms.saturating_sub(room.start));
        room = end_ms + gap.calm_ms..room.end.saturating_sub(gap.waiting_ms);
        wait = gap.wait;
    }
}
