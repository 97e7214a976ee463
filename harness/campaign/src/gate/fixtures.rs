//! Plans, summaries and baselines for tests.

use std::collections::BTreeMap;

use ordalia_history::verdict::Verdict;
use ordalia_judge::{Coverage, CoverageEntry, Requirement, RequirementScope};

use crate::gate::baseline::{BASELINE, Baseline};
use crate::gate::issue::{CellChanges, GateIssue};
use crate::{
    CampaignOutcome, CampaignStopReason, Cell, CheckerVerdict, Finding, FirstOccurrence, Plan, PlanRecord,
    Row, Summary,
};
use ordalia_store::metrics::Metrics;
use ordalia_store::plan::{Engine, TestPlan};

pub fn cell(name: &str, engine: Engine, seeds: &[u64]) -> Cell {
    let plan = TestPlan {
        engine: Some(engine),
        target: "raft-kv".to_owned(),
        workload: Some("register".to_owned()),
        time_limit: Some(std::time::Duration::from_secs(10)),
        seeds: seeds.iter().copied().collect(),
        ..TestPlan::default()
    };
    Cell::new(name, plan)
}

pub fn plan(cells: Vec<Cell>) -> Plan {
    Plan::new("ci", cells)
}

pub fn baseline() -> Baseline {
    Baseline {
        version: BASELINE.current,
        campaign: "ci.toml".to_owned(),
        plan: "01234567".to_owned(),
        ordalia: "0.1.0".to_owned(),
        machine: "2 processors".to_owned(),
        repetitions: 3,
        cells: BTreeMap::new(),
    }
}

/// The coverage of a run that must see ten responses, and has seen so many.
pub fn coverage(observed: u64) -> Coverage {
    let responses = CoverageEntry {
        observed,
        needed: 10,
        ..CoverageEntry::new(Requirement::Responses("cas".to_owned()), RequirementScope::Run)
    };
    Coverage { is_thin: !responses.is_met(), requirements: vec![responses], ..Coverage::default() }
}

/// A run with this response rate and, if given, a checker that did not find it valid.
pub fn run(cell: &str, seed: u64, response_rate: f64, checked: Option<(&str, Verdict)>) -> Row {
    let not_valid: Vec<CheckerVerdict> = checked
        .map(|(checker, verdict)| CheckerVerdict {
            kinds: ["stale-read".to_owned()].into(),
            ..CheckerVerdict::new(checker, verdict, "key k1 is stale".to_owned())
        })
        .into_iter()
        .collect();
    Row {
        cell: cell.to_owned(),
        seed,
        coverage: Some(Box::new(coverage(10))),
        verdict: not_valid.first().map_or(Verdict::Valid, |checked| checked.verdict),
        not_valid,
        reproduce: format!("ordalia sim raft-kv --seed {seed}"),
        wall_ms: 10,
        metrics: Some(Box::new(Metrics { ok: 100, response_rate, ..Metrics::default() })),
        ..Row::default()
    }
}

/// The summary of a campaign with these cells and runs.
pub fn summary(cells: Vec<Cell>, runs: Vec<Row>) -> Summary {
    let plan = plan(cells);
    let record = PlanRecord {
        format: crate::format::PLAN.current,
        system: Default::default(),
        commit: None,
        name: "ci".to_owned(),
        checksum: "01234567".to_owned(),
        version: "0.1.0".to_owned(),
        binary: "0".to_owned(),
        started: String::new(),
        cells: plan.cells.clone(),
    };
    let job_of = plan.job_finder();
    let done = runs.into_iter().filter_map(|run| Some((job_of(&run)?, run)));
    Summary::new(&plan, &record, &CampaignOutcome { done: done.collect(), ended: CampaignStopReason::All })
}

/// A new violation with seed 7, in one of 3 runs.
pub fn new_violation(cell: &str, checker: &str, why: &str) -> GateIssue {
    let reproduce = "ordalia sim raft-kv --seed 7".to_owned();
    let first = FirstOccurrence { seed: 7, why: why.to_owned(), diagnosis: None, reproduce, directory: None };
    let checker = checker.to_owned();
    let verdict = Verdict::Invalid;
    let finding = Finding { checker, verdict, seeds: vec![7], count: 1, first };
    GateIssue::NewFinding { cell: cell.to_owned(), target: "kv".to_owned(), finding, kind: None, runs: 3 }
}

/// Cells with these names, each with nine runs and nothing to compare.
pub fn compared(names: &[&str]) -> Vec<CellChanges> {
    names.iter().map(|name| CellChanges { cell: (*name).to_owned(), runs: 9, changes: Vec::new() }).collect()
}
