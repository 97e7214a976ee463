//! The updates that the final reads of replicated data wait for.

use std::collections::BTreeSet;

use ordalia_generator::{FinalReadBacklog, Op};
use ordalia_history::{EventType, Value};

use super::final_sum::{counted, possible_sums};

/// The elements or deltas of the completed updates.
#[derive(Default)]
pub(super) struct CompletedUpdates {
    certain: Vec<i64>,
    /// The values of the updates with an unknown outcome.
    uncertain: Vec<i64>,
}

impl CompletedUpdates {
    /// Records an update that has completed with this outcome.
    pub(super) fn note(&mut self, update: &Op, outcome: EventType) {
        match outcome {
            EventType::Ok => self.certain.extend(update.value.as_i64()),
            EventType::Info => self.uncertain.extend(update.value.as_i64()),
            EventType::Invoke | EventType::Fail => {}
        }
    }

    /// Counts the acknowledged elements that a read of a set lacks.
    pub(super) fn set_backlog(&self, result: &Value) -> FinalReadBacklog {
        let shown: BTreeSet<i64> =
            result.as_array().into_iter().flatten().filter_map(Value::as_i64).collect();
        let missing = self.certain.iter().filter(|element| !shown.contains(element)).count();
        FinalReadBacklog {
            has_latest_write: self.certain.last().is_some_and(|latest| shown.contains(latest)),
            ..FinalReadBacklog::missing(missing as u64)
        }
    }

    /// Measures how far a read of a counter is from the nearest sum that the additions can give.
    pub(super) fn counter_backlog(&self, result: &Value) -> FinalReadBacklog {
        let sums = possible_sums(self.certain.iter().copied(), self.uncertain.iter().copied());
        let Some((value, sums)) = counted(result).zip(sums) else { return FinalReadBacklog::default() };
        let distance = sums.iter().map(|sum| sum.abs_diff(value)).min().unwrap_or(0);
        FinalReadBacklog { state: Some(value.into()), ..FinalReadBacklog::missing(distance) }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn updates() -> CompletedUpdates {
        CompletedUpdates { certain: vec![1, 2], uncertain: vec![10] }
    }

    #[test]
    fn a_set_lacks_only_acknowledged_elements() {
        assert_eq!([json!([2, 1]), json!([2, 10])].map(|read| updates().set_backlog(&read).missing), [0, 1]);
    }

    #[test]
    fn a_counter_may_include_an_addition_with_an_unknown_outcome() {
        assert_eq!([3, 13, 1, 12].map(|read| updates().counter_backlog(&read.into()).missing), [0, 0, 2, 1]);
    }
}
