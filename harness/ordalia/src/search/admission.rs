//! Keeps a search from overloading its machine.
//!
//! On an overloaded machine, nodes miss their deadlines, so the verdict is unknown or unrepresentative. A
//! test's resource needs are not known in advance, so tests are started one at a time, and only while a CPU
//! is free.

use std::time::{Duration, Instant};

/// The time over which the load is measured. A new test has begun to show its load by then.
const WINDOW: Duration = Duration::from_millis(1_500);
/// With a larger busy share of all processors, no further test begins.
const MAX_BUSY: f64 = 0.7;
/// A lowered limit rises by one after so many tests in a row without contention. One stall of the machine must not slow the
/// rest of a long search.
const CALM_TESTS: usize = 4;

/// The time that all processors have spent, in ticks of the kernel.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Ticks {
    idle: u64,
    total: u64,
}

impl Ticks {
    /// Reads `/proc/stat`. Without that file, the machine seems idle.
    fn now() -> Self {
        Self::parse(&std::fs::read_to_string("/proc/stat").unwrap_or_default())
    }

    /// The first line has the ticks in the states user, nice, system, idle, iowait, irq, softirq and steal.
    fn parse(text: &str) -> Self {
        let words = text.lines().next().unwrap_or_default().split_whitespace();
        let ticks: Vec<u64> = words.filter_map(|word| word.parse().ok()).take(8).collect();
        Self { idle: ticks.iter().skip(3).take(2).sum(), total: ticks.iter().sum() }
    }

    fn busy_share_since(self, earlier: Self) -> f64 {
        let total = self.total.saturating_sub(earlier.total);
        let busy = total.saturating_sub(self.idle.saturating_sub(earlier.idle));
        busy as f64 / total.max(1) as f64
    }
}

/// Decides when the next test may begin.
pub(super) struct Admission {
    window_start: Instant,
    ticks: Ticks,
    /// The maximum number of concurrent tests. It is lowered whenever a test suffers from contention.
    limit: usize,
    /// The limit at the start, beyond which it never rises.
    max_limit: usize,
    /// The number of tests without contention since the last one with it, or since the limit last rose.
    calm_tests: usize,
}

impl Admission {
    pub(super) fn new(limit: usize) -> Self {
        Self { window_start: Instant::now(), ticks: Ticks::now(), limit, max_limit: limit, calm_tests: 0 }
    }

    /// True if a test may begin beside those that are running. The caller then begins one.
    pub(super) fn admits(&mut self, running: usize) -> bool {
        if running > 0 && (running >= self.limit || self.window_start.elapsed() < WINDOW) {
            return false;
        }
        let earlier = std::mem::replace(&mut self.ticks, Ticks::now());
        self.window_start = Instant::now();
        running == 0 || self.ticks.busy_share_since(earlier) <= MAX_BUSY
    }

    /// Notes that a test has suffered while so many were running, itself included. Returns the limit if it has fallen.
    pub(super) fn note_overload(&mut self, running: usize) -> Option<usize> {
        self.calm_tests = 0;
        let limit = running.saturating_sub(1).max(1);
        (limit < self.limit).then(|| {
            self.limit = limit;
            limit
        })
    }

    /// Notes that a test has finished without suffering from contention.
    pub(super) fn note_calm(&mut self) {
        self.calm_tests += 1;
        if self.calm_tests == CALM_TESTS {
            self.calm_tests = 0;
            self.limit = self.max_limit.min(self.limit + 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waiting_for_a_disk_counts_as_idle() {
        let earlier = Ticks::parse("cpu  100 0 100 700 100 0 0 0 0 0\ncpu0 1 2 3");
        let later = Ticks::parse("cpu  130 0 110 740 120 0 0 0 0 0");
        assert_eq!(later.busy_share_since(earlier), 0.4);
    }

    #[test]
    fn after_an_overload_fewer_tests_run_but_at_least_one() {
        let mut admission = Admission::new(4);
        assert_eq!(admission.note_overload(2), Some(1));
        assert_eq!(admission.note_overload(1), None);
        assert!(!admission.admits(1));
        assert!(admission.admits(0));
    }

    #[test]
    fn after_calm_tests_the_limit_rises_again_up_to_its_start() {
        let mut admission = Admission::new(3);
        admission.note_overload(2);
        let mut limits = Vec::new();
        for _ in 0..3 {
            for _ in 0..CALM_TESTS {
                admission.note_calm();
            }
            limits.push(admission.limit);
        }
        assert_eq!(limits, [2, 3, 3]);
    }
}
