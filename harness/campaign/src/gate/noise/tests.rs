//! Tests that noise passes and a worsening fails.

use super::*;
use crate::gate::CONFIRMATIONS;

/// Normal values (Box and Muller, 1958).
struct Normal(ChaCha8Rng);

impl Normal {
    fn new(seed: u64) -> Self {
        Self(ChaCha8Rng::seed_from_u64(seed))
    }

    fn draw(&mut self, mean: f64, deviation: f64) -> f64 {
        let mut unit = || (f64::from(self.0.random_range(1..=1_000_000u32)) - 0.5) / 1e6;
        mean + deviation * (-2.0 * unit().ln()).sqrt() * (std::f64::consts::TAU * unit()).cos()
    }

    /// Three seeds with different means, each repeated.
    fn seeds(&mut self, repetitions: usize, factor: f64, deviation: f64) -> ValuesBySeed {
        let means = [60.0, 80.0, 100.0].into_iter().zip(0..);
        means
            .map(|(mean, seed)| {
                (seed, (0..repetitions).map(|_| self.draw(mean * factor, deviation)).collect())
            })
            .collect()
    }

    fn sample(&mut self, size: u64, mean: f64, deviation: f64) -> ValuesBySeed {
        (0..size).map(|seed| (seed, vec![self.draw(mean, deviation)])).collect()
    }
}

fn limits(metric: Metric, baseline: ValuesBySeed) -> SeedLimits {
    SeedLimits::new(metric, &CellBaseline { metrics: [(metric, baseline)].into(), ..CellBaseline::default() })
        .unwrap()
}

#[test]
fn noise_in_native_runs_passes_and_twice_the_latency_fails() {
    let mut alarms = 0;
    let mut found = 0;
    for round in 0..500 {
        let mut normal = Normal::new(round);
        let limits = limits(Metric::P99Ms, normal.seeds(5, 1.0, 15.0));
        let is_worse = |(seed, values): (u64, Vec<f64>)| {
            values.iter().all(|value| limits.exceeded(seed, *value, Conditions::Same).is_some())
        };
        alarms += usize::from(normal.seeds(CONFIRMATIONS, 1.0, 15.0).into_iter().any(is_worse));
        found += usize::from(normal.seeds(CONFIRMATIONS, 2.2, 15.0).into_iter().any(is_worse));
    }
    assert_eq!(alarms, 0, "alarms in 500 comparisons without a change");
    assert!(found >= 450, "{found} of 500 found");
}

#[test]
fn other_random_numbers_in_simulated_runs_pass_and_a_worse_median_fails() {
    let mut alarms = 0;
    let mut found = 0;
    for round in 0..6 {
        let mut normal = Normal::new(round);
        let baseline = normal.sample(30, 1000.0, 300.0);
        let same = normal.sample(30, 1000.0, 300.0);
        let worse = normal.sample(30, 1600.0, 300.0);
        alarms += usize::from(simulated(Metric::RecoveryMs, &baseline, &same) != MetricChange::Noise);
        found +=
            usize::from(matches!(simulated(Metric::RecoveryMs, &baseline, &worse), MetricChange::Worse(_)));
    }
    assert_eq!(alarms, 0);
    assert!(found >= 5, "{found} of 6 found");
}

#[test]
fn improvements_and_small_changes_pass() {
    let exact = |value: f64| -> ValuesBySeed { (0..10).map(|seed| (seed, vec![value; 5])).collect() };
    assert_eq!(limits(Metric::P99Ms, exact(10.0)).exceeded(0, 14.0, Conditions::Same), None);
    assert_eq!(limits(Metric::P99Ms, exact(10.0)).exceeded(0, 1.0, Conditions::Same), None);
    assert_eq!(simulated(Metric::ResponseRate, &exact(0.9), &exact(0.99)), MetricChange::Noise);
    assert_eq!(simulated(Metric::ResponseRate, &exact(0.99), &exact(0.975)), MetricChange::Noise);
    let change = simulated(Metric::ResponseRate, &exact(0.99), &exact(0.9));
    assert!(
        matches!(change, MetricChange::Worse(MetricRegression { before, now, .. }) if before == 0.99 && now == 0.9)
    );
}

#[test]
fn the_unanswered_share_may_grow_by_a_quarter() {
    let limits = limits(Metric::ResponseRate, ValuesBySeed::from([(1, vec![0.8; 3])]));
    assert!(limits.exceeded(1, 0.76, Conditions::Same).is_none());
    assert!(limits.exceeded(1, 0.74, Conditions::Same).is_some());
}

#[test]
fn under_other_conditions_a_seed_may_lose_at_most_half_of_its_responses() {
    let limits = limits(Metric::ResponseRate, ValuesBySeed::from([(7, vec![0.4; 3])]));
    assert!(limits.exceeded(7, 0.21, Conditions::Different).is_none());
    assert!(limits.exceeded(7, 0.19, Conditions::Different).is_some());
}

#[test]
fn a_jump_that_another_seed_has_in_the_baseline_is_noise() {
    let limits =
        limits(Metric::P99Ms, ValuesBySeed::from([(7, vec![10.0; 3]), (8, vec![10.0, 800.0, 10.0])]));
    assert_eq!(limits.exceeded(7, 800.0, Conditions::Same), None);
}

#[test]
fn too_few_simulated_seeds_are_reported() {
    let exact = |count: u64| -> ValuesBySeed { (0..count).map(|seed| (seed, vec![1.0])).collect() };
    assert!(matches!(simulated(Metric::P99Ms, &exact(7), &exact(9)), MetricChange::Unknown(_)));
}
