//! The interface to the targets, workloads and faults, on which this crate does not depend.

use ordalia_store::plan::{PlanError, TestPlan};

/// The available targets, workloads and faults.
pub trait PlanCatalog {
    /// The default workload of a target.
    fn workload_of(&self, target: &str) -> Option<String>;

    /// Checks that the targets, workloads and faults of a plan exist and are possible together.
    ///
    /// # Errors
    /// Fails if a name is unknown, or if the combination is not possible. The error says why.
    fn check(&self, plan: &TestPlan) -> Result<(), PlanError>;
}
