//! The results of a campaign: `summary.json`.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use ordalia_history::verdict::Verdict;
use ordalia_history::verdict::text::many;
use ordalia_judge::{BatchVerdict, Ledger};
use serde::{Deserialize, Serialize};

use crate::format::SUMMARY;
use crate::shard::MissingResults;
use crate::{
    CampaignOutcome, CampaignStopReason, Cell, CheckerVerdict, Diagnosis, FirstDetection, Plan, PlanRecord,
    Row, UnreachedCoveragePoints,
};
use ordalia_store::metrics::MetricKind;
use ordalia_store::record::Commit;

/// The results of a campaign.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Summary {
    /// The version of the file's [format](SUMMARY).
    pub version: u32,
    /// The name of the campaign.
    pub name: String,
    /// The worst verdict of all cells. At least unknown if a shard is missing, or a required coverage point was not reached.
    pub verdict: Verdict,
    /// The outcome of the gate that ran the campaign.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gate: Option<GateOutcome>,
    /// The commit of the first cell's system.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit: Option<Commit>,
    /// When the campaign began, as RFC 3339 in UTC.
    pub started: String,
    /// Whether the campaign has finished: all jobs are done, or `fail_fast` or the time limit ended it.
    pub finished: bool,
    /// Whether the campaign was interrupted, and can be resumed.
    pub interrupted: bool,
    /// Why the campaign ended early, if it did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stopped: Option<String>,
    /// The required coverage points that no run reached, formatted as `TARGET: POINT`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_reached: Vec<String>,
    /// Why the results of a campaign that was merged from shards are incomplete.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<MissingResults>,
    /// The plan and the build.
    pub plan: PlanId,
    /// The numbers of runs.
    pub totals: RunCounts,
    /// The metrics that the cells may have.
    #[serde(default = "general_metrics")]
    pub metrics: Vec<MetricKind>,
    /// The cells, in the order of the plan.
    pub cells: Vec<CellSummary>,
    /// The completed runs, by cell and seed. Empty if the campaign has more than [`Plan::MAX_LISTED`] jobs.
    pub runs: Vec<Row>,
}

/// Why a gate ran a campaign, and what it found.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GateOutcome {
    /// The runs were measured for a new baseline.
    Update,
    /// The runs were compared with a baseline or a base.
    Compared {
        /// The verdict, which allows for accepted findings and covers regressions.
        verdict: Verdict,
        /// A sentence for each issue, the worst first.
        issues: Vec<String>,
    },
}

fn general_metrics() -> Vec<MetricKind> {
    MetricKind::all([])
}

/// The results from which a summary is made, from one machine or from many.
#[derive(Clone, Debug)]
pub struct Results {
    /// One row for each job that is done.
    pub rows: Vec<Row>,
    /// The demanded coverage points that none of the runs has reached.
    pub not_reached: UnreachedCoveragePoints,
    /// Why the campaign ended.
    pub ended: CampaignStopReason,
    /// The shards that are missing or damaged.
    pub gaps: Vec<MissingResults>,
}

/// Identifies a plan and a build.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlanId {
    /// [`Plan::checksum`](crate::Plan::checksum).
    pub checksum: String,
    /// The version of Ordalia.
    pub version: String,
    /// The checksum of the executable.
    pub binary: String,
}

/// Run counts for a campaign.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunCounts {
    /// Runs in the plan.
    pub jobs: u64,
    /// Completed runs.
    pub done: u64,
    /// Valid runs.
    pub valid: u64,
    /// Runs that are unknown only because they lack evidence of their own. The other runs of their cell can make up for that.
    #[serde(default)]
    pub thin: u64,
    /// The other runs with an unknown verdict.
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
    /// Whether the cell had the expected outcome. If no violation is expected, this is the `coverage`
    /// verdict.
    pub verdict: Verdict,
    /// The pooled evidence of the cell's runs.
    pub coverage: BatchVerdict,
    /// The number of runs that found a violation, counting only the expected checkers if the cell lists any.
    pub found: u64,
    /// The total time of the runs, in milliseconds.
    pub wall_ms: u64,
    /// The number of valid runs.
    pub valid: u64,
    /// The number of runs with an unknown verdict, excluding thin runs.
    pub unknown: u64,
    /// The number of invalid runs.
    pub invalid: u64,
    /// The first invalid run, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detection: Option<FirstDetection>,
    /// The findings of the runs that are not thin, the worst first.
    pub findings: Vec<Finding>,
    /// The metrics over the runs of the cell, by name. The name ends with the unit.
    pub metrics: BTreeMap<String, MedianEstimate>,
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
    pub first: FirstOccurrence,
}

