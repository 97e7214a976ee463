//! The size and the load of a simulated test with random moves.
//!
//! Most of the time of a search goes to a few tests with many nodes or operations, and few bugs need those.

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::Cluster;

/// The number of operations in one election timeout, unless a test keeps the rate that its seed has drawn.
const OPERATIONS_PER_ELECTION: f64 = 12.0;

/// The highest rate in operations per second, unless the load aims its reads.
const MAX_RATE: f64 = 40.0;

/// The longest time between two bursts, in milliseconds. It is that of a plain seed.
const MAX_BURST_PERIOD_MS: u64 = 10_000;

/// The ways in which a test with random moves is lighter than the plain test of its seed. All of its branches are the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LightLoad {
    /// Whether the cluster has at most [`LightLoad::MAX_NODES`] nodes, if the target allows that.
    pub has_few_nodes: bool,
    /// Whether the final reads go to only one leader.
    pub has_one_final_leader: bool,
    has_low_rate: bool,
    /// The time from one burst to the next, in halves of the election timeout. `None` for the drawn shape of the load.
    burst_period: Option<u64>,
}

impl LightLoad {
    /// The size of a small cluster.
    pub const MAX_NODES: u16 = 5;

    /// Draws the choices of the test with this seed.
    pub fn new(seed: u64) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        // The first stream belongs to the moves.
        rng.set_stream(1);
        Self {
            has_few_nodes: rng.random_ratio(7, 8),
            has_one_final_leader: rng.random_bool(0.7),
            has_low_rate: rng.random_bool(0.85),
            burst_period: if rng.random_bool(0.3) { Some(rng.random_range(3..8)) } else { None },
        }
    }

    /// The highest rate, in operations per second. `None` if the test keeps its rate. The loads that aim their reads are made for
    /// the bugs that need many operations, so some of them keep it.
    pub fn max_rate(self, cluster: &Cluster, has_aimed_reads: bool) -> Option<f64> {
        let low_rate = OPERATIONS_PER_ELECTION * 1_000.0 / cluster.election_ms as f64;
        match (self.has_low_rate, has_aimed_reads) {
            (true, true) => Some(low_rate),
            (true, false) => Some(low_rate.min(MAX_RATE)),
            (false, true) => None,
            (false, false) => Some(MAX_RATE),
        }
    }

    /// The time from one burst of operations to the next, in milliseconds. In a lull the logs of all nodes become equal, so a node
    /// that was cut off can still be elected.
    pub fn burst_period_ms(self, cluster: &Cluster) -> Option<u64> {
        let period_ms = self.burst_period? * cluster.election_ms / 2;
        Some(period_ms.min(MAX_BURST_PERIOD_MS))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_some_loads_with_aimed_reads_keep_their_rate() {
        let cluster = Cluster::with_voters(3);
        let count_kept = |has_aimed_reads| {
            let rates = (0..100).map(|seed| LightLoad::new(seed).max_rate(&cluster, has_aimed_reads));
            rates.filter(Option::is_none).count()
        };
        assert_eq!(count_kept(false), 0);
        assert!((5..30).contains(&count_kept(true)));
    }
}
