//! Packed events, paired to operations.

use std::sync::OnceLock;

use serde_json::Value;

use super::events::{EventFields, EventHeader, PackedEvents, PartialEvent};
use super::value::NULL;
use crate::name::SharedName;
use crate::operation::{OpenOperations, begin, outcome};
use crate::verdict::History;
use crate::{Event, EventPairingError, EventType, Name, Operation, Outcome, Process};

/// The completion of an operation that has none.
const NONE: u32 = u32::MAX;

/// The number of operations that are unpacked together when one of them is looked at.
const GROUP: usize = 64;

/// A compact equivalent of [`History`] that uses a twentieth of the memory.
#[derive(Debug)]
pub struct PackedHistory {
    events: PackedEvents,
    /// The positions of the invocation and the completion of each operation, in order of invocation.
    operations: Vec<[u32; 2]>,
    differences: Differences,
    /// The groups of operations that were looked at.
    unpacked: Vec<OnceLock<Vec<Operation>>>,
}

/// How the completions of operations that are ok differ from their invocations, and which invocations have a value.
#[derive(Clone, Debug)]
struct Differences {
    /// Whether a completion has a key that its invocation does not have.
    in_keys: bool,
    /// For the number of each name: whether a result may differ from its argument.
    in_values: Vec<bool>,
    /// For the number of each name: whether an argument is not null.
    with_arguments: Vec<bool>,
}

impl Differences {
    #[inline(always)]
    fn add(&mut self, invocation: PartialEvent<'_>, completion: PartialEvent<'_>) {
        let (key, value) = invocation.key_and_value();
        let (key_after, value_after) = completion.key_and_value();
        self.in_keys |= key_after.is_some() && key_after != key;
        let in_values = &mut self.in_values[completion.f];
        *in_values = *in_values || value != value_after;
    }
}

impl PackedHistory {
    /// The maximum number of events in a history.
    pub const MAX_EVENTS: usize = NONE as usize;

    /// Pairs the events like [`pair`](crate::pair). There must be at most [`Self::MAX_EVENTS`] events.
    ///
    /// # Errors
    /// Fails at the first event that is inconsistent with earlier events; see [`EventPairingError`].
    pub fn new(events: PackedEvents) -> Result<Self, EventPairingError> {
        let mut operations: Vec<[u32; 2]> = Vec::with_capacity(events.len() / 2 + 1);
        let mut open = OpenOperations::default();
        let mut previous = 0;
        let name = |f: usize| events.names()[f].clone();
        let none = vec![false; events.names().len()];
        let mut differences = Differences { in_keys: false, in_values: none.clone(), with_arguments: none };
        for at in 0..events.len() {
            let event @ PartialEvent { head: EventHeader { index, time, process, kind }, f, .. } =
                events.begin(at);
            if time < previous {
                return Err(EventPairingError::TimeBackwards { index, time, previous });
            }
            previous = time;
            if process == Process::Nemesis {
                continue;
            }
            if kind == EventType::Invoke {
                if let Some(other) = open.insert(process, operations.len()) {
                    let open = operations[other][0].into();
                    return Err(EventPairingError::AlreadyOpen { index, process, f: name(f), open });
                }
                operations.push([at as u32, NONE]);
                let has_argument = &mut differences.with_arguments[f];
                *has_argument = *has_argument || !matches!(event.key_and_value().1, [NULL]);
                continue;
            }
            let nothing_open = || EventPairingError::NothingOpen { index, process, f: name(f) };
            let [invocation, completion] = &mut operations[open.remove(process).ok_or_else(nothing_open)?];
            let invoked = events.begin(*invocation as usize);
            if invoked.f != f {
                let open = (*invocation).into();
                let expected = name(invoked.f);
                return Err(EventPairingError::OtherOperation { index, process, f: name(f), open, expected });
            }
            *completion = at as u32;
            if kind == EventType::Ok {
                differences.add(invoked, event);
            } else {
                differences.in_keys |=
                    invoked.key_and_value().0.is_none() && event.key_and_value().0.is_some();
            }
        }
        Ok(Self::from_events(events, operations, differences))
    }

    fn from_events(events: PackedEvents, operations: Vec<[u32; 2]>, differences: Differences) -> Self {
        let unpacked = operations.chunks(GROUP).map(|_| OnceLock::new()).collect();
        Self { events, operations, differences, unpacked }
    }

