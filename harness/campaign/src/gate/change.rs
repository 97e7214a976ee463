//! Decides whether a quantity has regressed, from its values in the baseline and in any number of new runs.
//!
//! Each new run is paired with the adjacent run of the base commit, or else with the baseline's mean for its seed. The differences feed the same [confidence sequence] that
//! comparisons use, so the gate may look at the result after every round without inflating its error rate. It compares means,
//! because a median would hide a regression that affects a minority of runs.
//!
//! New runs cannot make the baseline more precise. A regression must therefore also exceed the baseline's own standard error.
//!
//! [confidence sequence]: confidence_radius

use std::collections::BTreeMap;
use std::fmt;

use ordalia_store::metrics::comparison::{MetricUnit, confidence_radius};
use ordalia_store::metrics::statistics::median;

/// The two-sided error rate of the confidence sequence. Each decision uses one side, which has 95 % confidence.
const ERROR_RATE: f64 = 0.1;

/// The number of standard errors by which the baseline's mean may be too good.
const BASELINE_ERRORS: f64 = 2.5;

/// A pass need not rule out a regression smaller than this many standard deviations. That would take too many runs.
const RESOLVED_DEVIATIONS: f64 = 2.0;

/// However noisy a fraction is, a pass must rule out a change of this size.
const MAX_FRACTION_RESOLUTION: f64 = 0.5;

/// A single seed is examined separately if its median is worse by this many standard deviations.
const OUTLIER_DEVIATIONS: f64 = 4.0;

/// A quantity's values for each seed, in the order of the runs.
pub type ValuesBySeed = BTreeMap<u64, Vec<f64>>;

/// Maps values to scores, which are higher if the value is worse and whose differences are comparable.
#[derive(Clone, Copy, Debug)]
pub(super) enum Transform {
    Identity,
    Negation,
    /// The logarithm after adding an offset, which keeps tiny values from having large ratios.
    Logarithm {
        offset: f64,
    },
    /// The negated logarithm, for a quantity that should be high.
    NegatedLogarithm {
        offset: f64,
    },
}

impl Transform {
    pub fn score(self, value: f64) -> f64 {
        match self {
            Self::Identity => value,
            Self::Negation => -value,
            Self::Logarithm { offset } => (value + offset).ln(),
            Self::NegatedLogarithm { offset } => -(value + offset).ln(),
        }
    }

    pub fn value(self, score: f64) -> f64 {
        match self {
            Self::Identity => score.clamp(0.0, 1.0),
            Self::Negation => (-score).clamp(0.0, 1.0),
            Self::Logarithm { offset } => (score.exp() - offset).max(0.0),
            Self::NegatedLogarithm { offset } => ((-score).exp() - offset).max(0.0),
        }
    }
}

/// How a quantity is compared.
#[derive(Clone, Copy, Debug)]
pub(super) struct Scale {
    pub unit: MetricUnit,
    pub transform: Transform,
    /// A mean score that rises by less than this is never a regression.
    pub tolerance: f64,
    /// A pass must rule out that the mean score has risen by this much.
    pub resolution: f64,
    /// Whether noise comes from the machine rather than from the system, so that it must not widen the resolution.
    pub is_strict: bool,
}

impl Scale {
    /// Returns the scale for a fraction that should be low. The thresholds are differences.
    pub const fn fraction(tolerance: f64, resolution: f64) -> Self {
        Self {
            unit: MetricUnit::Fraction,
            transform: Transform::Identity,
            tolerance,
            resolution,
            is_strict: false,
        }
    }

    /// Returns the scale for a duration or a count. The thresholds are factors.
    pub fn ratio(unit: MetricUnit, offset: f64, tolerance: f64, resolution: f64) -> Self {
        let transform = Transform::Logarithm { offset };
        Self { unit, transform, tolerance: tolerance.ln(), resolution: resolution.ln(), is_strict: false }
    }

    /// Returns the same scale for a quantity that should be high.
    pub fn inverted(self) -> Self {
        let transform = match self.transform {
            Transform::Logarithm { offset } => Transform::NegatedLogarithm { offset },
            _ => Transform::Negation,
        };
        Self { transform, ..self }
    }
}

/// A quantity's value in one new run.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sample {
    pub seed: u64,
    pub value: f64,
    /// The value in the adjacent run of the base commit.
    pub base: Option<f64>,
}

