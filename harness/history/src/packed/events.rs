//! A list of events as bytes.
//!
//! An event is a byte of flags, its time, its name, its process, its key, its value, and then its node, its intended time and its
//! error. A name is its number in a table. The flags say which of the optional fields are there.

use foldhash::HashMap;
use serde_json::Value;

use super::value::{Cursor, put_number, put_text, put_value};
use crate::name::SharedName;
use crate::{Event, EventType, Name, OpError, Process};

/// The lowest two bits of the flags are the type of the event, and the next two the kind of its process.
const HAS_KEY: u8 = 1 << 4;
const HAS_NODE: u8 = 1 << 5;
const HAS_INTENDED: u8 = 1 << 6;
const HAS_ERROR: u8 = 1 << 7;

const KINDS: [EventType; 4] = [EventType::Invoke, EventType::Ok, EventType::Fail, EventType::Info];

/// The number of events in a block. One long list would be copied whenever it grows, and need twice its memory then.
const BLOCK_EVENTS: usize = 1 << 15;

/// The number of names that are compared by their address before the table is asked.
const FIRST_NAMES: usize = 12;

/// An event's index, time, process and type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EventHeader {
    /// The position of the event in its history.
    pub index: u64,
    /// The time of the event, in nanoseconds.
    pub time: u64,
    /// The client, node or nemesis that the event belongs to.
    pub process: Process,
    /// The event type: an invocation, or a completion with its outcome.
    pub kind: EventType,
}

impl From<&Event> for EventHeader {
    fn from(event: &Event) -> Self {
        Self { index: event.index, time: event.time, process: event.process, kind: event.kind }
    }
}

#[derive(Debug, Default)]
struct Block {
    /// The lower 32 bits of the place where each event begins in `bytes`.
    starts: Vec<u32>,
    /// For each multiple of 2³² bytes, the first event that begins there or later.
    wraps: Vec<usize>,
    bytes: Vec<u8>,
}

impl Block {
    /// Notes that the next event begins at this place.
    fn begin_event(&mut self, start: u64) {
        self.wraps.resize((start >> 32) as usize, self.starts.len());
        self.starts.push(start as u32);
    }

    #[inline(always)]
    fn start(&self, event: usize) -> u64 {
        (self.wraps.partition_point(|first| *first <= event) as u64) << 32 | u64::from(self.starts[event])
    }
}

/// A compact representation of a history's events. An event's index is its position.
#[derive(Debug, Default)]
pub struct PackedEvents {
    blocks: Vec<Block>,
    len: usize,
    names: Vec<Name>,
    numbers: HashMap<Name, usize>,
    /// Whether each name denotes a client operation.
    of_clients: Vec<bool>,
    of_system: u64,
    bytes: u64,
    unpacked_bytes: u64,
}

/// An event that has been decoded only up to its header and name.
#[derive(Clone, Copy)]
pub(super) struct PartialEvent<'a> {
    pub head: EventHeader,
    /// The number of the operation's name.
    pub f: usize,
    flags: u8,
    rest: Cursor<'a>,
}

/// The destinations for an event's remaining fields.
pub(super) struct EventFields<'a> {
    /// Without a place, the key is skipped.
    pub key: Option<&'a mut Option<Value>>,
    pub value: &'a mut Value,
    /// It stays as it is if the event has no node.
    pub node: &'a mut Option<Name>,
    pub intended: &'a mut Option<u64>,
    pub error: &'a mut Option<OpError>,
}

impl PackedEvents {
    /// Returns the number of events.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns whether there are no events.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Estimates the memory used by the events and a checker's tables, in bytes.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Estimates the memory that the events would use as a [`History`](crate::verdict::History), in bytes.
    pub fn unpacked_bytes(&self) -> u64 {
        self.unpacked_bytes
    }

    /// Returns the distinct names of the client operations.
    pub fn names_of_clients(&self) -> impl Iterator<Item = &str> {
        self.names.iter().zip(&self.of_clients).filter(|(_, is)| **is).map(|(name, _)| name.as_str())
    }

    /// Returns the number of node and service events.
    pub fn count_system_events(&self) -> u64 {
        self.of_system
    }

