//! Conditions that hold a schedule back.

use serde::{Deserialize, Serialize};

/// What a fault waits for, before the time between it and the earlier faults begins to pass.
///
/// Such a fault begins a *stage*, which has all faults up to the next one that waits. The times in a schedule are those of a run in
/// which no wait takes any time. In a real run the whole stage moves, so its faults keep their distances.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Wait {
    /// All earlier faults are over: `"earlier-faults"`. That is before their time if a trigger ends them.
    EarlierFaults,
    /// All earlier faults are over, the cluster works, and it has acknowledged a write since: `{"recovery":{"limit_ms":30000}}`.
    /// So the first fault of a schedule waits for data.
    Recovery {
        /// The longest wait, in milliseconds. After it the stage begins all the same.
        limit_ms: u64,
    },
}

/// How a wait for the recovery has ended. It is the evidence in the first record of the fault that has waited.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Waited {
    /// The end of the wait, in nanoseconds since the start of the load.
    pub waited_until_ns: u64,
    /// False if the wait has reached its limit.
    pub has_recovered: bool,
}
