//! How far a search has come, so that a user can tell when to stop it.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The most points of the curve.
const MAX_CURVE_POINTS: usize = 256;

/// What a search has tried and seen.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// The number of tests that had random moves from their start, and no branch.
    pub move_tests: u64,
    /// The number of tests that have branched from an earlier one.
    pub branches: u64,
    /// For each checker, the number of these tests that it has left unknown. Most are too short to prove anything, so they count
    /// neither for nor against the system.
    pub inconclusive: BTreeMap<String, u64>,
    /// The number of behaviours that only one test has shown. While there are many, more are likely to come.
    pub singletons: u64,
    /// The time of all tests together, including those of plain seeds, in milliseconds.
    pub test_ms: u64,
    /// Values of `test_ms` in ascending order, each with the number of behaviours that were known from then on.
    pub curve: Vec<(u64, u64)>,
}

impl Progress {
    /// The number of behaviours that were known after this time of tests, in milliseconds.
    pub fn behaviours_after(&self, test_ms: u64) -> u64 {
        let reached = self.curve.iter().take_while(|(time_ms, _)| *time_ms <= test_ms);
        reached.last().map_or(0, |(_, behaviours)| *behaviours)
    }

    /// The number of behaviours that are known.
    pub fn behaviours(&self) -> u64 {
        self.behaviours_after(u64::MAX)
    }

    /// The expected time of tests until the next new behaviour, rounded up to seconds. `None` if each behaviour came in several tests.
    ///
    /// This is the estimate of Good and Turing: new behaviours come at the rate of those that only one test has shown (Böhme, *STADS:
    /// Software Testing as Species Discovery*, 2018).
    pub fn time_to_next_behaviour(&self) -> Option<Duration> {
        let time_ms = self.test_ms.checked_div(self.singletons)?;
        Some(Duration::from_secs(time_ms.div_ceil(1_000).max(1)))
    }

    /// Adds the tests of another shard. Shards do not share their behaviours, so the curve is that of the shard with the most.
    pub fn merge(&mut self, other: &Self) {
        self.move_tests = self.move_tests.saturating_add(other.move_tests);
        self.branches = self.branches.saturating_add(other.branches);
        for (checker, count) in &other.inconclusive {
            let sum = self.inconclusive.entry(checker.clone()).or_default();
            *sum = sum.saturating_add(*count);
        }
        if other.behaviours() > self.behaviours() {
            self.singletons = other.singletons;
            self.test_ms = other.test_ms;
            self.curve.clone_from(&other.curve);
        }
    }

    /// Records the number of behaviours after a test that has taken `test_ms`.
    pub(crate) fn advance(&mut self, test_ms: u64, behaviours: u64) {
        self.test_ms = self.test_ms.saturating_add(test_ms);
        if behaviours == self.behaviours() {
            return;
        }
        if self.curve.len() >= MAX_CURVE_POINTS {
            // Drop the point that leaves the smallest gap, which changes the curve least.
            let gaps = self.curve.windows(3).map(|three| three[2].0.saturating_sub(three[0].0));
            let smallest = gaps.enumerate().min_by_key(|(_, gap_ms)| *gap_ms);
            self.curve.remove(smallest.map_or(0, |(before, _)| before + 1));
        }
        self.curve.push((self.test_ms, behaviours));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_behaviours_are_expected_at_the_rate_of_the_singletons() {
        let expected = |singletons| {
            Progress { test_ms: 60_000, singletons, ..Progress::default() }.time_to_next_behaviour()
        };
        assert_eq!([expected(3), expected(0)], [Some(Duration::from_secs(20)), None]);
    }

    #[test]
    fn a_long_curve_is_thinned_and_keeps_its_shape() {
        let mut progress = Progress::default();
        for behaviours in 1..=2_000 {
            progress.advance(10, behaviours);
        }
        assert_eq!(progress.curve.len(), MAX_CURVE_POINTS);
        assert_eq!(progress.behaviours(), 2_000);
        assert!((950..=1_000).contains(&progress.behaviours_after(10_000)));
    }
}
