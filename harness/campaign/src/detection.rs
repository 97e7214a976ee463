//! Measures how long a cell took to find a violation, for campaigns with planted bugs.

use ordalia_history::verdict::Verdict;
use serde::{Deserialize, Serialize};

use crate::{Cell, Row};

/// A cell's first run, in seed order, that found a violation. If the cell expects specific checkers to fail,
/// only those checkers are considered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstDetection {
    /// The seed of the run.
    pub seed: u64,
    /// The checkers that failed.
    pub checkers: Vec<String>,
    /// The number of runs up to and including this one.
    pub runs: u64,
    /// The total time of these runs, in milliseconds.
    pub wall_ms: u64,
}

impl FirstDetection {
    /// Finds the detection among the runs of a cell, which are sorted by seed.
    pub(crate) fn find(cell: &Cell, rows: &[Row]) -> Option<Self> {
        let mut wall_ms: u64 = 0;
        for (row, runs) in rows.iter().zip(1..) {
            wall_ms = wall_ms.saturating_add(row.wall_ms);
            if cell.is_detected_by(&row.not_valid) {
                let failed = row.not_valid.iter().filter(|found| found.verdict == Verdict::Invalid);
                let checkers = failed.map(|found| found.checker.clone()).collect();
                return Some(Self { seed: row.seed, checkers, runs, wall_ms });
            }
        }
        None
    }
}
