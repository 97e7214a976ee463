//! The sweeps that test claims.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use ordalia_checker::{Judgement, TestVerdict, Verdict};
use ordalia_node::Beyond;
use ordalia_sim::{Go, try_sweep};
use ordalia_store::plan::TestPlan;

use super::{Example, Outcome, Row, Tested};
use crate::Catalog;
use crate::Failure;
use crate::run::SimTests;

/// The length of each load.
pub(super) const TIME_LIMIT: Duration = Duration::from_secs(10);
/// Beyond its assumptions a claim must fail within this number of seeds. The search ends at the first failure. Most come
/// within ten seeds, but some need a rare order of events.
pub(super) const SEEDS_BEYOND: u64 = 5_000;

/// The verdict of each seed.
type Verdicts = BTreeMap<u64, TestVerdict>;

/// Runs the sweeps that test claims. Claims with the same settings share a sweep.
pub struct Tester<'a> {
    catalog: &'a Catalog,
    seeds: u64,
    jobs: usize,
    /// The last sweep within assumptions. Most claims of a target share it.
    last: Option<(TestPlan, Verdicts)>,
}

impl<'a> Tester<'a> {
    /// Creates a tester that runs this number of seeds within the assumptions, `jobs` of them in parallel.
    pub fn new(catalog: &'a Catalog, seeds: u64, jobs: usize) -> Self {
        Self { catalog, seeds, jobs, last: None }
    }

    /// Tests one claim.
    ///
    /// # Errors
    /// Fails if the claim names an option, a workload or a fault that does not exist.
    pub fn test(&mut self, row: &Row) -> Result<Tested, Failure> {
        let plan = TestPlan { time_limit: Some(TIME_LIMIT), ..row.plan(row.claim.options)? };
        let tests = SimTests::with_all_workloads(self.catalog, &plan)?;
        let verdicts = match self.last.take() {
            Some((last, verdicts)) if last == plan => verdicts,
            _ => self.sweep(&tests, self.seeds, |_| false)?,
        };
        let within = outcome(&tests, &verdicts, row.claim.checker);
        self.last = Some((plan, verdicts));
        let beyond = row.claim.beyond.map(|beyond| self.test_beyond(row, beyond)).transpose()?;
        Ok(Tested { target: row.name(), claim: row.claim.about.to_owned(), within, beyond })
    }

    fn test_beyond(&self, row: &Row, beyond: Beyond) -> Result<Outcome, Failure> {
        let checker = row.claim.checker;
        let is_invariant = (row.target.topology.invariants)().iter().any(|info| info.name == checker);
        let plan = TestPlan {
            time_limit: Some(TIME_LIMIT),
            faults: Some(beyond.faults.to_owned()),
            beyond_assumptions: true,
            // Another invariant would end the run too early.
            no_invariants: !is_invariant,
            invariant: is_invariant.then(|| checker.to_owned()),
            ..row.plan(beyond.options)?
        };
        let tests = SimTests::with_all_workloads(self.catalog, &plan)?;
        let fails = |verdict: &TestVerdict| violation(verdict, checker).is_some();
        let mut verdicts = self.sweep(&tests, SEEDS_BEYOND, fails)?;
        // Later seeds ran only because they began in parallel.
        let first = verdicts.iter().find(|(_, verdict)| fails(verdict)).map_or(u64::MAX, |(seed, _)| *seed);
        verdicts.retain(|seed, _| *seed <= first);
        Ok(outcome(&tests, &verdicts, checker))
    }

    fn sweep(
        &self,
        tests: &SimTests,
        seeds: u64,
        stops: impl Fn(&TestVerdict) -> bool,
    ) -> Result<Verdicts, Failure> {
        let check = |seed| -> Result<_, Failure> {
            let (mut verdict, _) = tests.test(seed).check(&tests.plan().budget())?;
            for judgement in verdict.checkers.values_mut() {
                judgement.details.clear();
            }
            Ok(verdict)
        };
        let mut verdicts = Verdicts::new();
        try_sweep(0..seeds, self.jobs, &AtomicBool::new(false), check, |seed, verdict| {
            let go = if stops(&verdict) { Go::Stop } else { Go::On };
            verdicts.insert(seed, verdict);
            go
        })?;
        Ok(verdicts)
    }
}

fn violation<'a>(verdict: &'a TestVerdict, checker: &str) -> Option<&'a Judgement> {
    verdict.checkers.get(checker).filter(|judgement| judgement.valid == Verdict::Invalid)
}

/// A seed shows that a claim holds only if its checker ran, and the whole run is valid.
fn outcome(tests: &SimTests, verdicts: &Verdicts, checker: &str) -> Outcome {
    let holds =
        |verdict: &TestVerdict| verdict.valid == Verdict::Valid && verdict.checkers.contains_key(checker);
    let unknown =
        verdicts.values().filter(|verdict| !holds(verdict) && violation(verdict, checker).is_none());
    let example = |(seed, verdict): (&u64, &TestVerdict)| {
        let reason = violation(verdict, checker)?.main_finding().map(ToString::to_string).unwrap_or_default();
        Some(Example { seed: *seed, command: tests.test(*seed).command.unwrap_or_default(), reason })
    };
    Outcome {
        seeds: verdicts.len() as u64,
        unknown: unknown.count() as u64,
        violation: verdicts.iter().find_map(example),
    }
}
