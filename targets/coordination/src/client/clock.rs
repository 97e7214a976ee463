//! The clock that a session uses to measure durations.

use ordalia_node::Time;

/// A monotonic clock. It advances with the node's clock, and stands still when that clock is set back.
/// Timeouts therefore still expire after a backward jump; a forward jump suspends the session, which is safe.
#[derive(Debug, Default)]
pub(crate) struct Clock {
    read: Option<Time>,
    own: Time,
}

impl Clock {
    /// Advances this clock from a reading of the node's clock.
    pub fn update(&mut self, now: Time) {
        if let Some(read) = self.read {
            self.own = self.own + now.since(read);
        }
        self.read = Some(now);
    }

    /// Returns the time as of the last update.
    pub fn now(&self) -> Time {
        self.own
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn the_clock_never_goes_back() {
        let at = |ms: u64| Time::ZERO + Duration::from_millis(ms);
        let mut clock = Clock::default();
        for (reading, own) in [(5000, 0), (5010, 10), (1000, 10), (1020, 30), (9020, 8030)] {
            clock.update(at(reading));
            assert_eq!(clock.now(), at(own), "at {reading}");
        }
    }
}
