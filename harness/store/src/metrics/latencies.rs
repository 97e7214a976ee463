//! A collection of latencies whose memory is bounded.

use std::collections::BTreeMap;

use ordalia_history::verdict::quantile;

/// The most operations of a run whose latencies are all kept.
const MAX_EXACT: usize = 500_000;

/// The leading bits of a latency that choose its bucket. The middle of a bucket is within 2⁻⁸ of each latency in it.
const BITS: u32 = 8;

/// Latencies in nanoseconds. In a long run they are counted in a histogram with logarithmic buckets, as in HdrHistogram.
#[derive(Clone, Debug)]
pub struct Latencies(Kept);

#[derive(Clone, Debug)]
enum Kept {
    Exact(Vec<u64>),
    /// The number of latencies by the middle of their bucket, and the highest latency.
    Histogram(BTreeMap<u64, u64>, u64),
}

impl From<Vec<u64>> for Latencies {
    /// Keeps all these latencies, however many they are.
    fn from(latencies: Vec<u64>) -> Self {
        Self(Kept::Exact(latencies))
    }
}

impl Latencies {
    /// Whether the quantiles of a run with so many operations are exact. If not, they are within 0.4 %, and only the maximum
    /// is exact.
    pub fn are_exact(operations: usize) -> bool {
        operations <= MAX_EXACT
    }

    /// An empty collection for some of the latencies of a run with so many operations.
    pub fn for_run(operations: usize) -> Self {
        Self(if Self::are_exact(operations) {
            Kept::Exact(Vec::new())
        } else {
            Kept::Histogram(BTreeMap::new(), 0)
        })
    }

    /// Adds a latency, in nanoseconds.
    pub fn add(&mut self, ns: u64) {
        match &mut self.0 {
            Kept::Exact(all) => all.push(ns),
            Kept::Histogram(counts, max_ns) => {
                let width = 1 << (u64::BITS - ns.leading_zeros()).saturating_sub(BITS);
                *counts.entry(ns - ns % width + width / 2).or_default() += 1;
                *max_ns = ns.max(*max_ns);
            }
        }
    }

    /// The quantiles for these fractions, 0 to 1, by nearest rank and in nanoseconds. `None` without latencies.
    pub fn quantiles<const N: usize>(&self, fractions: [f64; N]) -> Option<[u64; N]> {
        match &self.0 {
            Kept::Exact(all) if !all.is_empty() => {
                let mut ascending = all.clone();
                ascending.sort_unstable();
                Some(fractions.map(|q| quantile(&ascending, q).unwrap_or_default()))
            }
            Kept::Histogram(counts, max_ns) if !counts.is_empty() => {
                Some(fractions.map(|q| of_histogram(counts, q).map_or(*max_ns, |ns| ns.min(*max_ns))))
            }
            _ => None,
        }
    }
}

/// The middle of the bucket that has a quantile; `None` if the quantile is the maximum.
fn of_histogram(counts: &BTreeMap<u64, u64>, q: f64) -> Option<u64> {
    let all: u64 = counts.values().sum();
    let rank = (all as f64 * q).ceil() as u64;
    let mut below = 0;
    let has_rank = |(_, count): &(&u64, &u64)| {
        below += **count;
        below >= rank
    };
    counts.iter().find(has_rank).filter(|_| rank < all).map(|(middle_ns, _)| *middle_ns)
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
        assert!(matches!(counted.0, Kept::Histogram(counts, _) if counts.len() < 4_000));
    }
}
