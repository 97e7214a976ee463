//! Decides whether a metric differs between two sides, from pairs of runs with the same seed.
//!
//! A fixed number of seeds gets the paired t-test. If seeds are added until a metric is decided, its interval would exclude zero
//! sooner or later. The interval is then a confidence sequence, which holds for all sample sizes at once: the scale-invariant Gaussian mixture
//! of Wang and Ramdas, *Anytime-valid t-tests and confidence sequences for Gaussian means with unknown variance*, 2023. Like the
//! t-test, it assumes roughly normal differences, so rates and latencies are compared by the logarithm of their ratio.

use ordalia_history::verdict::MetricUnit;
use serde::{Deserialize, Serialize};
use statrs::distribution::{ContinuousCDF, StudentsT};

use crate::metrics::statistics::{Interval, LEVEL};

/// The minimum number of pairs needed for a decision. Smaller samples reveal too little about the shape of
/// the distribution.
pub const MIN_PAIRS: usize = 5;

/// The precision of the mixture's prior on the effect size. A wide prior decides large effects after few pairs.
const PRIOR_PRECISION: f64 = 0.05;
/// A difference of less than this share of the baseline is negligible.
const RELATIVE_MARGIN: f64 = 0.05;
/// The same for a metric that is itself a share: one percentage point.
const FRACTION_MARGIN: f64 = 0.01;

/// How the number of seeds was chosen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Design {
    /// It was fixed before the first run.
    Fixed,
    /// It may depend on the results.
    #[default]
    Sequential,
}

impl Design {
    /// Returns the half-width of the interval for the mean of `values`, or `None` while it is unbounded.
    fn radius(self, values: &[f64], error_rate: f64) -> Option<f64> {
        match self {
            Self::Fixed => {
                let (distribution, standard_error) = sampling_distribution(values)?;
                Some(distribution.inverse_cdf(1.0 - error_rate / 2.0) * standard_error)
            }
            Self::Sequential => confidence_radius(values, error_rate),
        }
    }
}

/// Returns the distribution of the t statistic, and the standard error of the mean.
fn sampling_distribution(values: &[f64]) -> Option<(StudentsT, f64)> {
    if values.len() < MIN_PAIRS {
        return None;
    }
    let count = values.len() as f64;
    let mean = values.iter().sum::<f64>() / count;
    let variance = values.iter().map(|value| (value - mean).powi(2)).sum::<f64>() / (count - 1.0);
    Some((StudentsT::new(0.0, 1.0, count - 1.0).ok()?, (variance / count).sqrt()))
}

/// What the runs show about a side's metric, relative to the baseline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SignificanceResult {
    /// The metric is significantly higher.
    Higher,
    /// The metric is significantly lower.
    Lower,
    /// Any difference is below 5 %, or below one percentage point for a share.
    Equivalent,
    /// More seeds are needed.
    Undecided,
}

/// The difference of a metric between a side and the baseline.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Difference {
    /// The number of seeds for which both have the metric.
    pub pairs: usize,
    /// Whether the estimate and its interval are ratios. Otherwise they are differences in the metric's unit.
    pub is_ratio: bool,
    /// The geometric mean of the ratios, or the mean of the differences. `None` without pairs.
    pub estimate: Option<f64>,
    /// The 95 % confidence interval of the estimate. `None` if there are too few pairs to bound it.
    pub interval: Option<Interval>,
    /// The two-sided p-value of the paired t-test. Absent unless the number of seeds was fixed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub p_value: Option<f64>,
    /// The conclusion, which also allows for the number of metrics and sides that are compared.
    pub decision: SignificanceResult,
}

impl Difference {
    /// Compares the second value of each pair with the first. `error_rate` bounds the probability of a wrong decision.
    pub(super) fn new(pairs: &[(f64, f64)], unit: MetricUnit, design: Design, error_rate: f64) -> Self {
        let pairs =
            Vec::from_iter(pairs.iter().filter(|(first, second)| first.is_finite() && second.is_finite()));
        let is_ratio =
            unit != MetricUnit::Fraction && pairs.iter().all(|(first, second)| first.min(*second) > 0.0);
        let difference =
            |(first, second): &&(f64, f64)| if is_ratio { second.ln() - first.ln() } else { second - first };
        let differences = Vec::from_iter(pairs.iter().map(difference));
        let margin = match unit {
            MetricUnit::Fraction => FRACTION_MARGIN,
            _ if is_ratio => RELATIVE_MARGIN.ln_1p(),
            _ => {
                RELATIVE_MARGIN * pairs.iter().map(|(first, _)| first.abs()).sum::<f64>() / pairs.len() as f64
            }
        };

        let mean = differences.iter().sum::<f64>() / pairs.len() as f64;
        let decision = match design.radius(&differences, error_rate) {
            Some(radius) if mean.abs() + radius <= margin => SignificanceResult::Equivalent,
            Some(radius) if mean > radius => SignificanceResult::Higher,
            Some(radius) if mean < -radius => SignificanceResult::Lower,
            _ => SignificanceResult::Undecided,
        };
        let scaled = |value: f64| if is_ratio { value.exp() } else { value };
        let interval = design.radius(&differences, 1.0 - LEVEL).map(|radius| Interval {
            low: scaled(mean - radius),
            high: scaled(mean + radius),
            level: LEVEL,
        });
        let t_test =
            sampling_distribution(&differences).filter(|(_, error)| design == Design::Fixed && *error > 0.0);
        let p_value = t_test.map(|(distribution, error)| 2.0 * distribution.sf((mean / error).abs()));
        Self {
            pairs: pairs.len(),
            is_ratio,
            estimate: Some(scaled(mean)).filter(|estimate| estimate.is_finite()),
            interval: interval.filter(|interval| interval.high.is_finite()),
            p_value,
            decision,
        }
    }

