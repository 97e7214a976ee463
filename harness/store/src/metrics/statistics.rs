//! Statistics over the metrics of several runs.
//!
//! The confidence interval of a median lies between two order statistics, whose ranks follow from the binomial distribution
//! (Conover, *Practical Nonparametric Statistics*, section 3.2). It assumes nothing about the distribution of the values.

use serde::{Deserialize, Serialize};
use statrs::distribution::{Binomial, DiscreteCDF};

/// The confidence level of intervals.
pub const LEVEL: f64 = 0.95;

/// A confidence interval.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Interval {
    /// The lower end of the interval.
    pub low: f64,
    /// The upper end of the interval.
    pub high: f64,
    /// The confidence level, such as 0.95.
    pub level: f64,
}

impl Interval {
    /// Returns true if the interval contains the value.
    pub fn contains(&self, value: f64) -> bool {
        self.low <= value && value <= self.high
    }
}

/// Returns the median, averaging the two middle values if the count is even, or `None` for an empty list.
/// Like the other functions in this module, it ignores non-finite values.
pub fn median(values: &[f64]) -> Option<f64> {
    quantile(values, 0.5)
}

/// Returns quantile `q`, from 0 to 1, using linear interpolation, or `None` for an empty list.
pub fn quantile(values: &[f64], q: f64) -> Option<f64> {
    let mut sorted: Vec<f64> = values.iter().copied().filter(|value| value.is_finite()).collect();
    sorted.sort_by(f64::total_cmp);
    at(&sorted, q)
}

/// The quantile of sorted values.
fn at(sorted: &[f64], q: f64) -> Option<f64> {
    let last = sorted.len().checked_sub(1)?;
    let position = q.clamp(0.0, 1.0) * last as f64;
    let below = position.floor() as usize;
    let above = (position.ceil() as usize).min(last);
    Some(sorted[below] + (sorted[above] - sorted[below]) * (position - below as f64))
}

/// Returns a sample's median and its confidence interval, or `None` for an empty list. Fewer than six values cannot reach
/// [`LEVEL`], so their interval spans all of them and has a lower level.
pub fn median_with_interval(mut values: Vec<f64>) -> Option<(f64, Interval)> {
    values.retain(|value| value.is_finite());
    values.sort_unstable_by(f64::total_cmp);
    let median = at(&values, 0.5)?;
    let count = values.len();
    let below_median = Binomial::new(0.5, count as u64).expect("0.5 is a probability");
    // The level of the interval that leaves out this many values at each end.
    let level = |left_out: usize| 1.0 - 2.0 * below_median.cdf(left_out as u64);
    let left_out = Vec::from_iter(1..count.div_ceil(2)).partition_point(|left_out| level(*left_out) >= LEVEL);
    let interval =
        Interval { low: values[left_out], high: values[count - 1 - left_out], level: level(left_out) };
    Some((median, interval))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_lie_between_values() {
        assert_eq!(median(&[3.0, 1.0, 2.0]), Some(2.0));
        assert_eq!(median(&[4.0, 1.0, f64::NAN, 2.0, 3.0]), Some(2.5));
        assert_eq!(quantile(&[10.0, 20.0, 30.0], 0.75), Some(25.0));
        assert_eq!((quantile(&[1.0, 2.0], 0.0), quantile(&[1.0, 2.0], 1.0)), (Some(1.0), Some(2.0)));
        assert_eq!(median(&[]), None);
        assert_eq!(median_with_interval(vec![f64::INFINITY]), None);
    }

    /// These are the ranks in tables of the sign test.
    #[test]
    fn the_interval_of_a_median_has_the_known_ranks() {
        let interval = |count: u32| median_with_interval((1..=count).map(f64::from).collect()).unwrap().1;
        for (count, low, high) in
            [(1, 1.0, 1.0), (6, 1.0, 6.0), (10, 2.0, 9.0), (20, 6.0, 15.0), (100, 40.0, 61.0)]
        {
            assert_eq!((interval(count).low, interval(count).high), (low, high), "{count} values");
        }
        assert!(interval(5).level < LEVEL && interval(6).level >= LEVEL);
    }
}
