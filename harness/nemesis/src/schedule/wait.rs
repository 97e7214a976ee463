//! Conditions that delay the rest of a schedule.

use serde::{Deserialize, Serialize};

/// A condition that postpones a fault, and all later faults, until it is met.
///
/// A waiting fault starts a *stage*, which contains all faults up to the next one that waits. The times in a
/// schedule assume that waits are instantaneous. In a real run the whole stage is shifted, so its faults keep
/// their relative timing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum WaitCondition {
    /// All earlier faults have been healed, possibly early by a trigger: `"earlier-faults"`.
    EarlierFaults,
    /// All earlier faults have been healed, the cluster is healthy, and it has acknowledged a write since then:
    /// `{"recovery":{"limit_ms":30000}}`. On a schedule's first fault, this waits for the first acknowledged write.
    Recovery {
        /// The maximum wait in milliseconds, after which the stage starts regardless.
        limit_ms: u64,
    },
}

/// The outcome of a wait for recovery, stored as evidence in the waiting fault's first record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryWaitOutcome {
    /// The end of the wait, in nanoseconds since the start of the load.
    pub waited_until_ns: u64,
    /// False if the wait timed out.
    pub has_recovered: bool,
}
