//! Virtual time. All times are nanoseconds on the monotonic clock of the guests.

use std::time::Duration;

pub(crate) const MICROSECOND: u64 = 1_000;
pub(crate) const MILLISECOND: u64 = 1_000_000;
pub(crate) const SECOND: u64 = 1_000_000_000;

/// A time that is never reached.
pub(crate) const NEVER: u64 = u64::MAX;

/// The time at which the first guest starts. It is not zero, because programs subtract from the monotonic clock.
pub(crate) const START_NS: u64 = 1_000 * SECOND;

/// What the wall clock is ahead of the monotonic clock. Each run starts on 1 January 2025 at 00:00 UTC.
pub(crate) const WALL_OFFSET_NS: u64 = 1_735_689_600 * SECOND - START_NS;

pub(crate) fn in_ns(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).unwrap_or(NEVER)
}
