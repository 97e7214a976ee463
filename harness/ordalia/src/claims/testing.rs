//! Tests claims with a campaign.
//!
//! Within its assumptions, a claim has a cell that expects valid runs. Claims with the same settings share that cell. Beyond its
//! assumptions, a claim has a cell that expects a violation of its checker.

use std::ops::Range;
use std::time::Duration;

use ordalia_campaign::{Cell, CellSummary, Expectation, Plan, Summary};
use ordalia_checker::Verdict;
use ordalia_store::plan::TestPlan;

use super::{ClaimCounterexample, ClaimTestResults, Outcome, TargetClaim};
use crate::run::SimTests;
use crate::{Catalog, Error};

/// The length of each load.
pub(super) const TIME_LIMIT: Duration = Duration::from_secs(10);

/// Beyond its assumptions a claim must fail within this number of seeds. The search ends at the first failure. Most come
/// within ten seeds, but some need a rare order of events.
pub(super) const SEEDS_BEYOND: u64 = 5_000;

/// The campaign that tests these claims, with `seeds` within their assumptions.
///
/// # Errors
/// Fails if a claim names an option, a workload or a fault that does not exist, or if there are too many seeds.
pub fn campaign(catalog: &Catalog, rows: &[&TargetClaim], seeds: &Range<u64>) -> Result<Plan, Error> {
    let mut cells: Vec<Cell> = Vec::new();
    for row in rows {
        let checker = row.claim.checker.to_owned();
        let name = row.cell_within();
        if !cells.iter().any(|cell| cell.name == name) {
            let plan = TestPlan {
                time_limit: Some(TIME_LIMIT),
                seeds: seeds.clone().into(),
                ..row.plan(row.claim.options)?
            };
            cells.push(Cell::new(&name, plan));
        }
        for cell in cells.iter_mut().filter(|cell| cell.name == name) {
            cell.expect.get_or_insert_default().checkers.push(checker.clone());
        }
        if let Some(plan) = row.plan_beyond()? {
            let expectation = Expectation { checkers: vec![checker], ..Expectation::any_violation() };
            cells.push(Cell { name: row.cell_beyond(), plan, expect: Some(expectation), base_of: None });
        }
    }

    for cell in &cells {
        SimTests::with_all_workloads(catalog, &cell.plan)?;
    }
    let jobs = cells.iter().map(|cell| cell.plan.seeds.len()).fold(0, u64::saturating_add);
    if !(1..=Plan::MAX_JOBS).contains(&jobs) {
        return Err(Error::usage(format!(
            "expected claims with 1 to {} tests, found {jobs}",
            Plan::MAX_JOBS
        )));
    }
    Ok(Plan::new("claims", cells))
}

impl TargetClaim {
    fn cell_within(&self) -> String {
        format!("sim {} · {}", self.name(), self.claim.workload.unwrap_or("all workloads"))
    }

    fn cell_beyond(&self) -> String {
        format!("sim {} · beyond the assumptions · {}", self.name(), self.claim.about)
    }

    /// The tests that must break the claim. `None` if no fault is known to.
    fn plan_beyond(&self) -> Result<Option<TestPlan>, Error> {
        let Some(beyond) = self.claim.beyond else { return Ok(None) };
        let checker = self.claim.checker;
        let is_invariant = (self.target.topology.invariants)().iter().any(|info| info.name == checker);
        Ok(Some(TestPlan {
            time_limit: Some(TIME_LIMIT),
            seeds: (0..SEEDS_BEYOND).into(),
            faults: Some(beyond.faults.to_owned()),
            beyond_assumptions: true,
            // Another invariant would end the run too early.
            no_invariants: !is_invariant,
            invariant: is_invariant.then(|| checker.to_owned()),
            ..self.plan(beyond.options)?
        }))
    }

    /// Extracts this claim's results from a [`campaign`] summary, if the campaign tested it.
    pub fn add_results(&mut self, summary: &Summary) {
        let find = |name: String| summary.cells.iter().find(|cell| cell.cell.name == name);
        let Some(within) = find(self.cell_within()) else { return };
        self.tested = Some(ClaimTestResults {
            target: self.name(),
            claim: self.claim.about.to_owned(),
            within: outcome(within, self.claim.checker),
            beyond: find(self.cell_beyond()).map(|cell| outcome(cell, self.claim.checker)),
        });
    }
}

/// What a cell has shown about the claim of a checker. A seed shows that the claim holds only if the whole run is valid.
fn outcome(cell: &CellSummary, checker: &str) -> Outcome {
    let finding = cell
        .findings
        .iter()
        .find(|finding| finding.checker == checker && finding.verdict == Verdict::Invalid);
    let violation = finding.map(|finding| ClaimCounterexample {
        seed: finding.first.seed,
        command: finding.first.reproduce.clone(),
        reason: finding.first.why.clone(),
    });
    // After the violation that a cell expects, later seeds ran only because they began in parallel.
    if let Some(detection) = &cell.detection
        && cell.cell.expected_violation().is_some()
    {
        return Outcome { seeds: detection.runs, unknown: 0, violation };
    }
    let violated = finding.map_or(0, |finding| finding.count);
    // Thin runs count as evidence if their cell has met its requirements.
    let covered = if cell.coverage.unmet.is_empty() { cell.valid + cell.coverage.thin } else { 0 };
    Outcome { seeds: cell.runs(), unknown: cell.runs().saturating_sub(covered + violated), violation }
}
