//! How often something happened in a number of runs, and whether two such counts differ by more than chance.

use std::fmt;

/// The number of runs in which an event occurred, out of a total.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Proportion {
    count: u64,
    total: u64,
}

impl Proportion {
    /// Creates a proportion of `count` out of `total` runs. A larger count, which can only come from a
    /// corrupt file, is clamped to the total.
    pub fn new(count: u64, total: u64) -> Self {
        Self { count: count.min(total), total }
    }

    /// Returns the number of runs in which the event occurred.
    pub fn count(self) -> u64 {
        self.count
    }

    /// Returns the proportion of runs in which the event did not occur.
    #[must_use]
    pub fn complement(self) -> Self {
        Self { count: self.total - self.count, total: self.total }
    }

    /// Returns the proportion as a fraction from 0 to 1, or 0 if there are no runs.
    pub fn rate(self) -> f64 {
        self.count as f64 / self.total.max(1) as f64
    }

    /// Returns the one-sided p-value of Fisher's exact test: the probability of a count at least this high if
    /// both samples have the same underlying rate.
    ///
    /// The running time is linear in this sample's size and independent of the size of `other`.
    pub fn p_value_above(self, other: Self) -> f64 {
        let hits = self.count.saturating_add(other.count);
        let misses = (self.total - self.count).saturating_add(other.total - other.count);
        let all_draws = ln_choose(hits.saturating_add(misses), self.total);

        // The count follows the hypergeometric distribution, whose terms follow from each other.
        let mut ln_term =
            ln_choose(hits, self.count) + ln_choose(misses, self.total - self.count) - all_draws;
        let mut p_value = ln_term.exp();
        for count in self.count..self.total.min(hits) {
            let own_misses = self.total - count;
            let numerator = (hits - count) as f64 * own_misses as f64;
            let denominator = (count + 1) as f64 * ((misses - own_misses) as f64 + 1.0);
            ln_term += (numerator / denominator).ln();
            p_value += ln_term.exp();
        }
        p_value.min(1.0)
    }
}

/// `3 of 12`
impl fmt::Display for Proportion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {}", self.count, self.total)
    }
}

/// The natural logarithm of the binomial coefficient. `k` must not exceed `n`.
fn ln_choose(n: u64, k: u64) -> f64 {
    let mut sum = 0.0;
    for factor in 0..k {
        sum += ((n - factor) as f64 / (k - factor) as f64).ln();
    }
    sum
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_p_value_is_that_of_the_hypergeometric_distribution() {
        let p_value = |count, total, other_count, other_total| {
            Proportion::new(count, total).p_value_above(Proportion::new(other_count, other_total))
        };
        // Fisher's lady tastes tea: 1 of the 70 possible answers has four right cups, and 16 more have three.
        assert!((p_value(4, 4, 0, 4) - 1.0 / 70.0).abs() < 1e-12);
        assert!((p_value(3, 4, 1, 4) - 17.0 / 70.0).abs() < 1e-12);
        assert!((p_value(0, 4, 4, 4) - 1.0).abs() < 1e-12);
    }

    #[test]
    fn large_counts_do_not_overflow() {
        let p_value = Proportion::new(5_000, 10_000).p_value_above(Proportion::new(5_000, 10_000));
        assert!((0.5..0.51).contains(&p_value), "{p_value}");
        assert!(Proportion::new(3, 4).p_value_above(Proportion::new(u64::MAX, u64::MAX)).is_finite());
    }
}
