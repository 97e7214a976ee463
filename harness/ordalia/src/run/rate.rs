//! The rate of a test whose plan does not give a number. A given number is always kept.

use ordalia_generator::WorkloadSettings;
use ordalia_store::plan::{Rate, TestPlan};

use crate::catalog::WorkloadEntry;

/// The usual rate of the workload, if it has one and the plan's rate is absent or `max`.
pub(super) fn limit(plan: &TestPlan, workload: &WorkloadEntry) -> Option<f64> {
    // The usual rate does not depend on the settings.
    let settings = WorkloadSettings { threads: 3, nodes: 3, ..WorkloadSettings::default() };
    let is_given = matches!(plan.rate, Some(Rate(Some(_))));
    (workload.make)(&settings).default_rate().filter(|_| !is_given)
}

/// The plan with the usual rate of the workload, unless it gives a number.
pub fn with_default_rate(plan: TestPlan, workload: &WorkloadEntry) -> TestPlan {
    TestPlan { rate: limit(&plan, workload).map(|rate| Rate(Some(rate))).or(plan.rate), ..plan }
}
