//! The rate of a test whose plan does not give a number. A given number is always kept.

use ordalia_store::plan::{Rate, TestPlan};

use crate::catalog::WorkloadDescriptor;

/// Returns the default rate of the workload, or `None` if the workload has none or the plan gives a number.
pub(super) fn limit(plan: &TestPlan, workload: &WorkloadDescriptor) -> Option<f64> {
    let is_given = matches!(plan.rate, Some(Rate(Some(_))));
    let default_rate = workload.example().default_rate();
    if is_given { None } else { default_rate }
}

/// Sets the rate of the plan to the workload's default, unless the plan gives a number.
#[cfg(feature = "real")]
pub(super) fn with_default_rate(plan: TestPlan, workload: &WorkloadDescriptor) -> TestPlan {
    match limit(&plan, workload) {
        Some(rate) => TestPlan { rate: Some(Rate(Some(rate))), ..plan },
        None => plan,
    }
}
