//! The result of a job, reduced to what the summary needs. Shards store these, so that a million of them are merged quickly.
//!
//! # A summary is made from rows
//! The metrics of a run have kilobytes. A `JobSummary` has only the values that the summary needs, and the rest only if the campaign
//! is small enough to list its runs. One machine and a merge make the summary from the same rows.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::verdict::Verdict;
use ordalia_judge::{Coverage, CoveragePool};
use serde::{Deserialize, Deserializer, Serialize};

use crate::shard::TestResult;
use crate::{CampaignOutcome, CheckerVerdict, Job, JobResult, Plan};
use ordalia_store::metrics::Metrics;

/// Reads one metric of a run, if it is known.
type MetricGetter = fn(&Metrics) -> Option<f64>;

/// The metrics in the summary, with their names.
pub(super) const METRICS: [(&str, MetricGetter); 11] = [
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

/// A compact job result for the summary. Details are omitted unless the plan [lists its
/// runs](Plan::lists_runs).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct JobSummary {
    /// The zero-based gate round. Later rounds rerun native tests.
    pub round: u8,
    /// The cell and the seed of the run.
    pub job: Job,
    /// The verdict on the run.
    pub verdict: Verdict,
    /// The run directory, relative to the results directory. Absent if the run was not stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<String>,
    pub(super) wall_ms: u64,
    /// The values of [`METRICS`]. Those that are unknown are NaN, which needs half the memory of an `Option`.
    #[serde(deserialize_with = "null_as_nan")]
    pub(super) values: [f64; METRICS.len()],
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) not_valid: Vec<CheckerVerdict>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) reproduce: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    details: Option<Box<Details>>,
    /// Unless the plan lists its runs, this is absent if earlier runs of the cell have already provided all of its evidence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) coverage: Option<Box<Coverage>>,
}

/// What only the list of runs needs. It has kilobytes for a run with many faults.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Details {
    metrics: Option<Metrics>,
    not_reached: Option<Vec<String>>,
}

fn null_as_nan<'de, D: Deserializer<'de>>(deserializer: D) -> Result<[f64; METRICS.len()], D::Error> {
    let values = <[Option<f64>; METRICS.len()]>::deserialize(deserializer)?;
    Ok(values.map(|value| value.unwrap_or(f64::NAN)))
}

impl JobSummary {
    /// Returns the rows for all finished jobs, sorted by cell and seed.
    pub fn all(plan: &Plan, outcome: &CampaignOutcome, round: u8) -> Vec<Self> {
        let is_listed = plan.lists_runs();
        let mut rows = Vec::with_capacity(outcome.done.len());
        let mut findings = BTreeSet::new();
        let mut pools = BTreeMap::<usize, CoveragePool>::new();
        for (job, result) in &outcome.done {
            let known = findings.len();
            findings.extend(result.not_valid.iter().map(|found| (job.cell, &found.checker, found.verdict)));
            // The summary quotes only the first run with a finding. Unless that is a simulated violation, another attempt at
            // the shard may replace it, and then a later run is the first.
            let is_simulated = plan.cell(*job).is_some_and(|cell| cell.plan.is_simulated());
            let may_be_quoted = match result.verdict {
                Verdict::Valid => false,
                Verdict::Unknown => true,
                Verdict::Invalid => !is_simulated || findings.len() > known,
            };
            let mut row = Self::new(round, *job, result, is_listed);
            if !is_listed {
                let pool = pools.entry(job.cell).or_default();
                row.coverage.take_if(|coverage| !pool.needs(coverage));
                pool.add(row.verdict, row.coverage.as_deref());
            }
            rows.push(if is_listed || may_be_quoted { row } else { row.without_text() });
        }
        rows
    }

    /// Drops what only a quotation or the list of runs needs. The kinds alone would double the memory of a merge.
    fn without_text(mut self) -> Self {
        for found in &mut self.not_valid {
            found.why = String::new();
            found.kinds.clear();
            found.diagnosis = None;
        }
        Self { reproduce: String::new(), ..self }
    }

    fn new(round: u8, job: Job, result: &JobResult, is_listed: bool) -> Self {
        let details = || Details { metrics: result.metrics.clone(), not_reached: result.not_reached.clone() };
        Self {
            round,
            job,
            verdict: result.verdict,
            directory: result.directory.clone(),
            wall_ms: result.wall_ms,
            values: METRICS.map(|(_, take)| result.metrics.as_ref().and_then(take).unwrap_or(f64::NAN)),
            not_valid: result.not_valid.clone(),
            reproduce: result.reproduce.clone(),
            details: is_listed.then(|| Box::new(details())),
            coverage: result.coverage.clone().map(Box::new),
        }
    }

    /// See [`JobResult::is_thin`].
    pub fn is_thin(&self) -> bool {
        self.verdict == Verdict::Unknown && self.coverage.as_ref().is_some_and(|coverage| coverage.is_thin)
    }

    pub(super) fn into_result(self) -> JobResult {
        let Self { verdict, not_valid, directory, reproduce, wall_ms, details, coverage, .. } = self;
        let Details { metrics, not_reached } = *details.unwrap_or_default();
        let coverage = coverage.map(|coverage| *coverage);
        JobResult { verdict, not_valid, directory, reproduce, wall_ms, metrics, not_reached, coverage }
    }
}

