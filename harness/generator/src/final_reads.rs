//! Tracks whether a round of final operations successfully read every key.

use std::collections::HashMap;

use ordalia_history::verdict::only_reads;
use ordalia_history::{EventType, Value};

use crate::Op;

/// The completed operations of one round.
#[derive(Debug, Default)]
pub struct FinalReadRound {
    /// For each key, whether a read of it has succeeded. The keys of a transaction are in its value, and count as one.
    is_read: HashMap<Value, bool>,
    has_others: bool,
}

impl FinalReadRound {
    pub(crate) fn note(&mut self, op: &Op, outcome: EventType) {
        self.has_others |= !only_reads(op.f, &op.value);
        *self.is_read.entry(op.key.as_ref().unwrap_or(&op.value).clone()).or_default() |=
            outcome == EventType::Ok;
    }

    /// Returns true if the round contained reads and nothing else. Other operations, such as draining a
    /// queue, cannot be run again.
    pub fn can_be_repeated(&self) -> bool {
        !self.has_others && !self.is_read.is_empty()
    }

    /// Returns the number of keys that were never read successfully.
    pub fn unread(&self) -> usize {
        self.is_read.values().filter(|is_read| !**is_read).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_unread_until_one_of_its_reads_succeeds() {
        let op = |f, key: &str| Op { f, key: Some(key.into()), value: Value::Null };
        let mut reads = FinalReadRound::default();
        assert!(!reads.can_be_repeated());
        for (key, outcome) in
            [("a", EventType::Fail), ("a", EventType::Ok), ("a", EventType::Fail), ("b", EventType::Fail)]
        {
            reads.note(&op("read", key), outcome);
        }
        assert_eq!((reads.unread(), reads.can_be_repeated()), (1, true));
        reads.note(&op("drain", "a"), EventType::Ok);
        assert!(!reads.can_be_repeated());
    }

    #[test]
    fn transactions_can_be_repeated_if_they_only_read() {
        let txn = |verb: &str, key: u64| Op {
            f: "txn",
            key: None,
            value: Value::from(vec![vec![Value::from(verb), key.into(), Value::Null]]),
        };
        let mut reads = FinalReadRound::default();
        reads.note(&txn("r", 1), EventType::Ok);
        reads.note(&txn("r", 2), EventType::Fail);
        assert_eq!((reads.unread(), reads.can_be_repeated()), (1, true));
        reads.note(&txn("append", 1), EventType::Ok);
        assert!(!reads.can_be_repeated());
    }
}
