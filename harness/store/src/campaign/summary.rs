//! The results of a campaign: `summary.json`.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use ordalia_history::verdict::Verdict;
use serde::{Deserialize, Serialize};

use crate::campaign::{Cell, CheckerVerdict, Detection, Ended, Job, JobResult, Plan, PlanRecord, Worked};
use crate::metrics::Metrics;
use crate::metrics::statistics::{bootstrap_median, median};

/// The version of the format of `summary.json`.
pub const SUMMARY_VERSION: u32 = 1;

/// The results of a campaign.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Summary {
    /// The version of the file's format: [`SUMMARY_VERSION`].
    pub version: u32,
    /// The name of the campaign.
    pub name: String,
    /// The worst verdict of all runs. At least unknown if not all were run, or a demanded coverage point was not reached.
    pub verdict: Verdict,
    /// When the campaign began, as RFC 3339 in UTC.
    pub started: String,
    /// Whether the campaign has finished: all jobs are done, or `stop_early` or the time limit ended it.
    pub finished: bool,
    /// Whether the campaign was interrupted, and can be resumed.
    pub interrupted: bool,
    /// Why the campaign ended early, if it did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stopped: Option<String>,
    /// The demanded coverage points that no run of their target has reached, each as `TARGET: POINT`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_reached: Vec<String>,
    /// The plan and the build.
    pub plan: PlanId,
    /// The numbers of runs.
    pub totals: Totals,
    /// The cells, in the order of the plan.
    pub cells: Vec<CellSummary>,
    /// The completed runs, by cell and seed.
    pub runs: Vec<Run>,
}

/// Identifies a plan and a build.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlanId {
    /// [`Plan::checksum`](crate::campaign::Plan::checksum).
    pub checksum: String,
    /// The version of Ordalia.
    pub version: String,
    /// The checksum of the executable.
    pub binary: String,
}

/// Numbers of runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Totals {
    /// Runs in the plan.
    pub jobs: u64,
    /// Completed runs.
    pub done: u64,
    /// Valid runs.
    pub valid: u64,
    /// Runs with an unknown verdict.
    pub unknown: u64,
    /// Invalid runs.
    pub invalid: u64,
}

/// The results of one cell.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CellSummary {
    /// The name and the plan of the cell.
    #[serde(flatten)]
    pub cell: Cell,
    /// The number of valid runs.
    pub valid: u64,
    /// The number of runs with an unknown verdict.
    pub unknown: u64,
    /// The number of invalid runs.
    pub invalid: u64,
    /// The first invalid run, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detection: Option<Detection>,
    /// The findings, the worst first.
    pub findings: Vec<Finding>,
    /// The metrics over the runs of the cell, by name. The name ends with the unit.
    pub metrics: BTreeMap<String, Spread>,
}

/// The findings of one checker with one verdict in the runs of a cell.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// The name of the checker that reported the finding.
    pub checker: String,
    /// The verdict of the checker: unknown or invalid.
    pub verdict: Verdict,
    /// The seeds of the runs with this finding, in ascending order.
    pub seeds: Vec<u64>,
    /// The number of seeds.
    pub count: u64,
    /// The first run with this finding.
    pub first: First,
}

/// The first run with a finding.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct First {
    /// The seed of the run.
    pub seed: u64,
    /// The checker's first reason.
    pub why: String,
    /// The command that repeats the run.
    pub repeat: String,
    /// The directory of the run, relative to the directory of results; `None` if it was not stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<String>,
}

/// The median of a metric over the runs of a cell, with its 95 % confidence interval.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Spread {
    /// The median.
    pub median: f64,
    /// The lower end of the interval.
    pub low: f64,
    /// The upper end of the interval.
    pub high: f64,
}

/// A completed run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Run {
    /// The name of the cell.
    pub cell: String,
    /// The seed of the run.
    pub seed: u64,
    /// The verdict, duration and metrics of the run.
    #[serde(flatten)]
    pub result: JobResult,
}

impl Summary {
    /// Summarizes the results of a plan.
    pub fn of(plan: &Plan, record: &PlanRecord, worked: &Worked) -> Self {
        let cells: Vec<CellSummary> =
            plan.cells.iter().enumerate().map(|(at, cell)| CellSummary::of(at, cell, worked)).collect();
        let jobs = plan.cells.iter().map(|cell| cell.plan.seeds.len()).sum();
        let sum = |count: fn(&CellSummary) -> u64| cells.iter().map(count).sum();
        let (valid, unknown, invalid) = (sum(|c| c.valid), sum(|c| c.unknown), sum(|c| c.invalid));
        let totals = Totals { jobs, done: valid + unknown + invalid, valid, unknown, invalid };
        let runs = worked.done.iter().filter_map(|(job, result)| {
            let cell = plan.cell(*job)?.name.clone();
            Some(Run { cell, seed: job.seed, result: result.clone() })
        });
        let not_reached = not_reached(plan, worked);
        Self {
            version: SUMMARY_VERSION,
            name: record.name.clone(),
            verdict: totals.verdict().max(if not_reached.is_empty() {
                Verdict::Valid
            } else {
                Verdict::Unknown
            }),
            not_reached,
            started: record.started.clone(),
            finished: worked.ended != Ended::Interrupted,
            interrupted: worked.ended == Ended::Interrupted,
            stopped: match &worked.ended {
                Ended::Stopped(why) => Some(why.clone()),
                Ended::OutOfTime => Some("the time limit was reached".to_owned()),
                Ended::All | Ended::Interrupted => None,
            },
            plan: PlanId {
                checksum: record.checksum.clone(),
                version: record.version.clone(),
                binary: record.binary.clone(),
            },
            totals,
            cells,
            runs: runs.collect(),
        }
    }
}

