//! Compares the metrics of several sides: runs of different systems with the same seeds and the same faults.
//!
//! [`shared_settings`] rejects runs that are not comparable, and [`Comparison::new`] compares the others. The result is written to
//! `compare.json`. The first side is the baseline for all others.
//!
//! # Differences are computed within pairs
//! The seed and its faults usually affect a metric more than the choice of side does, and machine noise
//! varies over time. All sides therefore run each seed back to back with the same schedule. See
//! [`Difference`].

mod alike;
mod conclusion;
mod difference;
mod table;

pub use alike::{ComparisonInput, IncomparableRunsError, SharedSettings, shared_settings};
pub use difference::{Design, Difference, MIN_PAIRS, SignificanceResult, confidence_radius};
use ordalia_history::verdict::Verdict;
pub use ordalia_history::verdict::{MetricDirection, MetricUnit};
use serde::{Deserialize, Serialize};
pub use table::MetricRow;

use crate::format::COMPARISON;
use crate::metrics::Metrics;
use crate::record::{Commit, TargetSettings};

/// The comparison of several sides: `compare.json`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Comparison {
    /// The version of the [format](COMPARISON).
    pub version: u32,
    /// The time of the comparison, RFC 3339 in UTC.
    pub made: String,
    /// The command that reproduces the comparison.
    pub command: String,
    /// The commit of the first side's system.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit: Option<Commit>,
    /// How the number of seeds was chosen, which determines the intervals.
    #[serde(default)]
    pub design: Design,
    /// The worst verdict of all sides.
    pub verdict: Verdict,
    /// The result in a few sentences, from [`Comparison::conclude`].
    pub conclusion: Vec<String>,
    /// The common settings of all runs.
    pub conditions: SharedSettings,
    /// The sides. All others are compared with the first.
    pub sides: Vec<ComparedSystem>,
    /// All runs, by seed and then by side.
    pub runs: Vec<ComparedRun>,
    /// The metrics of a run as a whole, one row each.
    pub rows: Vec<MetricRow>,
    /// The metrics after faults, one row for each kind of fault, mark and metric.
    pub after_faults: Vec<MetricRow>,
    /// Notes for the reader, such as excluded faults and skipped sides.
    pub notes: Vec<String>,
}

/// One of the systems that are compared, with the verdicts of its runs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ComparedSystem {
    /// The target as text: `kv --reads lease`.
    pub name: String,
    /// The target with its options.
    pub target: TargetSettings,
    /// The worst verdict of the side's runs.
    pub verdict: Verdict,
    /// The number of valid runs.
    pub valid: u64,
    /// The number of runs with an unknown verdict.
    pub unknown: u64,
    /// The number of invalid runs.
    pub invalid: u64,
    /// Why the side is not valid: the checker and the reason of its worst run. Empty if it is valid.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub why: String,
}

/// One run of one side of a comparison.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ComparedRun {
    /// The position of the run's side in the list of sides.
    pub side: usize,
    /// The seed of the run.
    pub seed: u64,
    /// The verdict on the run.
    pub verdict: Verdict,
    /// Why the run is not valid: the worst checker and its first reason. Empty if it is valid.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub why: String,
    /// The run directory, relative to the directory containing `compare.json` where possible.
    pub directory: String,
    /// The command that reproduces the run.
    pub reproduce: String,
    /// The metrics of the run.
    pub metrics: Metrics,
}

impl Comparison {
    /// Compares runs that are sorted by seed and side. The caller sets the description of the comparison, its notes and its
    /// conclusion.
    pub fn new(
        conditions: SharedSettings,
        sides: Vec<ComparedSystem>,
        runs: Vec<ComparedRun>,
        design: Design,
    ) -> Self {
        let (rows, after_faults) = table::rows(sides.len(), &runs, design);
        Self {
            version: COMPARISON.current,
            made: String::new(),
            command: String::new(),
            commit: None,
            design,
            verdict: sides.iter().map(|side| side.verdict).max().unwrap_or(Verdict::Unknown),
            conclusion: Vec::new(),
            conditions,
            sides,
            runs,
            rows,
            after_faults,
            notes: Vec::new(),
        }
    }
}
