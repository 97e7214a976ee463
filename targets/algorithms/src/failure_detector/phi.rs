//! The φ accrual failure detector.
//!
//! Source: Naohiro Hayashibara, Xavier Défago, Rami Yared, Takuya Katayama, *The φ Accrual Failure Detector*,
//! SRDS 2004, §4.
//!
//! Heartbeat intervals are assumed to be normally distributed, with the mean and standard deviation of recent
//! samples. After a silence t, φ = −log₁₀ P(the next interval is longer than t), so the timeout adapts to the
//! network. If the distribution fits, a threshold Φ causes a false suspicion with probability 10^−Φ. It does
//! not fit when messages are lost.

use std::collections::VecDeque;
use std::f64::consts::{LN_10, SQRT_2};
use std::time::Duration;

use ordalia_node::InvariantInfo;

use crate::failure_detector::{Bug, Bugs, PERIOD};

/// The number of intervals that are kept.
const WINDOW: usize = 50;
/// The least deviation, in seconds. Without it, a very regular network would make the smallest delay look like a crash.
const MIN_DEVIATION: f64 = 0.07;

pub(crate) const PHI_ACCRUES: InvariantInfo = InvariantInfo {
    name: "phi-accrues",
    source: "Hayashibara et al. 2004, §4",
    about: "phi is never negative",
    otherwise: "phi never reaches the threshold and crashes go undetected",
};

/// The heartbeats of one peer. Intervals are in seconds.
#[derive(Debug)]
pub(crate) struct Arrivals {
    last: Duration,
    intervals: VecDeque<f64>,
    mean: f64,
    deviation: f64,
}

impl Arrivals {
    /// Starts as if a heartbeat came at this time, so that a peer that never sends one is suspected too.
    pub fn new(last: Duration) -> Self {
        Self { last, intervals: VecDeque::new(), mean: PERIOD.as_secs_f64(), deviation: MIN_DEVIATION }
    }

    /// Adds a heartbeat. An outage, and the burst of old heartbeats after it, say nothing about the usual intervals.
    pub fn add(&mut self, now: Duration, was_trusted: bool) {
        let interval = now.saturating_sub(std::mem::replace(&mut self.last, now));
        if !was_trusted || interval < PERIOD / 2 {
            return;
        }
        self.intervals.push_front(interval.as_secs_f64());
        self.intervals.truncate(WINDOW);
        let count = self.intervals.len() as f64;
        self.mean = self.intervals.iter().sum::<f64>() / count;
        let variance =
            self.intervals.iter().map(|interval| (interval - self.mean).powi(2)).sum::<f64>() / count;
        self.deviation = variance.sqrt().max(MIN_DEVIATION);
    }

    pub fn phi(&self, now: Duration, bugs: Bugs) -> f64 {
        let z = (now.saturating_sub(self.last).as_secs_f64() - self.mean) / self.deviation;
        let later = (libm::erfc(z / SQRT_2) / 2.0).max(f64::MIN_POSITIVE);
        if bugs.has(Bug::PhiSign) { libm::log10(later) } else { -libm::log10(later) }
    }

    /// Returns an upper bound on the silence needed for φ to reach the threshold, using P(Z > z) <
    /// exp(−z²/2).
    pub fn longest_silence(&self, threshold: f64) -> Duration {
        Duration::from_secs_f64(self.mean + self.deviation * (2.0 * LN_10 * threshold).sqrt())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn phi(arrivals: &Arrivals, ms: u64) -> f64 {
        arrivals.phi(Duration::from_millis(ms), Bugs::default())
    }

    #[test]
    fn phi_follows_the_normal_distribution_and_stays_finite() {
        let arrivals = Arrivals::new(Duration::ZERO);
        // P(Z > 0) = 0.5 and P(Z > 3) = 0.00135.
        assert!((phi(&arrivals, 100) - 2_f64.log10()).abs() < 1e-9);
        assert!((phi(&arrivals, 310) - 2.87).abs() < 0.01);
        assert!((0..10_000).map(|ms| phi(&arrivals, ms)).is_sorted());
        assert!(phi(&arrivals, u64::MAX).is_finite());
    }

    #[test]
    fn irregular_heartbeats_make_it_patient_and_it_keeps_its_promise() {
        let mut arrivals = Arrivals::new(Duration::ZERO);
        let before = phi(&arrivals, 500);
        for ms in [100, 500, 600, 1_000] {
            arrivals.add(Duration::from_millis(ms), true);
        }
        assert!(phi(&arrivals, 1_500) < before / 2.0);
        for threshold in [1.0, 8.0, 100.0] {
            assert!(
                phi(&arrivals, 1_000 + arrivals.longest_silence(threshold).as_millis() as u64) >= threshold
            );
        }
    }
}
