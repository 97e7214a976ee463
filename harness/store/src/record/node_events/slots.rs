//! Converts node events to events of the history: assigns processes, and completes open operations.

use std::collections::BTreeMap;

use ordalia_history::{Event, EventType, Name, OpError, Process};
use ordalia_node::{NodeEvent, NodeEventKind, NodeId, Value};

/// The source of a node event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum NodeEventSource {
    /// The external service.
    ExternalService,
    /// A node.
    Node(NodeId),
}

impl NodeEventSource {
    /// Returns the value of the `node` field in this actor's events.
    pub fn name(self) -> Name {
        match self {
            NodeEventSource::ExternalService => Name::from("service"),
            NodeEventSource::Node(node) => Name::from(node.to_string()),
        }
    }
}

/// A node event as it is stored in a file.
#[derive(Clone, Debug, PartialEq)]
pub struct StoredEvent {
    /// A logical thread of the actor.
    pub slot: u16,
    /// The type of the event.
    pub kind: EventType,
    /// The name of the operation.
    pub f: Name,
    /// The key, where there are several objects.
    pub key: Option<Value>,
    /// The argument, or the result.
    pub value: Value,
    /// Why the operation failed, or why its outcome is unknown.
    pub error: Option<OpError>,
}

impl From<NodeEvent> for StoredEvent {
    fn from(event: NodeEvent) -> Self {
        Self {
            slot: event.slot,
            kind: event_type(event.kind),
            f: event.f.into(),
            key: event.key.map(|key| Value::String(key.0)),
            value: event.value,
            error: event.error.map(|(kind, text)| OpError::with_text(kind, text)),
        }
    }
}

/// The type of the event in a history.
pub(super) fn event_type(kind: NodeEventKind) -> EventType {
    match kind {
        NodeEventKind::Invoke => EventType::Invoke,
        NodeEventKind::Ok => EventType::Ok,
        NodeEventKind::Fail => EventType::Fail,
        NodeEventKind::Info => EventType::Info,
    }
}

/// The state of one slot of one actor.
#[derive(Clone, Debug)]
struct Slot {
    process: Process,
    open: Option<(Name, Option<Value>)>,
}

/// The slots of all actors of a run.
///
/// The resulting history is always well formed, whatever an actor writes: each process has at most one open operation,
/// and each completion has an invocation.
#[derive(Clone, Debug, Default)]
pub struct NodeEventConverter {
    next_service: u64,
    next_node: u64,
    slots: BTreeMap<(NodeEventSource, u16), Slot>,
}

impl NodeEventConverter {
    /// Converts a node event into history events, in order. The recorder sets their index and time.
    ///
    /// A completion without an open operation stands for an operation that took no time. An operation that is
    /// still open when another one begins on its slot is completed as `info` with the error `superseded`.
    pub fn events(&mut self, actor: NodeEventSource, stored: StoredEvent) -> Vec<Event> {
        let StoredEvent { slot, kind, f, key, value, error } = stored;
        let matches =
            |open: &(Name, Option<Value>)| kind != EventType::Invoke && *open == (f.clone(), key.clone());
        let mut events = Vec::new();
        let open = self.slots.get(&(actor, slot)).and_then(|slot| slot.open.as_ref());
        let is_open = open.is_some_and(matches);
        if !is_open {
            events.extend(self.complete_open(actor, slot, "superseded"));
            let process = self.process(actor, slot);
            let argument = if kind == EventType::Invoke { value.clone() } else { Value::Null };
            events.push(event(actor, process, EventType::Invoke, (f.clone(), key.clone()), argument));
        }
        let process = self.process(actor, slot);
        match kind {
            EventType::Invoke => self.set(actor, slot, Some((f, key))),
            EventType::Info => {
                events.push(Event { error, ..event(actor, process, kind, (f, key), value) });
                self.slots.remove(&(actor, slot));
            }
            EventType::Ok | EventType::Fail => {
                events.push(Event { error, ..event(actor, process, kind, (f, key), value) });
                self.set(actor, slot, None);
            }
        }
        events
    }

    /// Ends the actor's incarnation. Its open operations become `info`, and the next incarnation gets new
    /// processes.
    pub fn end_incarnation(&mut self, actor: NodeEventSource) -> Vec<Event> {
        let slots: Vec<u16> =
            self.slots.range((actor, 0)..=(actor, u16::MAX)).map(|((_, slot), _)| *slot).collect();
        let events = slots.iter().filter_map(|slot| self.complete_open(actor, *slot, "crashed")).collect();
        for slot in &slots {
            drop(self.slots.remove(&(actor, *slot)));
        }
        events
    }

    /// Completes the open operation of a slot as `info`.
    fn complete_open(&mut self, actor: NodeEventSource, slot: u16, why: &str) -> Option<Event> {
        let open = self.slots.get_mut(&(actor, slot))?.open.take()?;
        let Slot { process, .. } = self.slots.remove(&(actor, slot))?;
        let error = Some(OpError::new(why));
        Some(Event { error, ..event(actor, process, EventType::Info, open, Value::Null) })
    }

