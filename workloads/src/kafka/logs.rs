//! Selects the logs that clients use. Logs are numbered, and the window of active logs advances with the
//! operation count.

use std::collections::BTreeMap;
use std::ops::Range;

use ordalia_generator::LoadShape;

/// The usual number of logs in use.
const KEYS: u64 = 4;
/// The usual number of operations after which the oldest log is replaced.
const OPERATIONS_PER_KEY: u64 = 100;

/// The state that all threads of the load share.
pub(super) struct Logs {
    keys: u64,
    operations_per_key: u64,
    max_sends: u64,
    operations: u64,
    sends: BTreeMap<u64, u64>,
}

impl Logs {
    pub fn new(shape: &LoadShape) -> Self {
        Self {
            keys: shape.keys_or(KEYS),
            // About two in five operations are sends, so most logs are replaced shortly before they are full.
            operations_per_key: shape
                .max_writes_per_key
                .map_or(OPERATIONS_PER_KEY, |max_writes| 2 * max_writes.max(1)),
            max_sends: shape.max_writes_per_key.unwrap_or(u64::MAX),
            operations: 0,
            sends: BTreeMap::new(),
        }
    }

    /// Returns the logs that the given operation may use.
    pub fn in_use_at(&self, operation: u64) -> Range<u64> {
        let oldest = operation / self.operations_per_key;
        oldest..oldest + self.keys
    }

    /// Returns a unique operation number and the logs that the operation may use.
    pub fn next_operation(&mut self) -> (u64, Range<u64>) {
        let number = self.operations;
        self.operations += 1;
        (number, self.in_use_at(number))
    }

    /// Counts a send to a log. Returns false if the log is full.
    pub fn admit_send(&mut self, key: u64) -> bool {
        let sends = self.sends.entry(key).or_default();
        *sends += 1;
        *sends <= self.max_sends
    }
}
