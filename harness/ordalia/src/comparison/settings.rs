//! The settings that the shards of a comparison store.

use std::ops::Range;

use ordalia_store::plan::TestPlan;
use serde::{Deserialize, Serialize};

/// The settings that determine a comparison's runs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ComparisonSettings {
    /// The names of the sides that are available, in their order.
    pub(super) sides: Vec<String>,
    /// The settings that the sides share, without seeds.
    pub(super) plan: TestPlan,
    pub(super) seeds: Range<u64>,
    /// The command that reproduces the whole comparison.
    pub(super) command: String,
}
