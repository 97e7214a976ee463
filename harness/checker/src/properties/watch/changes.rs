//! The changes known to have happened, because a write returned a revision or a watch reported them.

use std::collections::{BTreeMap, VecDeque};

use foldhash::{HashMap, HashSet};
use ordalia_history::{Operation, Outcome, Value};

use super::input::{Event, Input, Stream, Write};
use super::violations::{Violations, reported, what};
use crate::message;
use crate::wording::{describe, wrong};

/// A change of one key.
#[derive(Clone, Copy)]
pub(super) struct Change<'a> {
    /// `None` for a delete.
    pub value: Option<&'a Value>,
    /// The write that made the change.
    pub write: &'a Operation,
}

/// What is known about one key.
#[derive(Default)]
pub(super) struct KeyChanges<'a> {
    pub by_revision: BTreeMap<u64, Change<'a>>,
    /// The writes that may have made a change at any revision, by their value and in order of invocation.
    pub unplaced: HashMap<Option<&'a Value>, VecDeque<&'a Operation>>,
    /// The deletes that returned a revision and that no watch reported. One of a missing key changes nothing.
    deletes: BTreeMap<u64, &'a Operation>,
}

impl<'a> KeyChanges<'a> {
    /// Takes a write that can have made the change of an event.
    fn take(&mut self, event: &Event<'a>, is_in_time: impl Fn(&Operation) -> bool) -> Option<&'a Operation> {
        if event.value.is_none() && self.deletes.get(&event.revision).is_some_and(|delete| is_in_time(delete))
        {
            return self.deletes.remove(&event.revision);
        }
        let writes = self.unplaced.get_mut(&event.value)?;
        writes.pop_front_if(|write| is_in_time(write))
    }

    /// Adds the deletes that have certainly found the key. A delete with an unknown revision may have come first, but a watch that
    /// covers all revisions since the last value must have reported one of the two.
    fn add_deletes(&mut self, is_covered: impl Fn(u64, u64) -> bool) {
        let is_certain = self.unplaced.get(&None).is_none_or(VecDeque::is_empty);
        for (revision, write) in std::mem::take(&mut self.deletes) {
            let before = self.by_revision.range(..revision).next_back();
            if before.is_some_and(|(at, before)| {
                before.value.is_some() && (is_certain || is_covered(at + 1, revision))
            }) {
                self.by_revision.entry(revision).or_insert(Change { value: None, write });
            }
        }
    }
}

/// The changes of all keys.
#[derive(Default)]
pub(super) struct Changes<'a> {
    pub by_key: HashMap<&'a Value, KeyChanges<'a>>,
    /// The revision and the key of each change, in order.
    pub in_order: Vec<(u64, &'a Value)>,
}

impl<'a> Changes<'a> {
    /// Collects the changes, and reports events that no write explains.
    pub fn new(input: &Input<'a>, violations: &mut Violations) -> Self {
        let mut changes = Self::default();
        for write in &input.writes {
            changes.add_write(write, violations);
        }
        // The watch that ends first has the fewest writes to choose from.
        let mut streams: Vec<&Stream<'a>> = input.streams.iter().collect();
        streams.sort_by_key(|stream| stream.operation.complete_index);
        for stream in streams {
            for event in stream.events() {
                changes.add_event(stream, event, violations);
            }
        }
        let spans: Vec<_> =
            input.streams.iter().filter_map(|stream| Some((stream, stream.covered()?))).collect();
        let mut is_listed = HashSet::default();
        let Self { by_key, in_order } = &mut changes;
        for key in input.writes.iter().map(|write| write.key).filter(|key| is_listed.insert(*key)) {
            let known = by_key.entry(key).or_default();
            known.add_deletes(|from, to| {
                spans
                    .iter()
                    .any(|(stream, (first, last))| stream.watches(key) && *first <= from && to <= *last)
            });
            in_order.extend(known.by_revision.keys().map(|revision| (*revision, key)));
        }
        in_order.sort_by_key(|(revision, _)| *revision);
        changes.require_revisions(input, violations);
        changes
    }

    fn add_write(&mut self, write: &Write<'a>, violations: &mut Violations) {
        let Write { operation, key, value, revision } = *write;
        let known = self.by_key.entry(key).or_default();
        let Some(revision) = revision else {
            return known.unplaced.entry(value).or_default().push_back(operation);
        };
        if value.is_none() {
            known.deletes.entry(revision).or_insert(operation);
            return;
        }
        let other = known.by_revision.insert(revision, Change { value, write: operation });
        if let Some(other) = other.filter(|other| !std::ptr::eq(other.write, operation)) {
            violations.add("unique", Some(key), || {
                message!(
                    "{} returned revision {revision}, which {} had also returned",
                    wrong(operation),
                    describe(other.write)
                )
            });
        }
    }

    fn add_event(&mut self, stream: &Stream<'a>, event: &Event<'a>, violations: &mut Violations) {
        let known = self.by_key.entry(event.key).or_default();
        let is_in_time = |write: &Operation| Some(write.invoke_index) < stream.operation.complete_index;
        let why = match known.by_revision.get(&event.revision) {
            Some(change) if change.value != event.value => {
                message!("that revision belongs to {} from {}", what(change.value), describe(change.write))
            }
            Some(change) if !is_in_time(change.write) => {
                message!("{} did not begin until later", describe(change.write))
            }
            Some(_) => return,
            None => match known.take(event, is_in_time) {
                Some(write) => {
                    known.by_revision.insert(event.revision, Change { value: event.value, write });
                    return;
                }
                None => message!("no write could have made that change"),
            },
        };
        violations
            .add("unexpected", Some(event.key), || message!("{}, but {}", reported(stream, event), why));
    }

    /// A watched value that was certainly written, but at an unknown revision, may be missing from any watch.
    fn require_revisions(&self, input: &Input<'a>, violations: &mut Violations) {
        let mut counted: HashMap<(&Value, Option<&Value>), usize> = HashMap::default();
        for (key, known) in &self.by_key {
            for value in known.by_revision.values().map(|change| change.value) {
                *counted.entry((key, value)).or_default() += 1;
            }
        }
        for write in input.writes.iter().filter(|write| write.operation.outcome == Outcome::Ok) {
            let left = counted.entry((write.key, write.value)).or_default();
            if *left > 0 {
                *left -= 1;
            } else if write.revision.is_none() && input.streams.iter().any(|stream| stream.watches(write.key))
            {
                violations.0.unknown("no-revision", || {
                    let expected = r#"make the write complete with {"revision": NUMBER}"#;
                    message!(
                        "no watch reported {}, and without its revision the checker cannot tell \
                         whether a watch should have; {expected}",
                        describe(write.operation)
                    )
                });
            }
        }
    }
}
