//! The settings that the shards of a sweep store.

use std::ops::Range;
use std::time::Duration;

use ordalia_store::plan::TestPlan;
use serde::{Deserialize, Serialize};

/// The settings that determine a sweep's tests and result.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SweepSettings {
    /// The plan as the user gave it, without seeds.
    pub plan: TestPlan,
    /// The seeds of all shards together. The end is excluded.
    pub seeds: Range<u64>,
    /// Whether each shard stops at its first failure.
    pub fail_fast: bool,
    /// Whether each seed is run twice and the events are compared.
    pub check_determinism: bool,
    /// Whether the shards together must reach every coverage point of the nodes.
    pub requires_points: bool,
    /// The time limit for shrinking the first failing test of all shards.
    pub shrink_time: Duration,
}