/// The first run with a finding.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstOccurrence {
    /// The seed of the run.
    pub seed: u64,
    /// The checker's first reason.
    pub why: String,
    /// The kind of the violation and its likely cause. Absent for an unknown verdict.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<Box<Diagnosis>>,
    /// The command that reproduces the run.
    pub reproduce: String,
    /// The run directory, relative to the results directory. Absent if the run was not stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<String>,
}

/// The median of a metric over the runs of a cell, with its 95 % confidence interval.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct MedianEstimate {
    /// The median.
    pub median: f64,
    /// The lower end of the interval.
    pub low: f64,
    /// The upper end of the interval.
    pub high: f64,
}

impl Summary {
    /// Summarizes the results of a plan.
    pub fn new(plan: &Plan, record: &PlanRecord, outcome: &CampaignOutcome) -> Self {
        let plan = &plan.closed(outcome);
        let rows = outcome.rows(plan);
        let not_reached = UnreachedCoveragePoints::new(plan, outcome);
        Self::from_results(
            plan,
            record,
            Results { rows, not_reached, ended: outcome.ended.clone(), gaps: Vec::new() },
        )
    }

    /// Summarizes results that may have been merged from shards.
    pub fn from_results(plan: &Plan, record: &PlanRecord, results: Results) -> Self {
        let Results { mut rows, not_reached, ended, gaps } = results;

        let job_of = plan.job_finder();
        rows.sort_by_cached_key(&job_of);
        let metrics = MetricKind::all(rows.iter().filter_map(|row| row.metrics.as_deref()));
        let start = |cell: usize| rows.partition_point(|row| job_of(row).is_none_or(|job| job.cell < cell));
        let summarize_cell = |(at, cell)| CellSummary::new(cell, &rows[start(at)..start(at + 1)], &metrics);
        let cells: Vec<CellSummary> = plan.cells.iter().enumerate().map(summarize_cell).collect();
        let jobs = plan.job_count() + rows.iter().filter(|row| row.round > 0).count() as u64;
        let sum = |count: fn(&CellSummary) -> u64| cells.iter().map(count).sum();
        let valid = sum(|c| c.valid);
        let unknown = sum(|c| c.unknown);
        let invalid = sum(|c| c.invalid);
        let thin = sum(|c| c.coverage.thin);
        let totals =
            RunCounts { jobs, done: valid + thin + unknown + invalid, valid, thin, unknown, invalid };

        if !plan.lists_runs() {
            rows.clear();
        }

        // The verdict is the worst of the cells, but at best unknown if coverage points or results are missing.
        let not_reached = not_reached.lines();
        let judged = cells.iter().filter(|cell| cell.cell.base_of.is_none());
        let mut verdict = judged.map(|cell| cell.verdict).max().unwrap_or(Verdict::Unknown);
        if !not_reached.is_empty() || !gaps.is_empty() || ended == CampaignStopReason::Interrupted {
            verdict = verdict.max(Verdict::Unknown);
        }
        Self {
            version: SUMMARY.current,
            name: record.name.clone(),
            verdict,
            gate: None,
            commit: record.commit.clone(),
            not_reached,
            gaps,
            started: record.started.clone(),
            finished: ended != CampaignStopReason::Interrupted,
            interrupted: ended == CampaignStopReason::Interrupted,
            stopped: match &ended {
                CampaignStopReason::Stopped(why) => Some(why.clone()),
                CampaignStopReason::OutOfTime => Some("the time budget ran out".to_owned()),
                CampaignStopReason::All | CampaignStopReason::Interrupted => None,
            },
            plan: PlanId {
                checksum: record.checksum.clone(),
                version: record.version.clone(),
                binary: record.binary.clone(),
            },
            totals,
            metrics,
            cells,
            runs: rows,
        }
    }

    /// Returns the verdict of the gate that has compared the runs, if one has.
    pub fn verdict_of_gate(&self) -> Option<Verdict> {
        if let Some(GateOutcome::Compared { verdict, .. }) = self.gate { Some(verdict) } else { None }
    }

    /// Returns the metrics that at least one cell has.
    pub fn measured(&self) -> impl Iterator<Item = &MetricKind> {
        self.metrics
            .iter()
            .filter(|kind| self.cells.iter().any(|cell| cell.metrics.contains_key(&kind.metric)))
    }
}

