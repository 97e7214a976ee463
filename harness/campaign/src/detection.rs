//! How long it took until a cell found something: for campaigns with planted bugs.

use ordalia_history::verdict::Verdict;
use serde::{Deserialize, Serialize};

use crate::Row;

/// The first invalid run of a cell, in the order of the seeds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Detection {
    /// The checkers that failed.
    pub checkers: Vec<String>,
    /// The number of runs up to and including the first invalid one.
    pub runs: u64,
    /// The total time of the runs up to the first invalid one, in milliseconds.
    pub wall_ms: u64,
}

impl Detection {
    /// `None` if no run is invalid. The runs are sorted by seed.
    pub(crate) fn among(rows: &[Row]) -> Option<Self> {
        let mut wall_ms: u64 = 0;
        for (result, runs) in rows.iter().zip(1..) {
            wall_ms = wall_ms.saturating_add(result.wall_ms);
            if result.verdict == Verdict::Invalid {
                let failed = result.not_valid.iter().filter(|one| one.verdict == Verdict::Invalid);
                let checkers = failed.map(|checked| checked.checker.clone()).collect();
                return Some(Self { checkers, runs, wall_ms });
            }
        }
        None
    }
}
