//! Removes the time and the operations between the faults. Ending the load earlier cannot remove those.

use std::time::Duration;

use ordalia_store::plan::Rate;

use super::{Shrinker, renumbered};
use crate::SimSettings;

/// A shorter gap before a fault is left as it is.
const SHORT_GAP_MS: u64 = 100;

/// A history with at most this number of operations is easy to read.
const FEW: u64 = 10;

/// The lowest rate, in operations per second.
const LOWEST_RATE: f64 = 1.0;

impl Shrinker<'_> {
    /// Moves each fault, with all later ones, towards the one before it.
    pub(super) fn start_earlier(&mut self) {
        for at in 0..self.best.schedule.faults.len() {
            for percent in [90, 50] {
                while earlier(&self.best, at, percent).is_some_and(|smaller| self.take(smaller)) {}
            }
        }
    }

    /// Halves a randomized option if that reduces the operations required. An option such as the snapshot
    /// interval can be the reason that a failure requires many operations.
    pub(super) fn lower_options(&mut self) {
        for option in self.best.randomized_options.clone() {
            while halved(&self.best, &option).is_some_and(|smaller| self.take(smaller)) {}
        }
    }

    pub(super) fn lower_rate(&mut self) {
        for divisor in [8.0, 2.0] {
            while let Some(rate) = self.best.rate().map(|rate| (rate / divisor).floor())
                && rate >= LOWEST_RATE
                && self.take(self.best.clone().with_plan(|plan| plan.rate = Some(Rate(Some(rate)))))
            {
            }
        }
    }
}

/// The test with half the value of an option, and with fewer operations.
fn halved(test: &SimSettings, option: &str) -> Option<SimSettings> {
    let operations = test.max_operations();
    let value =
        test.plan.options.get(option)?.parse::<u64>().ok().filter(|value| *value > 1 && operations > FEW)?;
    let mut smaller = SimSettings { max_operations: Some(operations * 2 / 3), ..test.clone() };
    smaller.plan.options.insert(option.to_owned(), (value / 2).to_string());
    Some(smaller)
}

impl SimSettings {
    /// The limit of the operations of the load, or else about their number.
    pub(super) fn max_operations(&self) -> u64 {
        self.max_operations
            .unwrap_or((self.rate().unwrap_or(1_000.0) * self.plan.time_limit().as_secs_f64()) as u64)
    }
}

/// The test without a part of the gap before a fault.
fn earlier(test: &SimSettings, at: usize, percent: u64) -> Option<SimSettings> {
    let mut faults = test.schedule.faults.clone();
    let before_ms = at.checked_sub(1).map_or(0, |before| faults[before].at_ms);
    let gap_ms = faults[at].at_ms.checked_sub(before_ms).filter(|gap_ms| *gap_ms > SHORT_GAP_MS)?;
    let by_ms = gap_ms * percent / 100;
    for fault in &mut faults[at..] {
        fault.at_ms -= by_ms;
    }
    let time_limit = test.plan.time_limit().checked_sub(Duration::from_millis(by_ms))?;
    let mut smaller = SimSettings { schedule: renumbered(&test.schedule, faults), ..test.clone() };
    smaller.plan.time_limit = Some(time_limit);
    smaller.check().is_ok().then_some(smaller)
}

#[cfg(test)]
mod tests {
    use ordalia_nemesis::{Kill, Role, Schedule, Targets, TimedFault};

    use super::super::{ShrinkAttempt, ShrinkBudget, shrink};
    use super::*;

    #[test]
    fn a_late_fault_moves_forward_and_the_rate_falls() {
        let kill = TimedFault::new(25_000, 100, Kill { targets: Targets::Role(Role::Leader) });
        let rate = Some(400.0);
        let time_limit = Duration::from_secs(30);
        let mut failing = SimSettings::under(Schedule::new(3, None, vec![kill]));
        failing.plan.rate = Some(Rate(rate));
        failing.plan.time_limit = Some(time_limit);
        let run = |test: &SimSettings| ShrinkAttempt {
            fails: test.rate() >= Some(5.0) && test.schedule.faults.iter().any(|fault| fault.at_ms >= 300),
            events: 1,
        };
        let left = shrink(&failing, ShrinkBudget::within(Duration::MAX), &run).settings;
        assert!(left.rate() < Some(10.0) && left.plan.time_limit() < Duration::from_secs(1), "{left:?}");
    }
}