impl CellSummary {
    fn new(cell: &Cell, rows: &[Row], metrics: &[MetricKind]) -> Self {
        let count =
            |verdict| rows.iter().filter(|row| row.verdict == verdict && !row.is_thin()).count() as u64;
        let unknown = count(Verdict::Unknown);
        let invalid = count(Verdict::Invalid);
        let found = rows.iter().filter(|row| cell.is_detected_by(&row.not_valid)).count() as u64;
        let seeds = cell.plan.seeds.len();

        let mut ledger = Ledger::default();
        for row in rows {
            ledger.add(row.verdict, row.coverage.as_deref());
        }
        let change = "resume it if it was interrupted; otherwise rerun it with a longer budget, or use an \
             open-ended range such as \"0..\" to run as many seeds as time allows";
        let tested_seeds = rows.chunk_by(|a, b| a.seed == b.seed).count() as u64;
        ledger.require_seeds(seeds, tested_seeds, change);
        let coverage = ledger.conclude();

        let undecided = unknown + coverage.thin + seeds.saturating_sub(tested_seeds);
        let verdict = match cell.expected_violation() {
            Some(expectation) => expectation.judge(seeds, found, undecided),
            None => coverage.verdict(),
        };
        Self {
            cell: cell.clone(),
            verdict,
            coverage,
            found,
            wall_ms: rows.iter().map(|row| row.wall_ms).fold(0, u64::saturating_add),
            valid: count(Verdict::Valid),
            unknown,
            invalid,
            detection: FirstDetection::find(cell, rows),
            findings: Finding::all(rows),
            metrics: estimates(metrics, rows),
        }
    }

    /// Returns the number of completed runs.
    pub fn runs(&self) -> u64 {
        self.valid + self.coverage.thin + self.unknown + self.invalid
    }

    /// Returns the unmet requirements that prevent the cell from passing. Empty if the cell has or expects a
    /// violation.
    pub fn unmet(&self) -> &[String] {
        if self.verdict == Verdict::Unknown && self.cell.expected_violation().is_none() {
            &self.coverage.unmet
        } else {
            &[]
        }
    }

    /// Describes how the cell failed to find its expected violation. Returns `None` for any other cell.
    pub fn missed_expectation(&self) -> Option<String> {
        if self.verdict == Verdict::Valid {
            return None;
        }
        let expectation = self.cell.expected_violation()?;
        let runs = many(self.runs(), "run");
        Some(format!("expected {expectation}, found it in {} of {runs}", self.found))
    }
}

fn estimates(metrics: &[MetricKind], rows: &[Row]) -> BTreeMap<String, MedianEstimate> {
    let estimate = |kind: &MetricKind| {
        let summary = kind.summarize(rows.iter().filter_map(|row| row.metrics.as_deref()));
        let (median, interval) = summary.median.zip(summary.interval)?;
        Some((kind.metric.clone(), MedianEstimate { median, low: interval.low, high: interval.high }))
    };
    metrics.iter().filter_map(estimate).collect()
}

impl FirstOccurrence {
    /// A run with the verdict of one of its checkers.
    pub(crate) fn new(row: &Row, checked: &CheckerVerdict) -> Self {
        Self {
            seed: row.seed,
            why: checked.why.clone(),
            diagnosis: checked.diagnosis.clone(),
            reproduce: row.reproduce.clone(),
            directory: row.directory.clone(),
        }
    }
}

impl Finding {
    /// Groups the findings of the runs that are not thin by checker and verdict, the worst first.
    pub fn all<'a>(rows: impl IntoIterator<Item = &'a Row>) -> Vec<Self> {
        let mut found: BTreeMap<(Reverse<Verdict>, &str), Self> = BTreeMap::new();
        for row in rows.into_iter().filter(|row| !row.is_thin()) {
            for checked in &row.not_valid {
                let key = (Reverse(checked.verdict), checked.checker.as_str());
                found.entry(key).or_insert_with(|| Self::first(row, checked)).add(row);
            }
        }
        found.into_values().collect()
    }

    /// A finding without seeds, with this first run.
    pub(crate) fn first(row: &Row, checked: &CheckerVerdict) -> Self {
        let first = FirstOccurrence::new(row, checked);
        Self {
            checker: checked.checker.clone(),
            verdict: checked.verdict,
            seeds: Vec::new(),
            count: 0,
            first,
        }
    }

    pub(crate) fn add(&mut self, row: &Row) {
        self.seeds.push(row.seed);
        self.count += 1;
    }
}
