//! Decides whether a metric is worse by more than the noise.
//!
//! Native and simulated runs have different noise, so there are two rules.
//!
//! - **Native runs** with the same seed have the same faults, but still differ, so a baseline repeats each seed several times. A
//!   run is worse if it is beyond the worst repetition of its seed by more than the noise. Under faults, a metric often jumps
//!   between two levels, and a few repetitions may show only one of them. So the noise is the widest range of any seed.
//! - **Simulated runs** with the same seed and program are identical, so repetitions are useless. But any change of the
//!   program changes the random numbers, and each seed becomes a new sample. So the seeds are the sample: the
//!   difference of the medians is resampled with replacement from both sides. A run fails if less than one in
//!   `ONE_IN` of these differences is not a worsening.
//!
//! In both cases small changes are ignored, even if they are significant (`Metric::min_change`). On a busier machine or on
//! another one, so are much larger changes.

use std::collections::BTreeMap;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::JobResult;
use crate::gate::baseline::CellBaseline;
use crate::gate::metric::{Conditions, Metric};
use ordalia_store::metrics::statistics::median;

/// At most one in this number of resampled differences may show no worsening, if a simulated run is to fail.
const ONE_IN: usize = 2000;

/// The number of bootstrap samples.
const RESAMPLES: usize = 10_000;

/// The minimum number of seeds for a meaningful median.
const FEWEST_SIMULATED: usize = 8;

/// A metric's values for each seed, in repetition order.
pub type ValuesBySeed = BTreeMap<u64, Vec<f64>>;

/// A metric regression that exceeds the noise.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct MetricRegression {
    /// The value in the baseline: the worst of a native seed, or the median over simulated seeds.
    pub before: f64,
    /// The value of the current run, or the median over simulated seeds.
    pub now: f64,
    /// The largest regression that would have been accepted, in the metric's unit.
    pub allowed: f64,
}

/// The result of a comparison.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum MetricChange {
    /// The metric is not worse, or only within the noise.
    Noise,
    /// The metric is worse by more than the noise.
    Worse(MetricRegression),
    /// The values cannot be compared, for this reason.
    Unknown(&'static str),
}

/// The limits of a metric for the seeds of a native cell.
pub(super) struct SeedLimits {
    metric: Metric,
    /// The worst value of each seed in the baseline.
    worst: BTreeMap<u64, f64>,
    /// The widest range of any seed in the baseline.
    noise: f64,
}

impl SeedLimits {
    /// Returns `None` if the baseline lacks the metric.
    pub fn new(metric: Metric, baseline: &CellBaseline) -> Option<Self> {
        let mut limits = Self { metric, worst: BTreeMap::new(), noise: 0.0 };
        for (seed, values) in baseline.metrics.get(&metric)? {
            let values = sorted(values);
            let (Some(&lowest), Some(&highest)) = (values.first(), values.last()) else { continue };
            limits.noise = limits.noise.max(highest - lowest);
            limits
                .worst
                .insert(*seed, if metric.worsening(lowest, highest) > 0.0 { highest } else { lowest });
        }
        Some(limits)
    }

    /// Returns the worsening, if this value of a seed is beyond its limit.
    pub fn exceeded(&self, seed: u64, now: f64, conditions: Conditions) -> Option<MetricRegression> {
        let before = *self.worst.get(&seed)?;
        let allowed = self.noise.max(self.metric.min_change(before, conditions));
        (self.metric.worsening(before, now) > allowed).then_some(MetricRegression { before, now, allowed })
    }
}

/// Returns true if the machine was busier during a run than during the quietest repetition of its seed in the baseline.
pub(super) fn is_busier(baseline: &CellBaseline, seed: u64, run: &JobResult) -> bool {
    is_delayed(baseline, seed, run, Conditions::Same)
}

/// Returns true if the machine was so much busier that its load could explain any worsening, on whichever machine.
pub(super) fn is_overloaded(baseline: &CellBaseline, seed: u64, run: &JobResult) -> bool {
    is_delayed(baseline, seed, run, Conditions::Different)
}

fn is_delayed(baseline: &CellBaseline, seed: u64, run: &JobResult, conditions: Conditions) -> bool {
    let metric = Metric::ControllerDelayMs;
    let repetitions = baseline.metrics.get(&metric).and_then(|by_seed| by_seed.get(&seed));
    let before = repetitions.and_then(|delays| delays.iter().copied().reduce(f64::min));
    let (Some(before), Some(now)) = (before, metric.measure(run)) else { return false };
    now - before > metric.min_change(before, conditions)
}

/// Compares a metric from simulated runs with the baseline. The result is deterministic.
pub fn simulated(metric: Metric, baseline: &ValuesBySeed, now: &ValuesBySeed) -> MetricChange {
    let firsts =
        |by_seed: &ValuesBySeed| by_seed.values().filter_map(|values| values.first().copied()).collect();
    let befores: Vec<f64> = firsts(baseline);
    let nows: Vec<f64> = firsts(now);
    if befores.len().min(nows.len()) < FEWEST_SIMULATED {
        return MetricChange::Unknown("simulated runs need at least 8 seeds on both sides");
    }
    let (Some(before), Some(after)) = (median(&befores), median(&nows)) else {
        return MetricChange::Unknown("no seed has a value");
    };
    let mut rng = ChaCha8Rng::seed_from_u64(befores.len() as u64);
    let sorted_befores = sorted(&befores);
    let sorted_nows = sorted(&nows);
    let mut resampled: Vec<f64> = (0..RESAMPLES)
        .map(|_| {
            metric.worsening(
                resampled_median(&sorted_befores, &mut rng),
                resampled_median(&sorted_nows, &mut rng),
            )
        })
        .collect();
    resampled.sort_by(f64::total_cmp);
    let worse_by = metric.worsening(before, after);
    let certain = resampled.get(resampled.len() / ONE_IN).copied().unwrap_or(0.0);
    // The smallest likely difference is certain. The rest of the observed difference is noise.
    let allowed = (worse_by - certain).max(metric.min_change(before, Conditions::Same));
    if worse_by > allowed {
        MetricChange::Worse(MetricRegression { before, now: after, allowed })
    } else {
        MetricChange::Noise
    }
}

fn sorted(values: &[f64]) -> Vec<f64> {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted
}

/// Returns the median of a bootstrap sample. `sorted` must not be empty. Samples ranks instead of values,
/// because finding the median of integers is faster.
fn resampled_median(sorted: &[f64], rng: &mut ChaCha8Rng) -> f64 {
    let mut ranks: Vec<usize> = sorted.iter().map(|_| rng.random_range(0..sorted.len())).collect();
    let middle = ranks.len() / 2;
    let (below, upper, _) = ranks.select_nth_unstable(middle);
    let lower = if sorted.len().is_multiple_of(2) { below.iter().max().unwrap_or(upper) } else { &*upper };
    f64::midpoint(sorted[*lower], sorted[*upper])
}

#[cfg(test)]
mod tests;
