//! Decides whether a metric is worse by more than the noise.
//!
//! Real and simulated runs have different noise, so there are two rules.
//!
//! - **Real runs** with the same seed have the same faults, but still differ. A baseline repeats each seed several
//!   times. Each repetition is compared with the median of the others of its seed, as if it were a new run. The noise
//!   is the largest median of these deviations over the seeds. New runs fail if they are worse by more than
//!   `MAX_DEVIATIONS` times the noise. All runs of one round share the state of the machine, so a round is a single
//!   sample, and the caller confirms a worsening with further rounds. The median hides a regression that only the faults
//!   of a few seeds provoke, so [`worst_seed`] also compares each seed alone, with a much wider limit.
//! - **Simulated runs** with the same seed and program are identical, so repetitions are useless. But any change of the
//!   program changes the random numbers, and each seed becomes a new sample. So the seeds are the sample: the
//!   difference of the medians is resampled with replacement from both sides. A run fails if less than one in
//!   `ONE_IN` of these differences is not a worsening.
//!
//! In both cases small changes are ignored, even if they are significant (`Metric::min_change`).

use std::collections::BTreeMap;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::gate::metric::Metric;
use ordalia_store::metrics::statistics::median;

/// The largest accepted deviation of a real run, as a multiple of the noise. With five repetitions, the largest
/// deviation is about 1.2 standard deviations, so this is between 3 and 4 of them.
const MAX_DEVIATIONS: f64 = 3.0;

/// The fewest runs of a seed that tell a property of the system from chance.
pub(super) const MIN_REPETITIONS: usize = 3;

/// At most one in this number of resampled differences may show no worsening, if a simulated run is to fail.
const ONE_IN: usize = 2000;

/// The number of bootstrap samples.
const RESAMPLES: usize = 10_000;

/// The minimum number of seeds for a meaningful median.
const FEWEST_SIMULATED: usize = 8;

/// The values of a metric by seed, with the repetitions in their order.
pub type BySeed = BTreeMap<u64, Vec<f64>>;

/// A metric that is worse by more than the noise.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Worsening {
    /// The median over the seeds in the baseline.
    pub before: f64,
    /// The median of the current runs.
    pub now: f64,
    /// The largest worsening that would have been accepted, in the metric's unit.
    pub allowed: f64,
}

/// The result of a comparison.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Change {
    /// The metric is not worse, or only within the noise.
    Noise,
    /// The metric is worse by more than the noise.
    Worse(Worsening),
    /// The values cannot be compared, for this reason.
    Unknown(&'static str),
}

/// Compares a metric of real runs with the baseline, over the seeds that both have.
pub fn real(metric: Metric, baseline: &BySeed, now: &BySeed) -> Change {
    let common: BTreeMap<u64, (&[f64], f64)> = now
        .iter()
        .filter_map(|(seed, values)| Some((*seed, (baseline.get(seed)?.as_slice(), median(values)?))))
        .collect();
    if common.is_empty() {
        return Change::Unknown("no seed has this metric both now and in the baseline");
    }
    let repetitions = common.values().map(|(before, _)| before.len()).min().unwrap_or(0);
    if repetitions < MIN_REPETITIONS {
        return Change::Unknown("the baseline has fewer than 3 repetitions of these seeds");
    }
    let differences =
        common.values().filter_map(|(before, now)| Some(metric.worsening(median(before)?, *now)));
    let Some(worse_by) = median(&differences.collect::<Vec<_>>()) else {
        return Change::Unknown("no seed has a value");
    };
    let deviations =
        (0..repetitions).filter_map(|at| deviation(metric, common.values().map(|(before, _)| *before), at));
    let noise = deviations.map(f64::abs).fold(0.0, f64::max);
    let befores: Vec<f64> = common.values().filter_map(|(before, _)| median(before)).collect();
    let nows: Vec<f64> = common.values().map(|(_, now)| *now).collect();
    judge(metric, &befores, &nows, worse_by, MAX_DEVIATIONS * noise)
}