    /// Appends an event. Its index is not kept.
    pub fn push(&mut self, event: &Event) {
        let f = self.number(&event.f);
        let node = event.node.as_ref().map(|node| self.number(node));
        if self.len.is_multiple_of(BLOCK_EVENTS) {
            self.begin_block();
        }
        let Some(block) = self.blocks.last_mut() else { return };
        let start = block.bytes.len();
        block.begin_event(start as u64);
        let bytes = &mut block.bytes;
        let weight = pack(event, f, node, bytes) as u64;
        self.len += 1;
        self.of_clients[f] |= event.process.is_client();
        self.of_system += u64::from(event.process.is_of_system());
        // A model keeps a copy of a large value, but only numbers for the parts of a small one.
        self.bytes += 64 + 2 * (bytes.len() - start) as u64 + if weight > 400 { weight } else { 0 };
        // The operations have a copy of each value.
        self.unpacked_bytes += 400 + 2 * weight;
    }

    fn begin_block(&mut self) {
        // The full block gets exactly the memory that it needs, and the next one takes over the memory that has grown.
        let exact = |grown: &mut Vec<u8>| std::mem::replace(grown, grown.clone());
        let (events, mut bytes) =
            self.blocks.last_mut().map_or((0, Vec::new()), |full| (BLOCK_EVENTS, exact(&mut full.bytes)));
        bytes.clear();
        self.blocks.push(Block { starts: Vec::with_capacity(events), wraps: Vec::new(), bytes });
    }

    #[inline]
    fn number(&mut self, name: &Name) -> usize {
        let known = self.names.iter().take(FIRST_NAMES).position(|known| known.is_copy_of(name));
        known.or_else(|| self.numbers.get(name).copied()).unwrap_or_else(|| {
            self.bytes += 64 + name.len() as u64;
            self.numbers.insert(name.clone(), self.names.len());
            self.names.push(name.clone());
            self.of_clients.push(false);
            self.names.len() - 1
        })
    }

    /// The names of operations and nodes, by their numbers.
    pub(super) fn names(&self) -> &[Name] {
        &self.names
    }

    #[inline(always)]
    pub(super) fn begin(&self, at: usize) -> PartialEvent<'_> {
        let block = &self.blocks[at / BLOCK_EVENTS];
        let mut rest = Cursor(&block.bytes[block.start(at % BLOCK_EVENTS) as usize..]);
        let flags = rest.byte();
        let time = rest.word();
        let f = rest.number() as usize;
        let number = rest.number();
        let process = match flags >> 2 & 3 {
            0 => Process::Client(number),
            1 => Process::Node(number),
            2 => Process::Service(number),
            _ => Process::Nemesis,
        };
        let head = EventHeader { index: at as u64, time, process, kind: KINDS[usize::from(flags & 3)] };
        PartialEvent { head, f, flags, rest }
    }

    /// Iterates over the event headers in order. This is much faster than unpacking the events.
    pub fn heads(&self) -> impl Iterator<Item = EventHeader> {
        (0..self.len).map(|at| self.begin(at).head)
    }

    /// Iterates over all events in order, unpacking them one at a time.
    pub fn iter(&self) -> impl Iterator<Item = Event> {
        (0..self.len).map(|at| {
            let partial = self.begin(at);
            let EventHeader { index, time, process, kind } = partial.head;
            let mut event =
                Event::new(index, time, process, kind, self.names[partial.f].clone(), Value::Null);
            self.read(partial, &mut event);
            event
        })
    }

    /// Reads an event into the place of another one, whose memory is used again.
    #[inline(always)]
    fn read(&self, partial: PartialEvent<'_>, into: &mut Event) {
        let Event { index, time, process, kind, f, key, value, error, node, intended } = into;
        EventHeader { index: *index, time: *time, process: *process, kind: *kind } = partial.head;
        f.assign(&self.names[partial.f]);
        if !partial.has_node() {
            *node = None;
        }
        partial.read_rest(&self.names, EventFields { key: Some(key), value, node, intended, error });
    }

    /// Returns the events at the given positions, in that order, after applying `change` to each. `change`
    /// sees the event's original index.
    ///
    /// # Panics
    /// Panics if a position is out of bounds.
    #[must_use]
    pub fn select(
        &self,
        positions: &mut dyn Iterator<Item = u64>,
        change: &mut dyn FnMut(&mut Event),
    ) -> Self {
        let mut selected = Self::default();
        let mut event = Event::blank(Name::default());
        for at in positions {
            self.read(self.begin(at as usize), &mut event);
            change(&mut event);
            selected.push(&event);
        }
        selected
    }

    /// Applies `change` to each event.
    pub fn edit(&mut self, change: &mut dyn FnMut(&mut Event)) {
        *self = self.select(&mut (0..self.len as u64), change);
    }

    /// Returns the first event that satisfies the predicate, visiting events in order.
    pub fn find(&self, test: &mut dyn FnMut(&Event) -> bool) -> Option<Event> {
        let mut event = Event::blank(Name::default());
        let is_found = (0..self.len).any(|at| {
            self.read(self.begin(at), &mut event);
            test(&event)
        });
        is_found.then_some(event)
    }

    /// Returns the index of the first event at which the unpacked history would exceed `max_bytes`, if any.
    pub fn first_beyond(&self, max_bytes: u64) -> Option<u64> {
        if self.unpacked_bytes <= max_bytes {
            return None;
        }
        let mut sum = 0;
        let mut bytes = Vec::new();
        let beyond = self.find(&mut |event| {
            bytes.clear();
            sum += 400 + 2 * pack(event, 0, None, &mut bytes) as u64;
            sum > max_bytes
        });
        beyond.map(|event| event.index)
    }
}

