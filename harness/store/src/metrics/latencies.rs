//! A collection of latencies whose memory is bounded.

use hdrhistogram::Histogram;
use ordalia_history::verdict::quantile;

/// The maximum number of operations in a run for which every latency is kept.
const MAX_EXACT: usize = 500_000;

/// The decimal digits that a histogram keeps of each latency.
const SIGNIFICANT_DIGITS: u8 = 2;

/// Latencies in nanoseconds. In a long run they are counted in a histogram.
#[derive(Clone, Debug)]
pub struct Latencies(LatencyStorage);

#[derive(Clone, Debug)]
enum LatencyStorage {
    Exact(Vec<u64>),
    /// The histogram, and the exact highest latency.
    Histogram(Histogram<u32>, u64),
}

impl From<Vec<u64>> for Latencies {
    /// Keeps all these latencies, however many they are.
    fn from(latencies: Vec<u64>) -> Self {
        Self(LatencyStorage::Exact(latencies))
    }
}

impl Latencies {
    /// Returns true if quantiles are exact for a run with this many operations. Otherwise they are accurate
    /// to within 0.4 %, and only the maximum is exact.
    pub fn are_exact(operations: usize) -> bool {
        operations <= MAX_EXACT
    }

    /// Creates an empty collection suited to a run with this many operations.
    pub fn for_run(operations: usize) -> Self {
        if Self::are_exact(operations) {
            return Self(LatencyStorage::Exact(Vec::new()));
        }
        let histogram = Histogram::new(SIGNIFICANT_DIGITS).expect("a histogram can have up to five digits");
        Self(LatencyStorage::Histogram(histogram, 0))
    }

    /// Adds a latency, in nanoseconds.
    pub fn add(&mut self, ns: u64) {
        match &mut self.0 {
            LatencyStorage::Exact(all) => all.push(ns),
            LatencyStorage::Histogram(histogram, max_ns) => {
                // Only `record` makes the histogram grow, and it refuses latencies of centuries.
                if histogram.record(ns).is_err() {
                    histogram.saturating_record(ns);
                }
                *max_ns = ns.max(*max_ns);
            }
        }
    }

    /// Returns the nearest-rank quantiles, in nanoseconds, for the given fractions from 0 to 1. Returns
    /// `None` if the collection is empty.
    pub fn quantiles<const N: usize>(&self, fractions: [f64; N]) -> Option<[u64; N]> {
        match &self.0 {
            LatencyStorage::Exact(all) if !all.is_empty() => {
                let mut ascending = all.clone();
                ascending.sort_unstable();
                Some(fractions.map(|q| quantile(&ascending, q).unwrap_or_default()))
            }
            LatencyStorage::Histogram(histogram, max_ns) if !histogram.is_empty() => {
                let middle_of_bucket =
                    |q| histogram.median_equivalent(histogram.value_at_quantile(q)).min(*max_ns);
                Some(fractions.map(|q| if q >= 1.0 { *max_ns } else { middle_of_bucket(q) }))
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_quantiles_of_a_histogram_are_close_and_its_maximum_is_exact() {
        let mut exact = Latencies::for_run(MAX_EXACT);
        let mut counted = Latencies::for_run(MAX_EXACT + 1);
        assert_eq!(counted.quantiles([0.5]), None);
        for ns in (0..20_000_u64).map(|at| at * at * at / 7).chain([(1 << 50) - 1]) {
            exact.add(ns);
            counted.add(ns);
        }
        let fractions: [f64; 101] = std::array::from_fn(|percent| percent as f64 / 100.0);
        let [exact, close] = [&exact, &counted].map(|all| all.quantiles(fractions).unwrap());
        for (exact, close) in exact.into_iter().zip(close) {
            assert!(exact.abs_diff(close) * 250 <= exact, "{exact} and {close}");
        }
        assert_eq!(close[100], exact[100]);
    }
}
