//! The settings that the shards of a comparison store.

use std::ops::Range;

use ordalia_store::plan::TestPlan;
use serde::{Deserialize, Serialize};

/// All that determines the runs of a comparison.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ComparisonSettings {
    /// The names of the sides that are available, in their order.
    pub(super) sides: Vec<String>,
    /// The settings that the sides share, without seeds.
    pub(super) plan: TestPlan,
    pub(super) seeds: Range<u64>,
    /// The command that repeats the whole comparison.
    pub(super) command: String,
}