/// Appends an event, with these numbers for its name and its node. Returns an estimate of the heap memory of its key and its
/// value, in bytes.
#[inline(always)]
fn pack(event: &Event, f: usize, node: Option<usize>, bytes: &mut Vec<u8>) -> usize {
    let (role, number) = match event.process {
        Process::Client(number) => (0, number),
        Process::Node(number) => (1, number),
        Process::Service(number) => (2, number),
        Process::Nemesis => (3, 0),
    };
    let flag = |has: bool, flag: u8| if has { flag } else { 0 };
    bytes.push(
        event.kind as u8
            | role << 2
            | flag(event.key.is_some(), HAS_KEY)
            | flag(node.is_some(), HAS_NODE)
            | flag(event.intended.is_some(), HAS_INTENDED)
            | flag(event.error.is_some(), HAS_ERROR),
    );
    bytes.extend_from_slice(&event.time.to_le_bytes());
    put_number(bytes, f as u64);
    put_number(bytes, number);
    let weight = event.key.as_ref().map_or(0, |key| put_value(bytes, key)) + put_value(bytes, &event.value);
    node.inspect(|node| put_number(bytes, *node as u64));
    event.intended.inspect(|intended| put_number(bytes, *intended));
    if let Some(OpError { kind, text }) = &event.error {
        put_text(bytes, kind);
        bytes.push(text.is_some().into());
        if let Some(text) = text {
            put_text(bytes, text);
        }
    }
    weight
}

impl<'a> PartialEvent<'a> {
    pub fn has_node(&self) -> bool {
        self.flags & HAS_NODE != 0
    }

    /// Returns the key bytes, if any, and the value bytes.
    #[inline(always)]
    pub fn key_and_value(mut self) -> (Option<&'a [u8]>, &'a [u8]) {
        ((self.flags & HAS_KEY != 0).then(|| self.rest.skip_value()), self.rest.skip_value())
    }

    #[inline(always)]
    pub fn read_rest(self, names: &[Name], into: EventFields<'_>) {
        let Self { flags, mut rest, .. } = self;
        let EventFields { key, value, node, intended, error } = into;
        match (key, flags & HAS_KEY != 0) {
            (Some(key), true) => rest.value(key.get_or_insert_default()),
            (Some(key), false) => *key = None,
            (None, true) => _ = rest.skip_value(),
            (None, false) => {}
        }
        rest.value(value);
        if flags & HAS_NODE != 0 {
            let name = &names[rest.number() as usize];
            node.get_or_insert_with(|| name.clone()).assign(name);
        }
        *intended = (flags & HAS_INTENDED != 0).then(|| rest.number());
        if flags & HAS_ERROR == 0 {
            *error = None;
        } else {
            let error = error.get_or_insert_with(|| OpError::new(""));
            rest.text().clone_into(&mut error.kind);
            error.text = (rest.byte() != 0).then(|| rest.text().to_owned());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_found_beyond_four_gibibytes() {
        let starts = [0, 7, 1 << 32, (1 << 32) + 5, (3 << 32) + 1];
        let mut block = Block::default();
        for start in &starts {
            block.begin_event(*start);
        }
        assert_eq!([0, 1, 2, 3, 4].map(|event| block.start(event)), starts);
    }
}