    /// The current process of a slot; a new one if it has none.
    fn process(&mut self, actor: NodeEventSource, slot: u16) -> Process {
        let (next, kind): (_, fn(u64) -> Process) = match actor {
            NodeEventSource::ExternalService => (&mut self.next_service, Process::Service),
            NodeEventSource::Node(_) => (&mut self.next_node, Process::Node),
        };
        let fresh = || {
            *next += 1;
            Slot { process: kind(*next - 1), open: None }
        };
        self.slots.entry((actor, slot)).or_insert_with(fresh).process
    }

    fn set(&mut self, actor: NodeEventSource, slot: u16, open: Option<(Name, Option<Value>)>) {
        if let Some(slot) = self.slots.get_mut(&(actor, slot)) {
            slot.open = open;
        }
    }
}

fn event(
    actor: NodeEventSource,
    process: Process,
    kind: EventType,
    (f, key): (Name, Option<Value>),
    value: Value,
) -> Event {
    let node = Some(actor.name());
    Event { index: 0, time: 0, process, kind, f, key, value, error: None, node, intended: None }
}

#[cfg(test)]
mod tests {
    use ordalia_history::verdict::History;

    use super::*;

    const N1: NodeEventSource = NodeEventSource::Node(NodeId::new(1));
    const N2: NodeEventSource = NodeEventSource::Node(NodeId::new(2));

    fn stored(slot: u16, kind: NodeEventKind, f: &'static str) -> StoredEvent {
        NodeEvent::new(slot, kind, f, 7).into()
    }

    fn described(events: &[Event]) -> Vec<String> {
        let line = |event: &Event| {
            let why = event.error.as_ref().map_or(String::new(), |error| format!(" {error}"));
            format!("{} {:?} {}{why}", event.process, event.kind, event.f)
        };
        events.iter().map(line).collect()
    }

    #[test]
    fn a_slot_keeps_its_process_until_an_operation_ends_as_info() {
        let mut slots = NodeEventConverter::default();
        let mut play = |kind, f| described(&slots.events(N1, stored(3, kind, f)));
        assert_eq!(play(NodeEventKind::Invoke, "wait"), ["node:0 Invoke wait"]);
        assert_eq!(play(NodeEventKind::Ok, "wait"), ["node:0 Ok wait"]);
        assert_eq!(play(NodeEventKind::Invoke, "wait"), ["node:0 Invoke wait"]);
        assert_eq!(play(NodeEventKind::Info, "wait"), ["node:0 Info wait"]);
        assert_eq!(play(NodeEventKind::Invoke, "wait"), ["node:1 Invoke wait"]);
    }

    #[test]
    fn a_completion_without_invocation_gets_one() {
        let mut slots = NodeEventConverter::default();
        let posted = described(
            &slots.events(NodeEventSource::ExternalService, stored(0, NodeEventKind::Ok, "posted")),
        );
        assert_eq!(posted, ["service:0 Invoke posted", "service:0 Ok posted"]);
        let refused = described(&slots.events(N1, stored(0, NodeEventKind::Fail, "configured")));
        assert_eq!(refused, ["node:0 Invoke configured", "node:0 Fail configured"]);
    }

    #[test]
    fn operations_that_are_open_when_a_node_crashes_become_info() {
        let mut slots = NodeEventConverter::default();
        slots.events(N1, stored(0, NodeEventKind::Invoke, "measure"));
        slots.events(N1, stored(1, NodeEventKind::Ok, "lead"));
        slots.events(N2, stored(0, NodeEventKind::Invoke, "measure"));
        assert_eq!(described(&slots.end_incarnation(N1)), ["node:0 Info measure crashed"]);
        assert_eq!(described(&slots.end_incarnation(N1)), [""; 0]);
        assert_eq!(
            described(&slots.events(N2, stored(0, NodeEventKind::Ok, "measure"))),
            ["node:2 Ok measure"]
        );
        let again = described(&slots.events(N1, stored(1, NodeEventKind::Invoke, "lead")));
        assert_eq!(again, ["node:3 Invoke lead"], "another incarnation is another process");
    }

    #[test]
    fn any_sequence_of_events_gives_a_well_formed_history() {
        let mut slots = NodeEventConverter::default();
        let kinds = [NodeEventKind::Invoke, NodeEventKind::Ok, NodeEventKind::Fail, NodeEventKind::Info];
        let mut events = Vec::new();
        for number in 0..4_000_usize {
            let f = ["measure", "wait"][(number / 5) % 2];
            let kind = kinds[(number * 7 + number / 11) % 4];
            events.extend(slots.events(N1, stored((number % 3) as u16, kind, f)));
            if number % 97 == 0 {
                events.extend(slots.end_incarnation(N1));
            }
        }
        for (index, event) in (0..).zip(&mut events) {
            event.index = index;
        }
        assert!(History::new(events).is_ok());
    }
}
