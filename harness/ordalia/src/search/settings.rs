//! The settings that the shards of a search store.

use std::ops::Range;
use std::time::Duration;

use ordalia_store::plan::TestPlan;
use serde::{Deserialize, Serialize};

/// The settings that determine a search's tests.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SearchSettings {
    /// The settings that all tests share, with the first seed if it was given.
    pub plan: TestPlan,
    /// How long each shard searches.
    pub(super) time: Duration,
    /// The seeds that the shards divide, if the user has limited them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) seeds: Option<Range<u64>>,
}
