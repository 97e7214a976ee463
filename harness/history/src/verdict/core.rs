//! A part of a history, and how it is written as a history.

use serde_json::json;

use crate::{Event, EventType, Operation, Outcome, Process, Value};

/// The result of shrinking a failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shrunk {
    /// Operations that prove the failure of the whole history.
    pub proof: Core,
    /// A much smaller part that illustrates the failure, if the proof is long.
    pub illustration: Option<Core>,
}

impl Shrunk {
    /// The part to show to a person: the smaller one.
    pub fn shown(&self) -> &Core {
        self.illustration.as_ref().unwrap_or(&self.proof)
    }
}

/// Operations of one key that have no legal order. They are named by their position in
/// [`History::operations`](crate::verdict::History::operations).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Core {
    /// The key; `None` if the test has a single object.
    pub key: Option<Value>,
    /// The operations, in order of invocation.
    pub operations: Vec<usize>,
    /// The operations of the core whose completion is ignored.
    pub open: Vec<usize>,
    /// The last event that is used; `None`: all events are used.
    pub until: Option<u64>,
    /// Whether these operations prove the failure of the whole history. Otherwise they only illustrate it:
    /// they have no legal order, and the writers of all observed values are included.
    pub sound: bool,
}

impl Core {
    /// The part as a history that any checker can read. Indices begin at 0; times and processes are kept. The
    /// first event comes from the nemesis: it says what the history is, and lists the original index of each
    /// later event.
    pub fn events(&self, operations: &[Operation]) -> Vec<Event> {
        let kept = self.operations.iter().filter_map(|at| Some((*at, operations.get(*at)?)));
        let mut events: Vec<Event> = Vec::new();
        for (at, operation) in kept {
            events.push(invocation(operation));
            if !self.open.contains(&at) {
                events.extend(completion(operation));
            }
        }
        events.sort_by_key(|event| event.index);
        let header = self.header(&events);
        let mut events: Vec<Event> = std::iter::once(header).chain(events).collect();
        for (event, index) in events.iter_mut().zip(0..) {
            event.index = index;
        }
        events
    }

    fn header(&self, events: &[Event]) -> Event {
        let what = if self.sound {
            "a minimal failing part of the history: the operations that were left out do not matter"
        } else {
            "an illustration: these operations alone have no legal order; the writers of all observed values are included"
        };
        let indices: Vec<u64> = events.iter().map(|event| event.index).collect();
        Event::new(
            0,
            events.first().map_or(0, |event| event.time),
            Process::Nemesis,
            EventType::Info,
            "sub-history".into(),
            json!({"what": what, "proof": self.sound, "original_indices": indices}),
        )
    }
}

fn invocation(operation: &Operation) -> Event {
    Event {
        index: operation.invoke_index,
        time: operation.invoked_ns,
        process: operation.process,
        kind: EventType::Invoke,
        f: operation.f.clone(),
        key: operation.key.clone(),
        value: operation.input.clone(),
        error: None,
        node: operation.node.clone(),
        intended: operation.intended_ns,
    }
}

fn completion(operation: &Operation) -> Option<Event> {
    let kind = match operation.outcome {
        Outcome::Ok => EventType::Ok,
        Outcome::Fail => EventType::Fail,
        Outcome::Info => EventType::Info,
    };
    Some(Event {
        index: operation.complete_index?,
        time: operation.completed_ns?,
        kind,
        value: operation.output.clone(),
        error: operation.error.clone(),
        intended: None,
        ..invocation(operation)
    })
}