    /// Returns true if the metric is significantly higher or lower.
    pub fn is_significant(&self) -> bool {
        matches!(self.decision, SignificanceResult::Higher | SignificanceResult::Lower)
    }

    /// Formats the estimate if it is significant, as in `−26 %`, and otherwise the decision. Returns `None`
    /// if there are no pairs.
    pub fn summary(&self, unit: MetricUnit) -> Option<String> {
        let estimate = self.estimate?;
        Some(match self.decision {
            SignificanceResult::Higher | SignificanceResult::Lower => self.text(unit, estimate),
            SignificanceResult::Equivalent => "equivalent".to_owned(),
            SignificanceResult::Undecided => "undecided".to_owned(),
        })
    }

    /// Formats the estimate or an end of its interval: `−26 %`, `×3.1`, `+4.2 points` or `+120 ms`.
    pub fn text(&self, unit: MetricUnit, value: f64) -> String {
        let text = match unit {
            _ if self.is_ratio && !(0.1..2.0).contains(&value) => {
                return if value > 1.0 { format!("×{value:.1}") } else { format!("÷{:.0}", value.recip()) };
            }
            _ if self.is_ratio => format!("{:+.0} %", 100.0 * (value - 1.0)),
            MetricUnit::Fraction => format!("{:+.1} points", 100.0 * value),
            _ => unit.signed(value),
        };
        text.replace('-', "−")
    }
}

/// Returns the half-width of the confidence sequence for the mean of `values`, or `None` while it is unbounded. `error_rate`
/// bounds the probability that the interval ever misses the true mean, however often it is recomputed with more values.
pub fn confidence_radius(values: &[f64], error_rate: f64) -> Option<f64> {
    let count = values.len() as f64;
    let mean = values.iter().sum::<f64>() / count;
    let variance = values.iter().map(|value| (value - mean).powi(2)).sum::<f64>() / count;
    let precision = count + PRIOR_PRECISION;
    let threshold = (error_rate.powi(2) * PRIOR_PRECISION / precision).powf(count.recip());
    let denominator = threshold * precision - PRIOR_PRECISION;
    if values.len() < MIN_PAIRS || denominator <= 0.0 {
        return None;
    }
    Some((variance * precision * (1.0 - threshold) / denominator).sqrt())
}

#[cfg(test)]
mod tests {
    use rand::{RngExt, SeedableRng};
    use rand_chacha::ChaCha8Rng;

    use super::*;

    fn against_100(values: &[f64]) -> Difference {
        Difference::new(
            &Vec::from_iter(values.iter().map(|value| (100.0, *value))),
            MetricUnit::Microseconds,
            Design::Sequential,
            0.01,
        )
    }

    #[test]
    fn a_large_difference_is_decided_by_five_pairs_but_not_by_four() {
        let values = [70.0, 74.0, 75.0, 73.0, 78.0];
        assert_eq!(against_100(&values).summary(MetricUnit::Microseconds).unwrap(), "−26 %");
        assert_eq!(against_100(&values[..4]).decision, SignificanceResult::Undecided);
    }

    #[test]
    fn a_negligible_difference_is_equivalent() {
        assert_eq!(
            against_100(&[101.0, 101.1, 100.9, 101.0, 101.2]).decision,
            SignificanceResult::Equivalent
        );
    }

    #[test]
    fn a_noisy_difference_is_undecided() {
        assert_eq!(against_100(&[101.0, 190.0, 120.0, 105.0, 150.0]).decision, SignificanceResult::Undecided);
    }

    #[test]
    fn looking_after_every_pair_keeps_the_error_rate() {
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        // Latencies are skewed, and an election sometimes multiplies them.
        let mut latency =
            || rng.random_range(1.0..2.0_f64).powi(3) * if rng.random_bool(0.2) { 50.0 } else { 1.0 };
        let mut false_differences = 0;
        for _ in 0..400 {
            let pairs = Vec::from_iter((0..50).map(|_| (latency(), latency())));
            let differs = |count| {
                Difference::new(&pairs[..count], MetricUnit::Microseconds, Design::Sequential, 0.05)
                    .is_significant()
            };
            false_differences += u32::from((1..=pairs.len()).any(differs));
        }
        assert!(false_differences <= 20, "{false_differences} of 400");
    }

    /// Student's sleep data, whose paired t-test has p = 0.002833 and the interval 0.700 to 2.460.
    #[test]
    fn fixed_seeds_get_the_paired_t_test() {
        let first = [0.7, -1.6, -0.2, -1.2, -0.1, 3.4, 3.7, 0.8, 0.0, 2.0];
        let second = [1.9, 0.8, 1.1, 0.1, -0.1, 4.4, 5.5, 1.6, 4.6, 3.4];
        let pairs = Vec::from_iter(first.into_iter().zip(second));
        let found = Difference::new(&pairs, MetricUnit::Count, Design::Fixed, 0.01);
        let Interval { low, high, .. } = found.interval.unwrap();
        assert_eq!(format!("{low:.3} {high:.3} {:.6}", found.p_value.unwrap()), "0.700 2.460 0.002833");
        assert_eq!(found.decision, SignificanceResult::Higher);
    }
}
