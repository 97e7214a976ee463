//! Places bursts of faults in sequence across the load phase, separated by gaps.

use std::ops::Range;

use crate::{TimedFault, WaitCondition};

/// Generates bursts of faults for one cluster and seed. Times are in milliseconds since the start of the load.
pub(super) trait BurstSource {
    /// Returns the time available for faults, from the start of the first burst until all must be healed.
    fn window(&mut self) -> Range<u64>;

    /// Returns the next burst's faults, earliest first. Empty if no more bursts fit into `window`.
    fn next_burst(&mut self, window: Range<u64>) -> Vec<TimedFault>;

    /// Returns the gap that follows a burst of this duration.
    fn gap_after(&mut self, burst_ms: u64) -> Gap;
}

/// The time between two bursts.
pub(super) struct Gap {
    /// The fault-free time, during which clients can observe any damage.
    pub quiet_ms: u64,
    /// An additional condition that the next burst waits for.
    pub wait: Option<WaitCondition>,
    /// The expected duration of that wait.
    pub expected_wait_ms: u64,
}

/// Fills the load phase with bursts.
pub(super) fn lay_out(mut source: impl BurstSource) -> Vec<TimedFault> {
    let mut faults = Vec::new();
    let mut window = source.window();
    let mut wait = None;
    loop {
        let mut burst = source.next_burst(window.clone());
        let Some(end_ms) = burst.iter().map(TimedFault::end_ms).max() else { return faults };
        assert!(end_ms <= window.end, "a burst ends within its window");
        assert!(burst.is_sorted_by_key(|timed| timed.at_ms), "a burst starts with its earliest fault");
        burst[0].wait = wait;
        faults.append(&mut burst);

        // A schedule's times assume that waits take no time. Shrink the window by the expected wait, so that the faults
        // still fit into the load phase.
        let gap = source.gap_after(end_ms.saturating_sub(window.start));
        window = end_ms + gap.quiet_ms..window.end.saturating_sub(gap.expected_wait_ms);
        wait = gap.wait;
    }
}