/// What the runs so far show about a quantity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Decision {
    /// Any regression is small.
    Passed,
    /// The quantity looks unchanged, but varies too much to rule out a large regression.
    Undecided,
    /// The quantity looks worse, but chance could still explain that.
    Suspected,
    /// The quantity is worse than chance explains.
    Regressed,
}

/// Why no number of runs can decide whether a quantity that looks worse has regressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// The baseline's own runs vary too much.
    NoisyBaseline,
    /// The machine is busier than when the baseline was recorded.
    BusierMachine,
}

/// The comparison of one quantity with its baseline. Durations and counts have geometric means.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Change {
    /// The unit of the values.
    pub unit: MetricUnit,
    /// The mean in the baseline.
    pub before: f64,
    /// The mean in the new runs.
    pub now: f64,
    /// The worst mean that the new runs do not rule out, or `None` if they are too few to bound it.
    pub bound: Option<f64>,
    /// The number of new runs that measured the quantity.
    pub runs: usize,
    /// The number of those runs that are worse than their baseline by more than the resolution.
    pub far_worse_runs: usize,
    /// The only seed that these numbers describe, or `None` if they describe all seeds.
    pub seed: Option<u64>,
    /// The seed of the run that differs most from its baseline.
    pub worst_seed: u64,
    /// The conclusion.
    pub decision: Decision,
    /// Why a suspicion cannot be settled.
    pub obstacle: Option<Obstacle>,
}

/// `5.1 ms before, 105 ms now`
impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} before, {} now", self.unit.text(self.before), self.unit.text(self.now))
    }
}

/// A quantity's scores in the baseline.
pub(super) struct Reference {
    scale: Scale,
    /// Whether a rerun of a seed would be identical, as in virtual time.
    is_exact: bool,
    seed_means: BTreeMap<u64, f64>,
    mean: f64,
    /// The standard deviation between repetitions or, without repetitions, between seeds.
    deviation: f64,
    runs: usize,
}

impl Reference {
    /// Summarizes a baseline's values. Returns `None` if there are none.
    pub fn new(scale: Scale, values: &ValuesBySeed, is_exact: bool) -> Option<Self> {
        let mut seed_means = BTreeMap::new();
        let mut all = Vec::new();
        let mut squares = 0.0;
        for (seed, values) in values {
            let mut scores = Vec::from_iter(values.iter().map(|value| scale.transform.score(*value)));
            scores.retain(|score| score.is_finite());
            if !scores.is_empty() {
                seed_means.insert(*seed, mean(&scores));
                squares += sum_of_squares(&scores);
                all.extend(scores);
            }
        }
        let runs = all.len();
        let deviation = match (runs, runs - seed_means.len()) {
            (0, _) => return None,
            // One or two values say nothing about their spread.
            (1 | 2, _) => scale.resolution / RESOLVED_DEVIATIONS,
            (_, 0 | 1) => (sum_of_squares(&all) / (runs - 1) as f64).sqrt(),
            (_, degrees_of_freedom) => (squares / degrees_of_freedom as f64).sqrt(),
        };
        Some(Self { scale, is_exact, seed_means, mean: mean(&all), deviation, runs })
    }

    /// Returns true if the baseline's mean is too uncertain to confirm a change as large as the resolution.
    pub fn is_too_noisy(&self) -> bool {
        self.scale.is_strict
            && !self.is_exact
            && self.scale.tolerance + self.error(self.runs) > self.scale.resolution
    }

    /// Returns how much too good a mean of this many baseline runs may be.
    fn error(&self, runs: usize) -> f64 {
        BASELINE_ERRORS * self.deviation / (runs as f64).sqrt()
    }

    /// Returns the score that a sample is compared with. If its seed never measured the quantity, that is the mean of all seeds.
    fn score_before(&self, sample: &Sample) -> f64 {
        match sample.base {
            Some(value) => self.scale.transform.score(value),
            None => self.seed_means.get(&sample.seed).copied().unwrap_or(self.mean),
        }
    }

    fn difference(&self, sample: &Sample) -> f64 {
        self.scale.transform.score(sample.value) - self.score_before(sample)
    }

