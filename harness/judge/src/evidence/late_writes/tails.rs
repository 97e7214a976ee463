//! Finds the part of a history that the late-write check needs, without loading the whole history.
//!
//! The check examines several sequences of writes: all writes, overwrites, and each node's writes. In each, only the
//! *tail* matters, which starts at the last write that a read observed. This module estimates the tails in a single
//! pass that remembers just the latest write per key, so it may overestimate their length. Usually, every tail is still
//! too short to fail the check. Otherwise, the full check runs on the operations that access a key written in a tail.

use std::collections::BTreeMap;

use foldhash::{HashMap, HashSet};

use super::{
    Access, AccessKind, MIN_MISSED_WRITES, each_access, is_read_only, judge_late_writes, observed_values,
};
use crate::evidence::keys::update;
use ordalia_history::verdict::{Judgement, OperationSource};
use ordalia_history::{Name, Operation, Outcome, Value};

/// A write's position in a sequence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    invoke_index: u64,
    /// The number of earlier successful writes in the sequence. Only successful writes can be missed.
    ok_before: u64,
}

/// A sequence of writes. Its tail starts at the last write known to be observed, or at the first write if there is
/// none.
#[derive(Debug, Default)]
struct Sequence {
    ok: u64,
    tail: Option<Position>,
}

impl Sequence {
    fn push(&mut self, write: &Operation) -> Position {
        let position = Position { invoke_index: write.invoke_index, ok_before: self.ok };
        self.ok += u64::from(write.outcome == Outcome::Ok);
        self.tail.get_or_insert(position);
        position
    }

    fn mark_observed(&mut self, position: Position) {
        self.tail = self.tail.max(Some(position));
    }

    fn has_long_tail(&self) -> bool {
        self.tail.is_some_and(|tail| self.ok - tail.ok_before >= MIN_MISSED_WRITES as u64)
    }

    fn has_begun_tail(&self, operation: &Operation) -> bool {
        self.tail.is_some_and(|tail| tail.invoke_index <= operation.invoke_index)
    }
}

/// A write that no read-only operation has observed yet, and its position in each sequence.
#[derive(Debug)]
struct UnobservedWrite {
    value: Value,
    among_all: Position,
    among_overwrites: Option<Position>,
    at_node: Option<(Name, Position)>,
}

#[derive(Debug, Default)]
struct KeyState {
    /// The history index at which the first successful write completed.
    first_end: Option<u64>,
    /// The latest write, until a read-only operation observes it. Boxed, because it is `None` for most keys in a long
    /// run.
    last: Option<Box<UnobservedWrite>>,
}

/// Tracks the tail of each sequence of writes.
#[derive(Debug, Default)]
pub(crate) struct LateWriteEvidence {
    keys: HashMap<Value, KeyState>,
    all: Sequence,
    /// The same writes as `all`, but counting only observations by read-only operations.
    for_read_only: Sequence,
    overwrites: Sequence,
    by_node: BTreeMap<Name, Sequence>,
}

impl LateWriteEvidence {
    /// Adds a client operation. Operations must be added in invocation order.
    pub fn add(&mut self, operation: &Operation) {
        each_access(operation, |kind, access| match kind {
            AccessKind::Read => self.read(&access),
            AccessKind::Write => self.write(&access),
            AccessKind::Replace | AccessKind::Delete => {}
        });
    }

    fn write(&mut self, write: &Access<'_>) {
        let operation = write.operation;
        update(&mut self.keys, write.key, |key| {
            let first_end = write.end().min(key.first_end.unwrap_or(u64::MAX));
            self.for_read_only.push(operation);
            let at_node =
                |name: &Name| (name.clone(), self.by_node.entry(name.clone()).or_default().push(operation));
            let last = UnobservedWrite {
                value: write.value.clone(),
                among_all: self.all.push(operation),
                among_overwrites: (first_end < operation.invoke_index)
                    .then(|| self.overwrites.push(operation)),
                at_node: operation.node.as_ref().map(at_node),
            };
            *key = KeyState { first_end: Some(first_end), last: Some(Box::new(last)) };
        });
    }

    fn read(&mut self, read: &Access<'_>) {
        let Some(key) = self.keys.get_mut(read.key) else { return };
        let Some(last) = key.last.as_ref().filter(|last| observed_values(read.value).contains(&last.value))
        else {
            return;
        };
        self.all.mark_observed(last.among_all);
        if let Some(position) = last.among_overwrites {
            self.overwrites.mark_observed(position);
        }
        if let Some((name, position)) = &last.at_node {
            let writes = self.by_node.get_mut(name).expect("a write is added to its node's sequence");
            writes.mark_observed(*position);
        }
        if is_read_only(read.operation) {
            self.for_read_only.mark_observed(last.among_all);
            key.last = None;
        }
    }

    /// Makes the verdict unknown if, after some point, no read observed the writes acknowledged by the cluster or by
    /// one node. `source` must contain the operations that were added.
    pub fn judge(&self, source: &dyn OperationSource, judgement: &mut Judgement) {
        assert_eq!(self.all.ok, self.for_read_only.ok, "both sequences contain every write");
        if !self.cluster_sequences().into_iter().chain(self.by_node.values()).any(Sequence::has_long_tail) {
            return;
        }
        let keys = self.keys_of_tails(source);
        let mut operations = Vec::new();
        source.each_of_clients(&mut |operation| {
            let mut matters = false;
            each_access(operation, |_, access| matters |= keys.contains(access.key));
            if matters {
                operations.push(operation.clone());
            }
        });
        judge_late_writes(&operations, judgement);
    }

    fn cluster_sequences(&self) -> [&Sequence; 3] {
        [&self.all, &self.for_read_only, &self.overwrites]
    }

    /// Returns a superset of the keys written in any tail. Writes to other keys cannot affect the check.
    fn keys_of_tails(&self, source: &dyn OperationSource) -> HashSet<Value> {
        let mut keys = HashSet::default();
        source.each_of_clients(&mut |operation| {
            let at_node = operation.node.as_ref().and_then(|name| self.by_node.get(name));
            if self
                .cluster_sequences()
                .into_iter()
                .chain(at_node)
                .any(|writes| writes.has_begun_tail(operation))
            {
                each_access(operation, |kind, access| {
                    if kind == AccessKind::Write {
                        keys.insert(access.key.clone());
                    }
                });
            }
        });
        keys
    }
}
