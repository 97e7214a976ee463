//! The latency of operations.

use serde::{Deserialize, Serialize};

use crate::metrics::Latencies;

/// The percentiles in [`Metrics::percentiles_us`](super::Metrics::percentiles_us).
pub const PERCENTILES: [f64; 10] = [10.0, 25.0, 50.0, 75.0, 90.0, 95.0, 98.0, 99.0, 99.5, 99.9];

/// Quantiles by nearest rank, in microseconds. They are [exact](Latencies::are_exact), except in a long run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Quantiles {
    /// The median latency, in microseconds.
    pub p50_us: f64,
    /// The 99th percentile of the latency, in microseconds.
    pub p99_us: f64,
    /// The 99.9th percentile of the latency, in microseconds.
    pub p999_us: f64,
    /// The highest latency, in microseconds.
    pub max_us: f64,
}

/// The latency of the ok operations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Latency {
    /// The latency from the invocation to the completion.
    #[serde(flatten)]
    pub invocation: Quantiles,
    /// The latency from the intended start; `None` without a rate limit. It includes the wait for slow previous operations.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub intended: Option<Quantiles>,
}

impl Quantiles {
    /// `None` without latencies.
    pub(crate) fn new(latencies: &Latencies) -> Option<Self> {
        let [p50_us, p99_us, p999_us, max_us] =
            latencies.quantiles([0.5, 0.99, 0.999, 1.0])?.map(|ns| ns as f64 / 1e3);
        Some(Self { p50_us, p99_us, p999_us, max_us })
    }
}

/// Computes exact quantiles from latencies in nanoseconds. Returns `None` for an empty list.
pub fn quantiles(latencies: Vec<u64>) -> Option<Quantiles> {
    Quantiles::new(&latencies.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranks_are_exact() {
        let all = quantiles((1..=1000).rev().map(|us| us * 1000).collect()).unwrap();
        assert_eq!((all.p50_us, all.p99_us, all.p999_us, all.max_us), (500.0, 990.0, 999.0, 1000.0));
        let one = quantiles(vec![7_500]).unwrap();
        assert_eq!((one.p50_us, one.p999_us, one.max_us), (7.5, 7.5, 7.5));
        assert_eq!(quantiles(Vec::new()), None);
    }
}
