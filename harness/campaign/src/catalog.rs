//! An interface that lets this crate look up targets, workloads and faults without depending on them.

use ordalia_store::plan::{PlanError, TestPlan};

/// The available targets, workloads and faults.
pub trait PlanCatalog {
    /// Returns the defaults of a plan's target with its options, including the workload and, if it cannot be simulated,
    /// the engine. All settings are unspecified if the
    /// target does not exist.
    fn defaults(&self, plan: &TestPlan) -> TestPlan;

    /// Checks that a plan's targets, workloads and faults exist and are compatible.
    ///
    /// # Errors
    /// Fails if a name is unknown or the combination is unsupported.
    fn check(&self, plan: &TestPlan) -> Result<(), PlanError>;

    /// Returns an error for each setting that would have no effect on a plan's tests.
    fn unused(&self, _plan: &TestPlan) -> Vec<PlanError> {
        Vec::new()
    }

    /// Returns the checkers that a cell with this plan may list in its expectation. The plan must have passed
    /// [`check`](Self::check).
    fn checkers(&self, plan: &TestPlan) -> Vec<String>;
}
