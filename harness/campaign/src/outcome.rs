//! The rows of a campaign, and why it ended.

use std::collections::{BTreeMap, BTreeSet};

use ordalia_history::verdict::Verdict;
use ordalia_judge::Ledger;
use serde::{Deserialize, Serialize};

use crate::{Job, Plan, Row};

/// Why a campaign ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CampaignStopReason {
    /// All requested jobs are done, or need not run because their cell has found the violation that it expects.
    All,
    /// `fail_fast` stopped the campaign, for the given reason.
    Stopped(String),
    /// The budget was spent.
    OutOfTime,
    /// The campaign was interrupted.
    Interrupted,
}

/// The results of a campaign.
#[derive(Clone, Debug, PartialEq)]
pub struct CampaignOutcome {
    /// The rows, including any from earlier processes.
    pub done: BTreeMap<Job, Row>,
    /// Why the campaign ended.
    pub ended: CampaignStopReason,
}

impl CampaignOutcome {
    /// Returns the rows, sorted by cell and seed. If the plan is too large to [list its runs](Plan::lists_runs), they keep only what
    /// the summary needs, so that a million of them are merged quickly.
    pub fn rows(&self, plan: &Plan) -> Vec<Row> {
        if plan.lists_runs() {
            return self.done.values().cloned().collect();
        }
        let mut rows = Vec::with_capacity(self.done.len());
        let mut findings = BTreeSet::new();
        let mut ledgers = BTreeMap::<usize, Ledger>::new();
        let measured_seeds = (Plan::MAX_LISTED / plan.cells.len() as u64).max(1);
        for (job, row) in &self.done {
            let cell = &plan.cells[job.cell].plan;
            let known = findings.len();
            findings.extend(row.not_valid.iter().map(|found| (job.cell, &found.checker, found.verdict)));
            // The summary quotes only the first run with a finding. Unless that is a simulated violation, another attempt at
            // the shard may replace it, and then a later run is the first.
            let may_be_quoted = match row.verdict {
                Verdict::Valid => false,
                Verdict::Unknown => true,
                Verdict::Invalid => !cell.is_simulated() || findings.len() > known,
            };
            let mut row = Row { not_reached: None, ..row.clone() };
            if !may_be_quoted {
                drop_text(&mut row);
            }
            row.metrics.take_if(|_| cell.seeds.get(measured_seeds).is_some_and(|end| job.seed >= end));
            let ledger = ledgers.entry(job.cell).or_default();
            row.coverage.take_if(|coverage| !ledger.needs(coverage));
            ledger.add(row.verdict, row.coverage.as_deref());
            rows.push(row);
        }
        rows
    }
}

fn drop_text(row: &mut Row) {
    row.reproduce = String::new();
    for found in &mut row.not_valid {
        found.why = String::new();
        found.kinds.clear();
        found.diagnosis = None;
    }
}

#[cfg(test)]
mod tests {
    use ordalia_store::metrics::Metrics;
    use ordalia_store::plan::{Engine, TestPlan};

    use super::*;
    use crate::{Cell, CheckerVerdict, PlanRecord, Summary};

    #[test]
    fn a_large_campaign_keeps_only_the_quoted_text_and_the_first_metrics() {
        let seeds = (0..Plan::MAX_LISTED + 1).into();
        let tests = TestPlan { engine: Some(Engine::Sim), seeds, ..TestPlan::default() };
        let plan = Plan::new("large", vec![Cell::new("cell", tests)]);
        let invalid = |(seed, checker): (u64, &str)| {
            let row = Row {
                cell: "cell".to_owned(),
                seed,
                verdict: Verdict::Invalid,
                not_valid: vec![CheckerVerdict::new(checker, Verdict::Invalid, format!("why {seed}"))],
                ..Row::default()
            };
            (Job::new(0, seed), row.with_metrics(Metrics { ok_per_s: seed as f64, ..Metrics::default() }))
        };
        let done = [(1, "a"), (2, "a"), (3, "b"), (Plan::MAX_LISTED, "b")].map(invalid).into();
        let outcome = CampaignOutcome { done, ended: CampaignStopReason::All };
        assert!(!serde_json::to_string(&outcome.rows(&plan)).unwrap().contains("why 2"));

        let summary = Summary::new(&plan, &PlanRecord::new(&plan), &outcome);
        let cell = &summary.cells[0];
        let findings = cell.findings.iter().map(|found| (found.count, &*found.first.why));
        assert_eq!(Vec::from_iter(findings), [(2, "why 1"), (2, "why 3")]);
        assert_eq!((cell.metrics["ok_per_s"].median, summary.runs.len()), (2.0, 0));
    }
}
