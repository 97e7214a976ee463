//! Finds, with little memory, the part of a history that the rule about late writes must look at.
//!
//! The rule judges several sequences of writes, each from its last write that a read shows. One pass remembers only the last
//! write of each key, and so finds a write of each sequence that is shown, though perhaps not the last one. Usually too few
//! writes follow it to break the rule. Otherwise the rule gets all operations on the keys that were written from there on.

use std::collections::BTreeMap;

use foldhash::{HashMap, HashSet};

use super::{Access, ENOUGH_MISSED, Mode, each_access, is_read_only, judge_late_writes, shown};
use crate::evidence::keys::update;
use ordalia_history::verdict::{Judgement, OperationSource};
use ordalia_history::{Name, Operation, Outcome, Value};

/// The place of a write in a sequence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    invoke_index: u64,
    /// The number of earlier writes of the sequence that were ok. Only such writes can be missed.
    ok_before: u64,
}

/// A sequence of writes. Its tail begins with the last write that is known to be shown, or else with the first one.
#[derive(Debug, Default)]
struct Sequence {
    ok: u64,
    tail: Option<Place>,
}

impl Sequence {
    fn push(&mut self, write: &Operation) -> Place {
        let place = Place { invoke_index: write.invoke_index, ok_before: self.ok };
        self.ok += u64::from(write.outcome == Outcome::Ok);
        self.tail.get_or_insert(place);
        place
    }

    fn mark_shown(&mut self, place: Place) {
        self.tail = self.tail.max(Some(place));
    }

    fn has_long_tail(&self) -> bool {
        self.tail.is_some_and(|tail| self.ok - tail.ok_before >= ENOUGH_MISSED as u64)
    }

    fn has_begun_tail(&self, operation: &Operation) -> bool {
        self.tail.is_some_and(|tail| tail.invoke_index <= operation.invoke_index)
    }
}

/// A write that no read-only operation has shown yet, with its places.
#[derive(Debug)]
struct Unseen {
    value: Value,
    among_all: Place,
    among_overwrites: Option<Place>,
    at_node: Option<(Name, Place)>,
}

#[derive(Debug, Default)]
struct Key {
    /// The earliest completion of a write that was ok.
    first_end: Option<u64>,
    /// It is boxed, because most keys of a long run have none.
    last: Option<Box<Unseen>>,
}

/// The tails of all sequences of writes that the rule judges.
#[derive(Debug, Default)]
pub(crate) struct LateEvidence {
    keys: HashMap<Value, Key>,
    all: Sequence,
    /// All writes again, but only read-only operations can show them.
    for_read_only: Sequence,
    overwrites: Sequence,
    by_node: BTreeMap<Name, Sequence>,
}

impl LateEvidence {
    /// Adds the next operation of a client, in order of invocation.
    pub fn add(&mut self, operation: &Operation) {
        each_access(operation, |mode, access| match mode {
            Mode::Read => self.read(&access),
            Mode::Write => self.write(&access),
            Mode::Replace | Mode::Delete => {}
        });
    }

    fn write(&mut self, write: &Access<'_>) {
        let operation = write.operation;
        update(&mut self.keys, write.key, |key| {
            let first_end = write.end().min(key.first_end.unwrap_or(u64::MAX));
            self.for_read_only.push(operation);
            let at_node =
                |name: &Name| (name.clone(), self.by_node.entry(name.clone()).or_default().push(operation));
            let last = Unseen {
                value: write.value.clone(),
                among_all: self.all.push(operation),
                among_overwrites: (first_end < operation.invoke_index)
                    .then(|| self.overwrites.push(operation)),
                at_node: operation.node.as_ref().map(at_node),
            };
            *key = Key { first_end: Some(first_end), last: Some(Box::new(last)) };
        });
    }

    fn read(&mut self, read: &Access<'_>) {
        let Some(key) = self.keys.get_mut(read.key) else { return };
        let Some(last) = key.last.as_ref().filter(|last| shown(read.value).contains(&last.value)) else {
            return;
        };
        self.all.mark_shown(last.among_all);
        if let Some(place) = last.among_overwrites {
            self.overwrites.mark_shown(place);
        }
        if let Some((name, place)) = &last.at_node
            && let Some(writes) = self.by_node.get_mut(name)
        {
            writes.mark_shown(*place);
        }
        if is_read_only(read.operation) {
            self.for_read_only.mark_shown(last.among_all);
            key.last = None;
        }
    }

    /// Makes the verdict unknown if, from some time on, no read showed the writes that the cluster or one node acknowledged.
    /// `source` must have the operations that were added.
    pub fn judge(&self, source: &dyn OperationSource, judgement: &mut Judgement) {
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

    /// The keys of the writes in all tails, and some more. The rule looks at no write of another key.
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
                each_access(operation, |mode, access| {
                    if mode == Mode::Write {
                        keys.insert(access.key.clone());
                    }
                });
            }
        });
        keys
    }
}
