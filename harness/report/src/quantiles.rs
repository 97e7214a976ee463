//! Latency: its start, its quantiles, and the quantiles over time.

use ordalia_history::verdict::quantile;
use ordalia_history::{Operation, Outcome};

/// The moment from which a latency is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Basis {
    /// The latency is measured from the invocation.
    Invocation,
    /// The time at which the operation should have started at the fixed rate. This latency includes the wait for slow
    /// earlier operations, which a latency from the invocation omits (coordinated omission).
    Intended,
}

/// Quantiles of a set of latencies, in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Quantiles {
    /// The number of latencies.
    pub count: usize,
    /// The median latency, in nanoseconds.
    pub p50: u64,
    /// The 90th percentile of the latency, in nanoseconds.
    pub p90: u64,
    /// The 95th percentile of the latency, in nanoseconds.
    pub p95: u64,
    /// The 99th percentile of the latency, in nanoseconds.
    pub p99: u64,
    /// The 99.9th percentile of the latency, in nanoseconds.
    pub p999: u64,
    /// The highest latency, in nanoseconds.
    pub max: u64,
}

/// A latency and its start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Sample {
    /// The start, in nanoseconds since the start of the load.
    pub at_ns: u64,
    /// The time from the start to the completion.
    pub latency_ns: u64,
}

/// The latency of an operation; `None` if it never completed, or if its intended start is needed and missing.
pub(crate) fn sample(operation: &Operation, basis: Basis) -> Option<Sample> {
    let at_ns = match basis {
        Basis::Invocation => operation.invoked_ns,
        Basis::Intended => operation.intended_ns?,
    };
    Some(Sample { at_ns, latency_ns: operation.completed_ns?.saturating_sub(at_ns) })
}

/// The latencies of the ok operations.
pub(crate) fn ok_samples(operations: &[Operation], basis: Basis) -> Vec<Sample> {
    let ok = operations.iter().filter(|operation| operation.outcome == Outcome::Ok);
    ok.filter_map(|operation| sample(operation, basis)).collect()
}

/// The exact quantiles by nearest rank; `None` without latencies.
pub(crate) fn quantiles(mut latencies: Vec<u64>) -> Option<Quantiles> {
    latencies.sort_unstable();
    let at = |q| quantile(&latencies, q);
    Some(Quantiles {
        count: latencies.len(),
        p50: at(0.5)?,
        p90: at(0.9)?,
        p95: at(0.95)?,
        p99: at(0.99)?,
        p999: at(0.999)?,
        max: at(1.0)?,
    })
}

/// The quantiles in windows of `width_ns`, by the start of the samples; `None` for an empty window.
pub(crate) fn over_time(samples: &[Sample], width_ns: u64, end_ns: u64) -> Vec<Option<Quantiles>> {
    let width_ns = width_ns.max(1);
    let mut windows = vec![Vec::new(); (end_ns / width_ns) as usize + 1];
    for sample in samples {
        if let Some(window) = windows.get_mut((sample.at_ns / width_ns) as usize) {
            window.push(sample.latency_ns);
        }
    }
    windows.into_iter().map(quantiles).collect()
}

/// The width of a window, such that a run has 60 to 150 of them: 1, 2 or 5 times a power of ten.
pub(crate) fn window_ns(end_ns: u64) -> u64 {
    round_step(end_ns as f64 / 150.0).max(1.0) as u64
}

/// The smallest number that is at least `least` and is 1, 2 or 5 times a power of ten.
pub(crate) fn round_step(least: f64) -> f64 {
    let power = 10f64.powf(least.max(1e-12).log10().floor());
    let factor = [1.0, 2.0, 5.0].into_iter().find(|factor| factor * power >= least * 0.999_999);
    factor.unwrap_or(10.0) * power
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_belongs_to_the_window_of_its_start() {
        let at = |at_ns, latency_ns| Sample { at_ns, latency_ns };
        let windows = over_time(&[at(0, 1), at(9, 3), at(10, 5), at(30, 9)], 10, 30);
        let tops: Vec<Option<u64>> = windows.iter().map(|w| w.map(|w| w.max)).collect();
        assert_eq!(tops, [Some(3), Some(5), None, Some(9)]);
    }

    #[test]
    fn window_widths_are_round_and_give_at_most_150_windows() {
        assert_eq!(window_ns(20_000_000_000), 200_000_000);
        assert_eq!(window_ns(60_000_000_000), 500_000_000);
        for end in [1, 1_000, 34_567_890_123, u64::MAX] {
            assert!(end / window_ns(end) <= 150, "{end}");
        }
    }
}
