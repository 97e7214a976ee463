//! Statistics over the metrics of several runs.
//!
//! The confidence interval of a median comes from a percentile bootstrap (Efron, *Bootstrap Methods: Another Look at the
//! Jackknife*, 1979): the values are resampled with replacement [`RESAMPLES`] times, and the outer 2.5 % of the medians on each
//! side are cut off.

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};

/// The number of bootstrap samples.
pub const RESAMPLES: usize = 10_000;

/// The confidence level of intervals.
pub const LEVEL: f64 = 0.95;

/// The number of standard deviations around the mean that contain [`LEVEL`] of a normal distribution.
const NORMAL_QUANTILE: f64 = 1.96;

/// The size of the largest sample that [`median_with_interval`] resamples.
pub const MAX_RESAMPLED: usize = 100;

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

/// Returns a confidence interval for a sample's median, or `None` for an empty list. The result is
/// deterministic for a given seed.
pub fn bootstrap_median(values: &[f64], seed: u64) -> Option<Interval> {
    interval_of_median(values, seed, RESAMPLES)
}

/// Returns a sample's median and its confidence interval, or `None` for an empty list.
///
/// For up to [`MAX_RESAMPLED`] values, the interval comes from [`bootstrap_median`] with seed 0. For larger
/// samples, resampling is too slow (hours for a million values) and unnecessary, because the rank of a
/// resampled median is approximately normal with a standard deviation of √n / 2.
pub fn median_with_interval(mut values: Vec<f64>) -> Option<(f64, Interval)> {
    values.retain(|value| value.is_finite());
    values.sort_unstable_by(f64::total_cmp);
    let interval = if values.len() <= MAX_RESAMPLED {
        bootstrap_median(&values, 0)?
    } else {
        let half_width = NORMAL_QUANTILE / 2.0 / (values.len() as f64).sqrt();
        Interval { low: at(&values, 0.5 - half_width)?, high: at(&values, 0.5 + half_width)?, level: LEVEL }
    };
    Some((at(&values, 0.5)?, interval))
}

fn interval_of_median(values: &[f64], seed: u64, resamples: usize) -> Option<Interval> {
    let mut sorted: Vec<f64> = values.iter().copied().filter(|value| value.is_finite()).collect();
    sorted.sort_by(f64::total_cmp);
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    // Sample ranks instead of values, because integers sort faster.
    let mut ranks = vec![0; sorted.len()];
    let mut medians = Vec::with_capacity(resamples);
    for _ in 0..resamples {
        ranks.fill_with(|| rng.random_range(0..sorted.len()));
        ranks.sort_unstable();
        let upper = *ranks.get(ranks.len() / 2)?;
        let lower = ranks[(ranks.len() - 1) / 2];
        medians.push(f64::midpoint(sorted[lower], sorted[upper]));
    }
    medians.sort_by(f64::total_cmp);
    let outer = (1.0 - LEVEL) / 2.0;
    Some(Interval { low: at(&medians, outer)?, high: at(&medians, 1.0 - outer)?, level: LEVEL })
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
        assert_eq!(bootstrap_median(&[f64::INFINITY], 1), None);
    }

    #[test]
    fn the_same_seed_gives_the_same_interval() {
        let values: Vec<f64> = (0..30).map(|at| f64::from(at * at % 17)).collect();
        assert_eq!(bootstrap_median(&values, 3), bootstrap_median(&values, 3));
    }

    #[test]
    fn the_interval_of_a_large_sample_is_within_one_rank_of_the_bootstrap() {
        let values: Vec<f64> = (0..=MAX_RESAMPLED).map(|rank| rank as f64).collect();
        let resampled = bootstrap_median(&values, 0).unwrap();
        let (median, interval) = median_with_interval(values).unwrap();
        assert_eq!(median, 50.0);
        assert!((interval.low - resampled.low).abs() <= 1.0, "{interval:?} {resampled:?}");
        assert!((interval.high - resampled.high).abs() <= 1.0, "{interval:?} {resampled:?}");
    }

    /// Twelve standard normal values (Box and Muller, 1958).
    fn normal(rng: &mut ChaCha8Rng) -> Vec<f64> {
        let mut unit = || (f64::from(rng.random_range(1..=1_000_000u32)) - 0.5) / 1e6;
        (0..12).map(|_| (-2.0 * unit().ln()).sqrt() * (std::f64::consts::TAU * unit()).cos()).collect()
    }

    #[test]
    fn the_interval_contains_the_median_almost_as_often_as_its_level_says() {
        let mut rng = ChaCha8Rng::seed_from_u64(11);
        let rounds = 200;
        let held = (0..rounds).filter(|round| {
            let sample = normal(&mut rng);
            interval_of_median(&sample, *round, 1000).is_some_and(|interval| interval.contains(0.0))
        });
        let held = held.count() as f64 / f64::from(rounds as u32);
        assert!((0.88..=0.99).contains(&held), "{held}");
    }
}