    /// Returns all events in chronological order, including faults.
    pub fn events(&self) -> &PackedEvents {
        &self.events
    }

    /// Unpacks the history into lists of events and operations.
    pub fn unpack(&self) -> History {
        History { events: self.events.iter().collect(), operations: self.unpack_range(0..self.len()) }
    }

    /// Returns the history with its events reordered. `order` lists each event's original index, and must
    /// keep every invocation before its completion.
    ///
    /// # Panics
    /// Panics if `order` is not a permutation of the indices.
    #[must_use]
    pub fn reordered(&self, order: &[u64]) -> Self {
        let mut new = vec![0; order.len()];
        for (now, before) in (0..).zip(order) {
            new[*before as usize] = now;
        }
        let moved = |at: u32| if at == NONE { NONE } else { new[at as usize] };
        let mut operations: Vec<_> = self.operations.iter().map(|both| both.map(moved)).collect();
        operations.sort_unstable();
        Self::from_events(
            self.events.select(&mut order.iter().copied(), &mut |_| {}),
            operations,
            self.differences.clone(),
        )
    }

    /// Returns whether any completion has a key that its invocation lacks.
    pub fn has_keys_in_completions(&self) -> bool {
        self.differences.in_keys
    }

    pub(super) fn len(&self) -> usize {
        self.operations.len()
    }

    #[inline(always)]
    fn begin(&self, at: usize) -> (PartialEvent<'_>, Option<PartialEvent<'_>>) {
        let [invocation, completion] = self.operations[at];
        let completion = (completion != NONE).then(|| self.events.begin(completion as usize));
        (self.events.begin(invocation as usize), completion)
    }

    /// The process, the name and the outcome of the operation at a position.
    #[inline]
    pub(super) fn brief(&self, at: usize) -> (Process, &Name, Outcome) {
        let [invocation, completion] = self.operations[at];
        let PartialEvent { head, f, .. } =
            self.events.begin(if completion == NONE { invocation } else { completion } as usize);
        (head.process, &self.events.names()[f], outcome(head.kind))
    }

    /// Whether it is certain that all operations of this name that are ok have their argument as their result.
    pub(super) fn echoes(&self, name: &str) -> bool {
        !self.events.names().iter().zip(&self.differences.in_values).any(|(f, differs)| *differs && f == name)
    }

    /// Whether an operation of this name has an argument that is not null.
    pub(super) fn has_arguments(&self, name: &str) -> bool {
        self.events.names().iter().zip(&self.differences.with_arguments).any(|(f, has)| *has && f == name)
    }

    /// An operation to [read](Self::read) into.
    pub(super) fn blank(f: Name) -> Operation {
        begin(Process::Nemesis, &Event::blank(f))
    }

    /// Reads the operation at a position into the place of another one, whose memory is used again.
    pub(super) fn read(&self, at: usize, into: &mut Operation) {
        let (invocation, completion) = self.begin(at);
        let names = self.events.names();
        let begin = invocation.head;
        let end = completion.map(|completion| completion.head);
        into.process = begin.process;
        into.invoke_index = begin.index;
        into.invoked_ns = begin.time;
        into.complete_index = end.map(|end| end.index);
        into.completed_ns = end.map(|end| end.time);
        into.outcome = outcome(end.unwrap_or(begin).kind);
        let Operation { f, key, input, output, error, node, intended_ns: intended, .. } = into;
        f.assign(&names[invocation.f]);
        if !invocation.has_node() {
            *node = None;
        }
        invocation
            .read_rest(names, EventFields { key: Some(key), value: input, node, intended, error: &mut None });
        match completion {
            Some(completion) => completion
                .read_rest(names, EventFields { key: None, value: output, node, intended: &mut None, error }),
            None => (*output, *error) = (Value::Null, None),
        }
    }

    pub(super) fn unpack_range(&self, positions: std::ops::Range<usize>) -> Vec<Operation> {
        let unpack = |at| {
            let mut operation = Self::blank(self.brief(at).1.clone());
            self.read(at, &mut operation);
            operation
        };
        positions.map(unpack).collect()
    }

    /// The operation at a position. It stays unpacked.
    pub(super) fn at(&self, at: usize) -> &Operation {
        let first = at - at % GROUP;
        let unpack = || self.unpack_range(first..self.len().min(first + GROUP));
        &self.unpacked[at / GROUP].get_or_init(unpack)[at - first]
    }
}
