//! What the nemesis needs to know of the times in a plan.

use std::time::Duration;

use ordalia_nemesis::SystemTiming;

use super::{FailoverExpectation, TestPlan, span};

#[doc(hidden)]
impl TestPlan {
    /// Returns the system's shortest election timeout: the declared value, or else half the failover time.
    pub fn election_timeout(&self, declared: Option<Duration>) -> Option<Duration> {
        declared.or(self.failover_time.and_then(FailoverExpectation::time).map(|time| time / 2))
    }

    /// Returns the system's timing, or `None` if its failover time was neither measured nor declared.
    pub fn system_timing(&self) -> Option<SystemTiming> {
        let failover = self.failover_time?.time();
        Some(SystemTiming {
            first_write_ms: self.first_write_time.map_or(0, span::in_ms),
            failover_ms: failover.map(span::in_ms),
            recovery_ms: self.recovery_time.or(failover).map_or(0, span::in_ms),
            timeouts_ms: self.timeouts.iter().flatten().copied().map(span::in_ms).collect(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_declared_failover_time_also_stands_for_the_recovery() {
        let mut plan = TestPlan::default();
        plan.set("failover-time", "20s").unwrap();
        assert_eq!(plan.system_timing().map(|timing| timing.recovery_ms), Some(20_000));
    }
}