/// The seed of real runs that has become worse by the most, if even its best run is far beyond the noise.
///
/// Under faults, a metric often jumps between two levels, and a few repetitions of one seed may show only one level. So the
/// noise is the widest range that any seed has in the baseline.
pub fn worst_seed(metric: Metric, baseline: &BySeed, now: &BySeed) -> Option<(u64, Worsening)> {
    let mut noise: f64 = 0.0;
    for values in baseline.values() {
        if let [lowest, .., highest] = sorted(values)[..] {
            noise = noise.max(highest - lowest);
        }
    }

    let mut worst = None;
    let mut worst_by = 0.0;
    for (seed, values) in now {
        let Some(befores) = baseline.get(seed).filter(|befores| befores.len() >= MIN_REPETITIONS) else {
            continue;
        };
        let (Some(before), Some(now)) = (median(befores), median(values)) else { continue };
        let allowed = (MAX_DEVIATIONS * noise).max(metric.min_single_seed_change(before));
        let is_always_worse = values.iter().all(|value| metric.worsening(before, *value) > allowed);
        let worse_by = metric.worsening(before, now);
        if is_always_worse && worse_by > worst_by {
            worst = Some((*seed, Worsening { before, now, allowed }));
            worst_by = worse_by;
        }
    }
    worst
}

/// The deviation of one repetition from the others: the median over the seeds.
fn deviation<'a>(metric: Metric, seeds: impl Iterator<Item = &'a [f64]>, at: usize) -> Option<f64> {
    let differences = seeds.filter_map(|values| {
        let others: Vec<f64> =
            values.iter().enumerate().filter(|(index, _)| *index != at).map(|(_, value)| *value).collect();
        Some(metric.worsening(median(&others)?, *values.get(at)?))
    });
    median(&differences.collect::<Vec<_>>())
}

/// Compares a metric of simulated runs with the baseline. The same values give the same result.
pub fn simulated(metric: Metric, baseline: &BySeed, now: &BySeed) -> Change {
    let firsts = |by_seed: &BySeed| by_seed.values().filter_map(|values| values.first().copied()).collect();
    let befores: Vec<f64> = firsts(baseline);
    let nows: Vec<f64> = firsts(now);
    if befores.len().min(nows.len()) < FEWEST_SIMULATED {
        return Change::Unknown("simulated runs need at least 8 seeds on both sides");
    }
    let (Some(before), Some(after)) = (median(&befores), median(&nows)) else {
        return Change::Unknown("no seed has a value");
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
    judge(metric, &befores, &nows, worse_by, worse_by - certain)
}

fn sorted(values: &[f64]) -> Vec<f64> {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted
}

/// The median of a bootstrap sample. `sorted` must not be empty. Ranks are drawn instead of values, because the
/// median of integers is found faster.
fn resampled_median(sorted: &[f64], rng: &mut ChaCha8Rng) -> f64 {
    let mut ranks: Vec<usize> = sorted.iter().map(|_| rng.random_range(0..sorted.len())).collect();
    let middle = ranks.len() / 2;
    let (below, upper, _) = ranks.select_nth_unstable(middle);
    let lower = if sorted.len().is_multiple_of(2) { below.iter().max().unwrap_or(upper) } else { &*upper };
    f64::midpoint(sorted[*lower], sorted[*upper])
}

fn judge(metric: Metric, befores: &[f64], nows: &[f64], worse_by: f64, noise: f64) -> Change {
    let (Some(before), Some(now)) = (median(befores), median(nows)) else {
        return Change::Unknown("no seed has a value");
    };
    let allowed = noise.max(metric.min_change(before));
    if worse_by > allowed { Change::Worse(Worsening { before, now, allowed }) } else { Change::Noise }
}

#[cfg(test)]
mod tests;
