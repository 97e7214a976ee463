//! What is to be compared, and how.

use std::path::Path;
use std::time::Duration;

use ordalia_campaign::batch::TimeBudget;
use ordalia_store::plan::TestPlan;

use super::{SimEnvironment, VariedSetting};
use crate::Catalog;

/// The settings of a comparison, with the targets to compare.
pub struct ComparisonRequest<'a> {
    /// The catalog in which the names of targets and workloads are looked up.
    pub catalog: &'a Catalog,
    /// Targets with their options, as on the command line. The others are compared with the first.
    pub sides: &'a [String],
    /// The settings that all sides share. Each seed gives one fault schedule and one sequence of operations.
    pub plan: TestPlan,
    /// The settings to vary, at most two. Every side runs with each combination of their values.
    pub by: &'a [VariedSetting],
    /// The duration of each side's fault-free warm-up run, which is excluded from the results.
    pub warm_up: Option<Duration>,
    /// Whether the user has consented to the [hazards](crate::run::RealTest::hazards) of all real tests.
    pub allows_hazards: bool,
    /// The network and the disks of simulated runs.
    pub environment: SimEnvironment,
    /// The directory for stored runs.
    pub results: &'a Path,
    /// How many seeds run in parallel. Real runs that share a machine disturb each other's metrics.
    pub jobs: usize,
    /// When no more runs start.
    pub budget: TimeBudget,
    /// Whether to keep adding seeds until the headline metrics are conclusive or the budget is spent.
    pub is_sequential: bool,
    /// True to start over, even if an unfinished comparison could be resumed.
    pub fresh: bool,
    /// Whether the user vouches that the systems under test are the same as in the invocation that is resumed.
    pub is_unchanged: bool,
}