fn not_reached(plan: &Plan, worked: &Worked) -> Vec<String> {
    let mut by_target: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (job, result) in &worked.done {
        let Some((cell, points)) = plan.cell(*job).zip(result.not_reached.as_ref()) else { continue };
        by_target
            .entry(&cell.plan.target)
            .or_insert_with(|| points.clone())
            .retain(|point| points.contains(point));
    }
    by_target
        .iter()
        .flat_map(|(target, points)| points.iter().map(move |point| format!("{target}: {point}")))
        .collect()
}

impl Totals {
    /// The worst verdict. Missing runs count as unknown.
    fn verdict(&self) -> Verdict {
        match self {
            Totals { invalid: 1.., .. } => Verdict::Invalid,
            Totals { unknown: 1.., .. } => Verdict::Unknown,
            Totals { jobs, done, .. } if done < jobs => Verdict::Unknown,
            _ => Verdict::Valid,
        }
    }
}

impl CellSummary {
    fn of(at: usize, cell: &Cell, worked: &Worked) -> Self {
        let runs = || worked.done.range(Job { cell: at, seed: 0 }..=Job { cell: at, seed: u64::MAX });
        let count = |verdict| runs().filter(|(_, result)| result.verdict == verdict).count() as u64;
        Self {
            cell: cell.clone(),
            valid: count(Verdict::Valid),
            unknown: count(Verdict::Unknown),
            invalid: count(Verdict::Invalid),
            detection: Detection::among(runs().map(|(_, result)| result)),
            findings: findings(runs()),
            metrics: spreads(runs().filter_map(|(_, result)| result.metrics.as_ref())),
        }
    }
}

/// Reads one metric of a run, if it is known.
type Take = fn(&Metrics) -> Option<f64>;

/// The metrics in the summary, with their names.
const METRICS: [(&str, Take); 11] = [
    ("ok_per_s", |f| Some(f.ok_per_s)),
    ("p50_us", |f| f.latency.as_ref().map(|latency| latency.invocation.p50_us)),
    ("p99_us", |f| f.latency.as_ref().map(|latency| latency.invocation.p99_us)),
    ("availability", |f| Some(f.availability)),
    ("unavailable_ms", |f| Some(f.unavailable_ms as f64)),
    ("longest_outage_ms", |f| Some(f.longest_outage_ms as f64)),
    ("recovery_ms", |f| slowest_recovery(f)),
    ("messages_per_op", |f| f.messages_per_op),
    ("bytes_per_op", |f| f.bytes_per_op),
    ("fsyncs_per_op", |f| f.fsyncs_per_op),
    ("elections", |f| f.elections.map(|elections| elections as f64)),
];

/// The slowest recovery of a run after a fault or a heal, in milliseconds. `None` if there was none.
fn slowest_recovery(metrics: &Metrics) -> Option<f64> {
    metrics.after.iter().filter_map(|after| after.recovery_ms).max_by(f64::total_cmp)
}

/// Summarizes the metrics of several runs. The bootstrap seed is fixed, so that equal runs have equal summaries.
fn spreads<'a>(runs: impl Iterator<Item = &'a Metrics>) -> BTreeMap<String, Spread> {
    let runs: Vec<&Metrics> = runs.collect();
    let spread = |metric: Take| {
        let values: Vec<f64> = runs.iter().filter_map(|run| metric(run)).collect();
        let (median, interval) = (median(&values)?, bootstrap_median(&values, 0)?);
        Some(Spread { median, low: interval.low, high: interval.high })
    };
    let named = METRICS.into_iter().filter_map(|(name, metric)| Some((name.to_owned(), spread(metric)?)));
    named.collect()
}

/// The findings of runs that are sorted by seed: by checker and verdict, the worst first.
fn findings<'a>(runs: impl Iterator<Item = (&'a Job, &'a JobResult)>) -> Vec<Finding> {
    let mut found: BTreeMap<(Reverse<Verdict>, &str), Finding> = BTreeMap::new();
    for (job, result) in runs {
        for checked in &result.not_valid {
            let key = (Reverse(checked.verdict), checked.checker.as_str());
            let finding = found.entry(key).or_insert_with(|| Finding::first(job.seed, checked, result));
            finding.seeds.push(job.seed);
            finding.count += 1;
        }
    }
    found.into_values().collect()
}

impl Finding {
    /// A finding without seeds, with this first run.
    fn first(seed: u64, checked: &CheckerVerdict, result: &JobResult) -> Self {
        let first = First {
            seed,
            why: checked.why.clone(),
            repeat: result.repeat.clone(),
            directory: result.directory.clone(),
        };
        let (checker, verdict) = (checked.checker.clone(), checked.verdict);
        Self { checker, verdict, seeds: Vec::new(), count: 0, first }
    }
}
