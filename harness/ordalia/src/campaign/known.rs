//! Lets campaigns look up the workloads of targets and check plans in the catalog.

use std::collections::BTreeSet;
use std::path::Path;

use ordalia_store::plan::{Engine, PlanError, TestPlan};

use crate::Catalog;
use crate::Error;
use crate::catalog::RunnableTarget;
use crate::run::{RealTest, SimTests};

/// Checks that the faults of a plan fit into the schedule of each seed. One seed stands for all if their range is open, or if each
/// samples its own faults: it then chooses among those that fit, which takes dozens of trial schedules.
fn check_schedules(catalog: &Catalog, plan: &TestPlan) -> Result<(), Error> {
    for seed in plan.seeds.iter() {
        let test = RealTest::new(catalog, &plan.with_seed(seed), Path::new("results"))?;
        if plan.seeds.open_start().is_some() || test.settings().has_sampled_kinds {
            break;
        }
    }
    Ok(())
}

impl ordalia_campaign::PlanCatalog for Catalog {
    fn defaults(&self, plan: &TestPlan) -> TestPlan {
        let Ok(entry) = self.startable_with(&plan.target, &plan.options) else { return TestPlan::default() };
        let mut defaults = entry
            .with_defaults(TestPlan { workload: Some(entry.workload().to_owned()), ..TestPlan::default() });
        if !matches!(entry, RunnableTarget::Own(_)) {
            defaults.engine = Some(defaults.engine());
        }
        defaults
    }

    fn check(&self, plan: &TestPlan) -> Result<(), PlanError> {
        let outcome = match plan.engine() {
            Engine::Sim => SimTests::new(self, plan).map(|_| ()),
            Engine::Native | Engine::Deterministic => check_schedules(self, plan),
        };
        outcome.map_err(|failure| match failure {
            Error::Usage(error) => error,
            Error::Harness(_) | Error::Calibration(_) => PlanError::together(failure.to_string()),
        })
    }

    fn unused(&self, plan: &TestPlan) -> Vec<PlanError> {
        self.unused_settings(plan, false)
    }

    fn checkers(&self, plan: &TestPlan) -> Vec<String> {
        let general = ordalia_checker::CHECKERS.into_iter().chain(ordalia_judge::JUDGEMENTS);
        let mut names: BTreeSet<String> = general.map(|(name, _)| name.to_owned()).collect();
        if let Ok(entry) = self.find_workload(plan.workload.as_deref().unwrap_or_default()) {
            let workload = entry.example();
            let of_claims = workload.claims().into_iter().flat_map(|claim| claim.checkers);
            names.extend(of_claims.chain(workload.checkers()).map(|checker| checker.name().to_owned()));
            names.extend(entry.checkers.iter().map(|checker| checker.name.to_owned()));
        }
        if let Ok(target) = self.find_target(&plan.target) {
            names.extend((target.topology.invariants)().iter().map(|invariant| invariant.name.to_owned()));
        }
        if !plan.is_simulated()
            && let Ok(test) = RealTest::new(self, plan, Path::new("results"))
        {
            names.extend(test.target().info().programs.checkers.into_keys());
        }
        names.into_iter().collect()
    }
}
