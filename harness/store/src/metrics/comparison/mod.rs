//! Compares the metrics of several sides: runs of different systems with the same seeds and the same faults.
//!
//! [`compare`] accepts new or stored runs, and rejects runs that are not comparable. The result is written to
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

pub use alike::{ComparisonInput, IncomparableRunsError, SharedSettings};
pub use difference::{Difference, MIN_PAIRS, SignificanceResult, confidence_radius};
use ordalia_history::verdict::text::many;
pub use ordalia_history::verdict::{MetricDirection, MetricUnit};
use ordalia_history::verdict::{TestVerdict, Verdict};
use serde::{Deserialize, Serialize};
pub use table::{METRICS, MetricInfo, MetricRow, MetricSummary};

use crate::format::COMPARISON;
use crate::metrics::{MAX_MEDIAN_LAG, Metrics};
use crate::record::TargetSettings;

/// The comparison of several sides: `compare.json`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Comparison {
    /// The version of the [format](COMPARISON).
    pub version: u32,
    /// The time of the comparison, RFC 3339 in UTC.
    pub made: String,
    /// The command that reproduces the comparison.
    pub command: String,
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

/// Compares runs. `names` are the names of the sides, in their order. The caller sets `made`, `command` and `conclusion`.
///
/// # Errors
/// Fails if the runs cannot be compared. The error names two of them and the reason.
pub fn compare(
    names: &[String],
    mut entries: Vec<ComparisonInput>,
) -> Result<Comparison, IncomparableRunsError> {
    entries.sort_by_key(|entry| (entry.info.seed, entry.side));
    let conditions = alike::conditions(names, &entries)?;
    let sides: Vec<ComparedSystem> =
        names.iter().enumerate().map(|(at, name)| side(at, name, &entries)).collect();
    let (rows, after_faults) = table::rows(sides.len(), &entries);
    let notes = saturation_notes(names, &entries);
    Ok(Comparison {
        version: COMPARISON.current,
        made: String::new(),
        command: String::new(),
        verdict: sides.iter().map(|side| side.verdict).max().unwrap_or(Verdict::Unknown),
        conclusion: Vec::new(),
        conditions,
        rows,
        after_faults,
        runs: entries.into_iter().map(compared).collect(),
        sides,
        notes,
    })
}

/// One note for each side whose clients could not keep their rate.
fn saturation_notes(names: &[String], entries: &[ComparisonInput]) -> Vec<String> {
    let mut notes = Vec::new();
    for (side, name) in names.iter().enumerate() {
        let runs = Vec::from_iter(entries.iter().filter(|entry| entry.side == side));
        let saturated = runs.iter().filter(|entry| entry.metrics.is_saturated()).count();
        if saturated > 0 {
            notes.push(format!(
                "{name} was saturated in {saturated} of {}: most operations started more than {} ms \
                 late. Its throughput and latency reflect that backlog; use a lower --rate or a higher \
                 --concurrency to avoid it.",
                many(runs.len(), "run"),
                MAX_MEDIAN_LAG.as_millis()
            ));
        }
    }
    notes
}

fn side(at: usize, name: &str, entries: &[ComparisonInput]) -> ComparedSystem {
    let own: Vec<&ComparisonInput> = entries.iter().filter(|entry| entry.side == at).collect();
    let count = |verdict| own.iter().filter(|entry| entry.verdict.valid == verdict).count() as u64;
    let worst = own.iter().rev().max_by_key(|entry| entry.verdict.valid);
    ComparedSystem {
        name: name.to_owned(),
        target: own.first().map(|entry| entry.info.target.clone()).unwrap_or_default(),
        verdict: worst.map_or(Verdict::Unknown, |entry| entry.verdict.valid),
        valid: count(Verdict::Valid),
        unknown: count(Verdict::Unknown),
        invalid: count(Verdict::Invalid),
        why: worst.map_or_else(|| "it has no runs".to_owned(), |entry| why(&entry.verdict)),
    }
}

fn compared(entry: ComparisonInput) -> ComparedRun {
    ComparedRun {
        side: entry.side,
        seed: entry.info.seed,
        verdict: entry.verdict.valid,
        why: why(&entry.verdict),
        directory: entry.directory,
        reproduce: entry.info.command,
        metrics: entry.metrics,
    }
}

/// The worst checker with its first reason. Empty if all are valid.
pub(crate) fn why(verdict: &TestVerdict) -> String {
    let worst = verdict.checkers.iter().filter(|(_, judged)| judged.valid != Verdict::Valid);
    let worst = worst.max_by_key(|(_, judged)| judged.valid);
    worst.map_or_else(String::new, |(checker, judged)| match judged.main_finding() {
        Some(reason) => format!("{checker}: {reason}"),
        None => checker.clone(),
    })
}
