//! Wall-clock skew.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// Describes how a wall clock deviates from the true time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Skew {
    /// The initial offset in milliseconds. A negative value means that the clock is behind.
    pub offset_ms: i64,
    /// The drift rate in parts per million. A negative value means that the clock runs slow.
    pub drift_ppm: i64,
    /// If non-zero, the offset is toggled on and off at this interval, in milliseconds.
    pub strobe_ms: u64,
}

impl Skew {
    pub(crate) fn ahead_ns(self, elapsed: Duration) -> i64 {
        let is_off =
            elapsed.as_millis().checked_div(self.strobe_ms.into()).is_some_and(|period| period % 2 == 1);
        let offset_ns = if is_off { 0 } else { self.offset_ms.saturating_mul(1_000_000) };
        // A millionth of a millisecond is a nanosecond.
        let drift_ns = elapsed.as_micros() as i128 * i128::from(self.drift_ppm) / 1_000;
        offset_ns.saturating_add(drift_ns.clamp(i64::MIN.into(), i64::MAX.into()) as i64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn offset_drift_and_strobe_add_up() {
        let skew = Skew { offset_ms: -500, drift_ppm: 100_000, strobe_ms: 1_000 };
        let ahead_ms = [0, 900, 1_000, 2_000].map(|ms| skew.ahead_ns(Duration::from_millis(ms)) / 1_000_000);
        assert_eq!(ahead_ms, [-500, -410, 100, -300]);
    }
}