impl TestResult for JobSummary {
    type Id = (u8, Job);

    fn id(&self) -> Self::Id {
        (self.round, self.job)
    }

    fn verdict(&self) -> Verdict {
        self.verdict
    }

    fn is_judged(&self) -> bool {
        !self.is_thin()
    }

    /// Even if one attempt's violation is known to the gate, it must still see violations from other
    /// attempts.
    fn absorb(&mut self, other: &Self) {
        for found in other.not_valid.iter().filter(|found| found.verdict == self.verdict) {
            match self.not_valid.iter_mut().find(|own| own.checker == found.checker) {
                Some(own) if own.verdict == found.verdict => {
                    own.kinds.extend(found.kinds.iter().cloned());
                    own.size = own.size.max(found.size);
                }
                Some(own) => own.clone_from(found),
                None => self.not_valid.push(found.clone()),
            }
        }
    }
}

/// The required coverage points that no run reached, by target. Targets without runs are omitted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnreachedCoveragePoints(BTreeMap<String, Vec<String>>);

impl UnreachedCoveragePoints {
    /// Collects the coverage points that no finished job reached.
    pub fn new(plan: &Plan, outcome: &CampaignOutcome) -> Self {
        let mut merged = Self::default();
        for (job, result) in &outcome.done {
            if let Some((cell, points)) = plan.cell(*job).zip(result.not_reached.as_ref()) {
                merged.add(&cell.plan.target, points);
            }
        }
        merged
    }

    /// Keeps the points that the runs of another shard have not reached either.
    pub fn merge(&mut self, other: &Self) {
        for (target, points) in &other.0 {
            self.add(target, points);
        }
    }

    fn add(&mut self, target: &str, points: &[String]) {
        let known = self.0.entry(target.to_owned()).or_insert_with(|| points.to_vec());
        known.retain(|point| points.contains(point));
    }

    /// Each point as `TARGET: POINT`.
    pub(super) fn lines(&self) -> Vec<String> {
        let of_target = |(target, points): (&String, &Vec<String>)| {
            points.iter().map(|point| format!("{target}: {point}")).collect::<Vec<_>>()
        };
        self.0.iter().flat_map(of_target).collect()
    }
}

#[cfg(test)]
mod tests {
    use ordalia_store::plan::Engine;

    use super::*;
    use crate::{CampaignStopReason, Cell, PlanRecord, Results, Summary};
    use ordalia_store::plan::TestPlan;

    #[test]
    fn two_attempts_with_different_violations_keep_both() {
        let row = |checkers: &[&str]| {
            let found = |checker: &&str| CheckerVerdict::new(checker, Verdict::Invalid, String::new());
            let failed = JobResult::failed(String::new(), None, String::new(), 1);
            let result = JobResult {
                verdict: Verdict::Invalid,
                not_valid: checkers.iter().map(found).collect(),
                ..failed
            };
            JobSummary::new(0, Job { cell: 0, seed: 0 }, &result, false)
        };
        let mut kept = row(&["known"]);
        kept.absorb(&row(&["known", "new"]));
        assert_eq!(kept.not_valid, row(&["known", "new"]).not_valid);
    }

    #[test]
    fn a_large_campaign_keeps_only_the_text_that_its_summary_quotes() {
        let tests = TestPlan {
            engine: Some(Engine::Sim),
            seeds: (0..Plan::MAX_LISTED + 1).into(),
            ..TestPlan::default()
        };
        let plan = Plan::new("large", vec![Cell::new("cell", tests)]);
        let invalid = |(seed, checker): (u64, &str)| {
            let mut found = CheckerVerdict::new(checker, Verdict::Invalid, format!("why {seed}"));
            found.kinds.insert(format!("kind {seed}"));
            let metrics = Some(Metrics { ok_per_s: seed as f64, ..Metrics::default() });
            let failed = JobResult::failed(String::new(), None, format!("again {seed}"), 1);
            (
                Job { cell: 0, seed },
                JobResult { verdict: Verdict::Invalid, not_valid: vec![found], metrics, ..failed },
            )
        };
        let outcome = CampaignOutcome {
            done: [(1, "a"), (2, "a"), (3, "b")].map(invalid).into(),
            ended: CampaignStopReason::All,
        };
        let text = serde_json::to_string(&JobSummary::all(&plan, &outcome, 0)).unwrap();
        for needless in ["why 2", "again 2", "kind 2", "details"] {
            assert!(!text.contains(needless), "{text}");
        }
        let rows = serde_json::from_str(&text).unwrap();
        let results = Results {
            rows,
            not_reached: UnreachedCoveragePoints::default(),
            ended: CampaignStopReason::All,
            gaps: Vec::new(),
        };
        let summary = Summary::from_results(&plan, &PlanRecord::new(&plan), results);
        let cell = &summary.cells[0];
        let runs = summary.runs.len();
        let findings =
            cell.findings.iter().map(|found| (found.count, &*found.first.why, &*found.first.reproduce));
        assert_eq!(Vec::from_iter(findings), [(2, "why 1", "again 1"), (1, "why 3", "again 3")]);
        assert_eq!((runs, cell.metrics["ok_per_s"].median, cell.metrics.get("p50_us")), (0, 2.0, None));
    }
}
