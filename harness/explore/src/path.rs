//! A test as a seed and a list of points at which its faults change.

use ordalia_nemesis::Schedule;
use serde::{Deserialize, Serialize};

use crate::continuation::{self, Continued};
use crate::{Cluster, Moment};

/// The test with which a path begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Root {
    /// The test of this seed, as a search without branches runs it.
    Seed(u64),
    /// The cluster and the workload of this seed, with random moves in place of its faults.
    Moves(u64),
}

impl Root {
    /// The seed of the run, which all branches keep.
    pub fn seed(self) -> u64 {
        match self {
            Self::Seed(seed) | Self::Moves(seed) => seed,
        }
    }
}

/// A moment from which a test goes on with other faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Point {
    /// The moment in the run of the earlier points.
    pub moment: Moment,
    /// The seed of the faults after it.
    pub seed: u64,
}

/// One test of a search.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Path {
    /// The test from which it branches.
    pub root: Root,
    /// Where it branches, in order.
    pub points: Vec<Point>,
}

impl Path {
    /// The test of a seed, without any change.
    pub fn plain(seed: u64) -> Self {
        Self { root: Root::Seed(seed), points: Vec::new() }
    }

    /// Whether this is the test of a seed, without any change.
    pub fn is_plain(&self) -> bool {
        matches!(self.root, Root::Seed(_)) && self.points.is_empty()
    }

    /// The faults of this test. `drawn` is the schedule that the seed of its root has drawn. `None` if the path is plain.
    pub fn faults(&self, drawn: &Schedule, cluster: &Cluster) -> Option<Continued> {
        let mut continued = match self.root {
            Root::Seed(_) => None,
            Root::Moves(seed) => Some(continuation::from_start(seed, cluster)),
        };
        for point in &self.points {
            let earlier = continued.as_ref().map_or(drawn, |continued| &continued.schedule);
            continued = Some(continuation::from_point(earlier, point, cluster));
        }
        continued
    }
}
