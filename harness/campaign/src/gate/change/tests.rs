//! The error rates of the sequential test, on generated data.

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::*;
use crate::gate::Metric;
use crate::gate::compare::{MAX_RUNS, MIN_RUNS};

type Distribution = fn(&mut ChaCha8Rng) -> f64;

/// Runs a gate with three seeds and three baseline repetitions until it is decided.
fn decide(metric: Metric, before: Distribution, now: Distribution, rng: &mut ChaCha8Rng) -> Decision {
    let values =
        ValuesBySeed::from_iter((0..3).map(|seed| (seed, Vec::from_iter((0..3).map(|_| before(rng))))));
    let reference = Reference::new(metric.scale(), &values, false).unwrap();
    let mut samples = Vec::new();
    loop {
        samples.extend((0..3).map(|seed| Sample { seed, value: now(rng), base: None }));
        samples.sort_by_key(|sample| sample.seed);
        let runs = samples.len() as u64;
        let decision = reference.compare(&samples).unwrap().decision;
        if decision == Decision::Regressed
            || (decision == Decision::Passed && runs >= MIN_RUNS)
            || runs >= MAX_RUNS
        {
            return decision;
        }
    }
}

/// Asserts that at least `percent` of 300 gates reach the expected decision.
#[track_caller]
fn expect(expected: Decision, percent: usize, metric: Metric, before: Distribution, now: Distribution) {
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    let count = (0..300).filter(|_| decide(metric, before, now, &mut rng) == expected).count();
    assert!(count >= 3 * percent, "{count} of 300");
}

fn latency(rng: &mut ChaCha8Rng) -> f64 {
    rng.random_range(4.0..7.0)
}

#[test]
fn an_unchanged_latency_passes() {
    expect(Decision::Passed, 99, Metric::P50Ms, latency, latency);
}

#[test]
fn an_unchanged_latency_with_two_modes_passes() {
    let bimodal: Distribution = |rng| latency(rng) * if rng.random_bool(0.4) { 20.0 } else { 1.0 };
    expect(Decision::Passed, 95, Metric::P99Ms, bimodal, bimodal);
}

#[test]
fn a_tenfold_latency_in_a_third_of_the_runs_regresses() {
    let intermittent: Distribution = |rng| latency(rng) * if rng.random_ratio(1, 3) { 10.0 } else { 1.0 };
    expect(Decision::Regressed, 90, Metric::P50Ms, latency, intermittent);
}

#[test]
fn missed_failovers_in_a_third_of_the_runs_regress() {
    expect(Decision::Regressed, 93, Metric::MissedFailovers, |_| 0.0, |rng| rng.random_ratio(1, 3).into());
}

#[test]
fn errors_on_one_request_in_twenty_regress() {
    let errors: Distribution = |rng| (0..100).filter(|_| rng.random_ratio(1, 20)).count() as f64 / 100.0;
    expect(Decision::Regressed, 99, Metric::ErrorRate, |_| 0.0, errors);
}

#[test]
fn a_moderate_change_in_too_few_simulated_seeds_does_not_pass() {
    let before = ValuesBySeed::from_iter((0..3).map(|seed| (seed, vec![10.0])));
    let reference = Reference::new(Metric::P50Ms.scale(), &before, true).unwrap();
    let decide = |value| {
        let samples = Vec::from_iter((0..3).map(|seed| Sample { seed, value, base: None }));
        reference.compare(&samples).unwrap().decision
    };
    assert_eq!([decide(11.0), decide(15.0)], [Decision::Passed, Decision::Suspected]);
}

#[test]
fn a_certain_change_within_the_tolerance_passes() {
    expect(Decision::Passed, 100, Metric::ErrorRate, |_| 0.0, |_| 0.005);
}

#[test]
fn runs_without_errors_do_not_rule_out_a_small_error_rate() {
    let before = ValuesBySeed::from([(0, vec![0.0; 5])]);
    let reference = Reference::new(Metric::ErrorRate.scale(), &before, false).unwrap();
    let samples = [Sample { seed: 0, value: 0.0, base: None }; 9];
    assert_eq!(reference.compare(&samples).unwrap().bound, Some(0.03));
}

/// Compares nine runs with a baseline whose medians range from 8 to 57 ms.
fn against_noisy_baseline(value: f64) -> Change {
    let before = ValuesBySeed::from_iter((0..3).map(|seed| (seed, vec![8.0, 20.0, 57.0])));
    let reference = Reference::new(Metric::P50Ms.scale(), &before, false).unwrap();
    assert!(reference.is_too_noisy());
    reference.compare(&[Sample { seed: 0, value, base: None }; 9]).unwrap()
}

#[test]
fn a_noisy_baseline_does_not_let_a_doubled_latency_pass() {
    let doubled = against_noisy_baseline(40.0);
    assert_eq!((doubled.decision, doubled.obstacle), (Decision::Suspected, Some(Obstacle::NoisyBaseline)));
    assert_eq!(against_noisy_baseline(21.0).decision, Decision::Passed);
    assert_eq!(against_noisy_baseline(200.0).decision, Decision::Regressed);
}
