//! Latency: its start, its quantiles, and the quantiles over time.

use ordalia_history::{Operation, Outcome};
use ordalia_store::metrics::Latencies;

/// The moment from which a latency is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Basis {
    /// The latency is measured from the invocation.
    Invocation,
    /// The time at which the operation should have started at the fixed rate. This latency includes the wait for slow
    /// earlier operations, which a latency from the invocation omits (coordinated omission).
    Intended,
}

impl Basis {
    /// Both, in the order of their declaration.
    pub(crate) const ALL: [Self; 2] = [Self::Invocation, Self::Intended];
}

/// Quantiles of a set of latencies, in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Quantiles {
    /// The lowest latency, in nanoseconds.
    pub min: u64,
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

impl Quantiles {
    /// The quantiles by nearest rank; `None` without latencies.
    pub(crate) fn new(latencies: &Latencies) -> Option<Self> {
        let [min, p50, p90, p95, p99, p999, max] =
            latencies.quantiles([0.0, 0.5, 0.9, 0.95, 0.99, 0.999, 1.0])?;
        Some(Self { min, p50, p90, p95, p99, p999, max })
    }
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

/// The latency of an operation, if it is ok.
pub(crate) fn ok_sample(operation: &Operation, basis: Basis) -> Option<Sample> {
    if operation.outcome == Outcome::Ok { sample(operation, basis) } else { None }
}

/// The latencies of ok operations in windows of [`window_ns`], by their start.
#[derive(Debug)]
pub(crate) struct LatencyWindows {
    basis: Basis,
    width_ns: u64,
    windows: Vec<Latencies>,
}

impl LatencyWindows {
    /// Empty windows for a run with this end and this number of operations.
    pub(crate) fn new(basis: Basis, end_ns: u64, operations: usize) -> Self {
        Self::with_width(basis, end_ns, window_ns(end_ns), operations)
    }

    /// Like [`Self::new`], with windows of `width_ns`, which must be positive.
    pub(crate) fn with_width(basis: Basis, end_ns: u64, width_ns: u64, operations: usize) -> Self {
        Self {
            basis,
            width_ns,
            windows: vec![Latencies::for_run(operations); (end_ns / width_ns) as usize + 1],
        }
    }

    pub(crate) fn add(&mut self, operation: &Operation) {
        if let Some(sample) = ok_sample(operation, self.basis) {
            self.add_sample(sample);
        }
    }

    fn add_sample(&mut self, sample: Sample) {
        if let Some(window) = self.windows.get_mut((sample.at_ns / self.width_ns) as usize) {
            window.add(sample.latency_ns);
        }
    }

    /// The quantiles of each window; `None` for an empty one.
    pub(crate) fn quantiles(&self) -> Vec<Option<Quantiles>> {
        self.windows.iter().map(Quantiles::new).collect()
    }
}

/// The lowest and the highest latency of each window.
pub(crate) fn extremes(windows: &[Option<Quantiles>]) -> impl Iterator<Item = u64> + Clone {
    windows.iter().flatten().flat_map(|window| [window.min, window.max])
}

/// The width of a window, such that a run has 60 to 150 of them: 1, 2 or 5 times a power of ten.
pub(crate) fn window_ns(end_ns: u64) -> u64 {
    round_step(end_ns as f64 / 150.0).max(1.0) as u64
}

/// The smallest number that is at least `min_step` and is 1, 2 or 5 times a power of ten.
pub(crate) fn round_step(min_step: f64) -> f64 {
    let power = 10f64.powf(min_step.max(1e-12).log10().floor());
    let factor = [1.0, 2.0, 5.0].into_iter().find(|factor| factor * power >= min_step * 0.999_999);
    factor.unwrap_or(10.0) * power
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_belongs_to_the_window_of_its_start() {
        let at = |at_ns, latency_ns| Sample { at_ns, latency_ns };
        let mut windows = LatencyWindows::new(Basis::Invocation, 1_000, 4);
        for sample in [at(0, 1), at(9, 3), at(10, 5), at(30, 9)] {
            windows.add_sample(sample);
        }
        let tops: Vec<Option<u64>> = windows.quantiles()[..4].iter().map(|w| w.map(|w| w.max)).collect();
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
