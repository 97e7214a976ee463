//! The typed parts of a [`Message`]. Each function gives the words for something, and records it as a fact of the finding.

use std::collections::HashMap;

use crate::verdict::finding::bounded;
use crate::verdict::{Facts, Message, Part, message};
use crate::{Operation, Value};

/// The most items of a list that are shown.
const SHOWN: usize = 10;

fn with_facts(part: Part, add: impl FnOnce(&mut Facts)) -> Message {
    let mut message = Message::new(part);
    add(&mut message.facts);
    message
}

/// A value: `nil`, or JSON, cut if it is long.
pub fn show(value: &Value) -> Message {
    Message::new(Part::Value(bounded(value)))
}

/// A value that was observed and is wrong.
pub fn found(value: &Value) -> Message {
    with_facts(Part::Value(bounded(value)), |facts| facts.found.push(bounded(value)))
}

/// A value that would have been right.
pub fn expected(value: &Value) -> Message {
    with_facts(Part::Value(bounded(value)), |facts| facts.expected.push(bounded(value)))
}

/// A list, shortened: `1, 2 and 7 more`.
pub fn listed<T: Into<Message>>(items: impl IntoIterator<Item = T>) -> Message {
    let mut items = items.into_iter();
    let mut list = Message::default();
    for (at, item) in items.by_ref().take(SHOWN).enumerate() {
        list.push(if at == 0 { "" } else { ", " });
        list.push(item);
    }
    match items.count() {
        0 => list,
        more => message!("{} and {more} more", list),
    }
}

/// A list of values, shortened.
pub fn values<'a>(values: impl IntoIterator<Item = &'a Value>) -> Message {
    listed(values.into_iter().map(show))
}

/// Cites an operation by its position in the history, with a leading space: ` (events 340–345)`.
pub fn events(operation: &Operation) -> Message {
    let part = Part::Events { invoke: operation.invoke_index, complete: operation.complete_index };
    with_facts(part, |facts| facts.add_operation(operation))
}

/// Cites an operation by who performed it: `process 2`, or in a run `client 2 at n1`.
pub fn actor(operation: &Operation) -> Message {
    let part = Part::Actor {
        process: operation.process,
        node: operation.node.as_deref().map(str::to_owned),
        name: None,
    };
    with_facts(part, |facts| facts.add_operation(operation))
}

/// Cites an operation: `read by process 2 (events 340–345)`, or in a run `read by client 2 at n1`.
pub fn describe(operation: &Operation) -> Message {
    message!("{} by {}{}", &operation.f, actor(operation), events(operation))
}

/// Cites the operation whose result is wrong, in the words of [`describe`].
pub fn wrong(operation: &Operation) -> Message {
    let mut message = describe(operation);
    message.facts.wrong = Some(operation.invoke_index);
    message
}

/// An event by its index in the history: `event 7`.
pub fn event(index: u64) -> Message {
    Message::new(Part::Event(index))
}

/// When something happened, by the index of an event and with a leading space: ` (event 7)`.
pub fn at_event(index: u64) -> Message {
    Message::new(Part::AtEvent(index))
}

/// The start of a sentence about a key: `key k7: `, or nothing in a test of a single object.
pub fn key_prefix(key: Option<&Value>) -> Message {
    let part = |key| with_facts(Part::Key(bounded(key)), |facts| facts.key = Some(bounded(key)));
    key.map(part).unwrap_or_default()
}

/// A node that the finding is about, by its name.
pub fn node(name: &str) -> Message {
    with_facts(Part::Node(name.to_owned()), |facts| facts.add_node(name))
}

/// A time within the interval of the finding, given in nanoseconds since the start of the load: `1.900 s`.
pub fn at(ns: u64) -> Message {
    with_facts(Part::Time(ns), |facts| facts.add_time(ns))
}

/// A duration, given in nanoseconds: `12.3 ms`.
pub fn span(ns: u64) -> Message {
    Message::new(Part::Duration(ns))
}

/// The operations on one key, in order of invocation.
pub struct OfKey<'a> {
    /// The key; `None` if the test has a single object.
    pub key: Option<&'a Value>,
    /// The operations on the key.
    pub operations: Vec<&'a Operation>,
}

/// The operations of clients by key. Keys are in the order of their first operations.
pub fn by_key(operations: &[Operation]) -> Vec<OfKey<'_>> {
    let mut at_key: HashMap<Option<&Value>, usize> = HashMap::new();
    let mut keys: Vec<OfKey<'_>> = Vec::new();
    for operation in operations.iter().filter(|operation| operation.is_client()) {
        let key = operation.key.as_ref();
        let at = *at_key.entry(key).or_insert(keys.len());
        if at == keys.len() {
            keys.push(OfKey { key, operations: Vec::new() });
        }
        keys[at].operations.push(operation);
    }
    keys
}
