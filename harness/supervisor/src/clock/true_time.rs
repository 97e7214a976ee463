//! The wall clock of the machine.

use std::time::SystemTime;

pub(super) const BILLION: i64 = 1_000_000_000;

/// The time of the machine, in nanoseconds since 1970.
pub(crate) fn true_time_ns() -> i64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos() as i64
}
