//! The size and the load of a simulated test with random moves.
//!
//! Most of the time of a search goes to a few tests with many nodes or operations, and few bugs need those.

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::Cluster;

/// The number of operations in one election timeout, unless a test keeps the rate that its seed has drawn.
const OPERATIONS_PER_ELECTION: f64 = 12.0;

/// The ways in which a test with random moves is lighter than the plain test of its seed. All of its branches are the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Lightening {
    /// Whether the cluster has at most [`Lightening::MAX_NODES`] nodes, if the target allows that.
    pub has_few_nodes: bool,
    /// Whether the final reads go to only one leader.
    pub has_one_final_leader: bool,
    has_low_rate: bool,
    /// The time from one burst to the next, in halves of the election timeout. `None` for the drawn shape of the load.
    burst_period: Option<u64>,
}

impl Lightening {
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

    /// The highest rate, in operations per second. `None` if the test keeps its rate.
    pub fn max_rate(self, cluster: &Cluster) -> Option<f64> {
        self.has_low_rate.then(|| OPERATIONS_PER_ELECTION * 1_000.0 / cluster.election_ms as f64)
    }

    /// The time from one burst of operations to the next, in milliseconds. In a lull the logs of all nodes become equal, so a node
    /// that was cut off can still be elected.
    pub fn burst_period_ms(self, cluster: &Cluster) -> Option<u64> {
        Some(self.burst_period? * cluster.election_ms / 2)
    }
}
