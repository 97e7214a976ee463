//! Changes of events that the user asks for: names, keys and types of values.

use serde_json::Value;

use super::Import;
use crate::edn::Keys;
use crate::{Event, EventType, Process, Recorded};

impl Import {
    pub(super) fn adjust(&self, mut event: Event) -> Event {
        if event.process == Process::Nemesis {
            return event;
        }
        if self.fold_case && event.f.contains(|letter: char| letter.is_ascii_uppercase() || letter == ':') {
            event.f = event.f.trim_start_matches(':').to_ascii_lowercase().into();
        }
        if let Some((_, new)) = self.renames.iter().find(|(old, _)| event.f.eq_ignore_ascii_case(old)) {
            event.f = new.as_str().into();
        }
        if self.keys == Keys::Plain {
            split_key(&mut event);
        }
        if self.coerce {
            event.key.iter_mut().chain([&mut event.value]).for_each(coerce);
        }
        event
    }
}

/// Turns texts and floats that are integers into integers, at any depth.
pub fn coerce(value: &mut Value) {
    let whole = match value {
        Value::String(text) => text.parse::<i64>().ok().filter(|number| number.to_string() == *text),
        Value::Number(number) => number
            .as_f64()
            .filter(|float| float.fract() == 0.0 && float.abs() < 1e15)
            .map(|float| float as i64),
        Value::Array(items) => return items.iter_mut().for_each(coerce),
        Value::Object(members) => return members.values_mut().for_each(coerce),
        _ => None,
    };
    whole.into_iter().for_each(|whole| *value = whole.into());
}

/// Whether its value is `[key value]`, or `[key from to]` of a cas.
fn is_tuple(event: &Event) -> bool {
    event.key.is_none()
        && event
            .value
            .as_array()
            .is_some_and(|parts| parts.len() == 2 || parts.len() == 3 && event.f == "cas")
}

fn split_key(event: &mut Event) {
    if is_tuple(event)
        && let Value::Array(mut parts) = event.value.take()
    {
        event.key = Some(parts.remove(0)).filter(|key| !key.is_null());
        event.value = if parts.len() == 1 { parts.remove(0) } else { parts.into() };
    }
}

impl Recorded {
    /// Takes values for `[key value]` if all have that form and one can mean nothing else, such as a read that is invoked with
    /// a key. Returns whether it did.
    pub fn split_evident_keys(&mut self) -> bool {
        let certain = || {
            self.events.iter().filter(|event| {
                event.process.is_client() && matches!(event.kind, EventType::Invoke | EventType::Ok)
            })
        };
        let is_evident = |event: &Event| match event.f.as_str() {
            "read" | "get" => event.kind == EventType::Invoke && event.value[1].is_null(),
            "cas" | "txn" => event.value.get(2).is_some() || event.value[1].is_array(),
            _ => false,
        };
        let are_tuples =
            certain().all(|event| is_tuple(event) && !event.value[0].is_array()) && certain().any(is_evident);
        self.events.iter_mut().filter(|event| are_tuples && event.process.is_client()).for_each(split_key);
        are_tuples
    }

    /// If no client operation has an invocation, puts one before each completion. They say nothing about real time. Returns
    /// whether it did.
    pub fn invent_invocations(&mut self) -> bool {
        let mut clients = self.events.iter().filter(|event| event.process.is_client()).peekable();
        if clients.peek().is_none() || clients.any(|event| event.kind == EventType::Invoke) {
            return false;
        }
        let lines = std::mem::take(&mut self.lines);
        for event in std::mem::take(&mut self.events) {
            let line = lines.of(event.index).unwrap_or_default();
            let invocation = event.process.is_client().then(|| Event {
                kind: EventType::Invoke,
                error: None,
                ..event.clone()
            });
            invocation
                .into_iter()
                .chain([event])
                .for_each(|event| self.push(Event { index: self.events.len() as u64, ..event }, line));
        }
        true
    }
}