    /// Compares new runs, sorted by seed, with the baseline. Returns `None` if there are none.
    pub fn compare(&self, samples: &[Sample]) -> Option<Change> {
        let mut change = self.compare_mean(samples, self.runs)?;
        if self.is_exact {
            return Some(change);
        }
        // Many healthy seeds would dilute a regression that only one fault schedule provokes.
        let outlier = self.scale.resolution.max(OUTLIER_DEVIATIONS * self.deviation);
        for same_seed in samples.chunk_by(|a, b| a.seed == b.seed) {
            let differences = Vec::from_iter(same_seed.iter().map(|sample| self.difference(sample)));
            if median(&differences) > Some(outlier) {
                let of_seed = self.compare_mean(same_seed, self.runs / self.seed_means.len())?;
                if of_seed.decision > change.decision {
                    change = Change { seed: Some(of_seed.worst_seed), ..of_seed };
                }
            }
        }
        Some(change)
    }

    /// Compares the mean of some samples with a baseline mean that rests on `baseline_runs` runs.
    fn compare_mean(&self, samples: &[Sample], baseline_runs: usize) -> Option<Change> {
        let worst = samples.iter().max_by(|a, b| self.difference(a).total_cmp(&self.difference(b)))?;
        let differences = Vec::from_iter(samples.iter().map(|sample| self.difference(sample)));
        let estimate = mean(&differences);
        let radius = confidence_radius(&differences, ERROR_RATE);

        // If each earlier run is used once, the differences already include its noise.
        let is_paired = samples.iter().all(|sample| {
            sample.base.is_some() || (self.is_exact && self.seed_means.contains_key(&sample.seed))
        });
        let baseline_error = if is_paired { 0.0 } else { self.error(baseline_runs) };
        let mut decision = self.decide(estimate, radius, baseline_error);
        let mut obstacle = None;
        if !is_paired
            && self.is_too_noisy()
            && decision != Decision::Regressed
            && estimate > self.scale.tolerance
        {
            decision = Decision::Suspected;
            let is_certain = radius.is_some_and(|radius| estimate > radius);
            obstacle = (is_certain && estimate <= self.scale.tolerance + baseline_error)
                .then_some(Obstacle::NoisyBaseline);
        }

        let transform = self.scale.transform;
        let before = mean(&Vec::from_iter(samples.iter().map(|sample| self.score_before(sample))));
        // Native runs that all agree, such as runs without any error, do not rule out an arbitrarily small change.
        let margin =
            radius.map(|radius| if radius == 0.0 && !self.is_exact { self.scale.resolution } else { radius });
        Some(Change {
            unit: self.scale.unit,
            before: transform.value(before),
            now: transform.value(before + estimate),
            bound: margin.map(|margin| transform.value(before + estimate + margin + baseline_error)),
            runs: samples.len(),
            far_worse_runs: differences
                .iter()
                .filter(|difference| **difference > self.scale.resolution)
                .count(),
            seed: None,
            worst_seed: worst.seed,
            decision,
            obstacle,
        })
    }

    /// Decides from the estimated rise in the mean score and the radius of its confidence sequence.
    fn decide(&self, estimate: f64, radius: Option<f64>, baseline_error: f64) -> Decision {
        let tolerance = self.scale.tolerance + baseline_error;
        if estimate > tolerance && radius.is_some_and(|radius| estimate - radius > baseline_error) {
            return Decision::Regressed;
        }

        let mut noise = RESOLVED_DEVIATIONS * self.deviation;
        if self.scale.unit == MetricUnit::Fraction {
            noise = noise.min(MAX_FRACTION_RESOLUTION);
        }
        // The resolution exceeds the tolerance, so enough runs always reach a decision.
        let widened = self.scale.resolution.max(noise).max(1.5 * tolerance);
        if self.is_exact {
            // No runs can be added, so only a large change withholds the pass, unless the seeds are too few to bound it.
            let limit = if radius.is_some() { widened } else { tolerance };
            return if estimate > limit { Decision::Suspected } else { Decision::Passed };
        }
        let resolution = if self.scale.is_strict { self.scale.resolution } else { widened };
        if estimate > tolerance {
            Decision::Suspected
        } else if radius.is_some_and(|radius| estimate + radius > resolution) {
            Decision::Undecided
        } else {
            Decision::Passed
        }
    }
}

fn mean(values: &[f64]) -> f64 {
    assert!(!values.is_empty(), "a mean requires a value");
    values.iter().sum::<f64>() / values.len() as f64
}

fn sum_of_squares(values: &[f64]) -> f64 {
    let mean = mean(values);
    values.iter().map(|value| (value - mean).powi(2)).sum()
}

#[cfg(test)]
mod tests;
