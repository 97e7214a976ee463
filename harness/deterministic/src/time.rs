//! Virtual time. All times are nanoseconds on the monotonic clock of the guests.

use std::time::{Duration, SystemTime};

pub(crate) const MICROSECOND: u64 = 1_000;
pub(crate) const MILLISECOND: u64 = 1_000_000;
pub(crate) const SECOND: u64 = 1_000_000_000;

/// A time that is never reached.
pub(crate) const NEVER: u64 = u64::MAX;

/// As in Linux, later timeouts never end. So the clock stays far from an overflow.
pub(crate) const END_NS: u64 = i64::MAX as u64;

/// The time at which the first guest starts. It is not zero, because programs subtract from the monotonic clock.
pub(crate) const START_NS: u64 = 1_000 * SECOND;

/// How far the wall clock is ahead of the monotonic clock in a run that starts at this time, in seconds since 1970.
pub(crate) fn wall_offset_ns(start_date_s: u32) -> u64 {
    (u64::from(start_date_s) * SECOND).saturating_sub(START_NS)
}

/// Returns the [start date](crate::Settings::start_date_s) for a new run: the next midnight (UTC) that is at
/// least an hour away.
///
/// This ensures that newly issued certificates are valid and that all runs on the same day share a date. The
/// margin lets the engine distinguish virtual file timestamps from real ones.
pub fn next_start_date_s() -> u32 {
    const HOUR_S: u64 = 3_600;
    let now_s = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
    u32::try_from((now_s + HOUR_S).next_multiple_of(24 * HOUR_S)).unwrap_or(u32::MAX)
}

pub(crate) fn in_ns(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).unwrap_or(NEVER)
}
