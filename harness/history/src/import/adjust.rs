//! Changes of events that the user asks for: names, keys and types of values.

use std::cell::{Cell, RefCell};
use std::ops::BitOr;

use foldhash::HashMap;
use serde::Deserialize;
use serde_json::Value;

use super::settings::{ARGUMENT, ImportOptions, KeyEncoding, RESULT};
use super::words::text;
use crate::{Event, EventType, ImportSetting, LoadedHistory, PackedEvents, ParseError, Process};

/// Applies the settings of an import to events, and remembers which settings have changed something.
pub(super) struct Effects<'a> {
    import: &'a ImportOptions,
    /// For each rename: the type of event that its new name stands for, if it does, and whether it was applied.
    renames: Vec<(Option<EventType>, Cell<bool>)>,
    /// The operations whose argument is their key, and whether the file has one.
    keyed: Vec<(&'a str, Cell<bool>)>,
    /// The argument of each process's open operation, if it has become the key.
    open_keys: RefCell<HashMap<Process, Value>>,
    has_split: Cell<bool>,
    has_coerced: Cell<bool>,
    has_nil: Cell<bool>,
}

impl<'a> Effects<'a> {
    pub fn new(import: &'a ImportOptions) -> Self {
        let rename = |(_, new): &(String, String)| {
            (EventType::deserialize(Value::from(new.as_str())).ok(), Cell::new(false))
        };
        let renames = import.renames.iter().map(rename).collect();
        let keys = import.fields.iter().filter(|(ours, _)| ours == "key");
        let keyed = keys.filter_map(|(_, theirs)| Some((theirs.strip_suffix(ARGUMENT)?, Cell::new(false))));
        Self {
            import,
            renames,
            keyed: keyed.collect(),
            open_keys: RefCell::default(),
            has_split: Cell::new(false),
            has_coerced: Cell::new(false),
            has_nil: Cell::new(false),
        }
    }

    /// The settings that are applied.
    pub fn import(&self) -> &'a ImportOptions {
        self.import
    }

    /// The name that the user has given to an operation.
    pub fn renamed(&self, f: &Value) -> Option<&'a str> {
        if self.renames.is_empty() {
            return None;
        }
        let at = self.rename(&text(f), false)?;
        self.renames[at].1.set(true);
        Some(&self.import.renames[at].1)
    }

    /// Whether the user has said that the results of the operations with this name do not matter.
    fn ignores_result(&self, f: &str) -> bool {
        self.import.ignored.iter().any(|name| name.strip_suffix(RESULT) == Some(f))
    }

    /// Whether some rename gives a word for an outcome its meaning.
    pub fn has_outcomes(&self) -> bool {
        self.renames.iter().any(|(kind, _)| kind.is_some())
    }

    /// The position of the first rename of this word to an outcome, or to the name of an operation.
    fn rename(&self, word: &str, is_outcome: bool) -> Option<usize> {
        let mut renames = self.import.renames.iter().zip(&self.renames);
        renames
            .position(|((old, _), (kind, _))| kind.is_some() == is_outcome && old.eq_ignore_ascii_case(word))
    }

    /// Whether the user has said which outcome a word stands for.
    pub fn renames_outcome(&self, word: &Value) -> bool {
        self.has_outcomes() && self.rename(&text(word), true).is_some()
    }

    /// The outcome that the user has given to a word.
    pub fn outcome(&self, word: &Value) -> Option<EventType> {
        if !self.has_outcomes() {
            return None;
        }
        let position = self.rename(&text(word), true)?;
        let (kind, is_applied) = &self.renames[position];
        is_applied.set(true);
        *kind
    }

    #[inline]
    pub fn adjust(&self, event: &mut Event) {
        if event.process == Process::Nemesis {
            return;
        }
        if self.import.fold_case
            && event.f.bytes().any(|letter| letter.is_ascii_uppercase() || letter == b':')
        {
            event.f = event.f.trim_start_matches(':').to_ascii_lowercase().into();
        }
        if let Some(at) = self.rename(&event.f, false) {
            event.f = self.import.renames[at].1.as_str().into();
            self.renames[at].1.set(true);
        }
        if self.import.keys == KeyEncoding::Plain && is_tuple(event) {
            split_key(event);
            self.has_split.set(true);
        }
        if let Some((_, is_applied)) = self.keyed.iter().find(|(f, _)| event.f == *f) {
            self.move_argument_to_key(event);
            is_applied.set(true);
        }
        if event.kind == EventType::Ok && self.ignores_result(&event.f) {
            event.value = Value::Null;
        }
        if !self.renames.is_empty() && event.f == "txn" {
            for step in event.value.as_array_mut().into_iter().flatten() {
                self.rename_step(step);
            }
        }
        if self.import.coerce && event.key.as_mut().is_some_and(coerce) | coerce(&mut event.value) {
            self.has_coerced.set(true);
        }
        if self
            .import
            .nil
            .as_ref()
            .is_some_and(|word| super::replace_by_nil(&event.f, &mut event.value, word))
        {
            self.has_nil.set(true);
        }
    }

    /// Makes the argument of an operation its key, or the last part of its key. A result that repeats the argument is removed.
    fn move_argument_to_key(&self, event: &mut Event) {
        let mut open_keys = self.open_keys.borrow_mut();
        let argument = if event.kind == EventType::Invoke {
            open_keys.insert(event.process, event.value.clone());
            event.value.take()
        } else {
            let argument = open_keys.remove(&event.process).unwrap_or_default();
            if event.value == argument {
                event.value = Value::Null;
            }
            // A completion without a key takes its invocation's key.
            if event.key.is_none() {
                return;
            }
            argument
        };
        if !argument.is_null() {
            event.key = Some(match event.key.take() {
                Some(key) => Value::Array(vec![key, argument]),
                None => argument,
            });
        }
    }

    /// Accepts two spellings of a value if the user has said that they are the same, and otherwise returns the error.
    pub fn merge_spellings(&self, conflict: ParseError) -> Result<(), ParseError> {
        self.has_coerced.set(true);
        if self.import.coerce { Ok(()) } else { Err(conflict) }
    }

    /// Renames a step of a transaction, which is a list that begins with its name, or an object.
    fn rename_step(&self, step: &mut Value) {
        let name = match ["op", "f", "type"].into_iter().find(|field| step.get(field).is_some()) {
            Some(field) => step.get_mut(field),
            None => step.get_mut(0),
        };
        if let Some(Value::String(name)) = name
            && let Some(at) = self.rename(name.trim_start_matches(':'), false)
        {
            name.clone_from(&self.import.renames[at].1);
            self.renames[at].1.set(true);
        }
    }

    /// Whether a rename applies to the steps that [`MicroOps`](crate::MicroOps) hold without their names.
    pub fn renames_micro_ops(&self) -> bool {
        ["r", "w", "append"].into_iter().any(|name| self.rename(name, false).is_some())
    }

    /// The settings that have changed nothing.
    pub fn idle(&self) -> impl Iterator<Item = ImportSetting> {
        let mut idle = Vec::new();
        for ((old, new), (_, is_applied)) in self.import.renames.iter().zip(&self.renames) {
            if !is_applied.get() {
                idle.push(ImportSetting::Rename(old.clone(), new.clone()));
            }
        }
        for (f, _) in self.keyed.iter().filter(|(_, is_applied)| !is_applied.get()) {
            idle.push(ImportSetting::Map("key".to_owned(), format!("{f}{ARGUMENT}")));
        }
        if self.import.keys == KeyEncoding::Plain && !self.has_split.get() {
            idle.push(ImportSetting::PlainKeys);
        }
        if self.import.coerce && !self.has_coerced.get() {
            idle.push(ImportSetting::Coerce);
        }
        if !self.has_nil.get()
            && let Some(nil) = &self.import.nil
        {
            idle.push(ImportSetting::Nil(nil.clone()));
        }
        idle.into_iter()
    }
}

/// Turns texts that are numbers into numbers, and floats that are integers into integers, at any depth. Returns whether there
/// was one.
pub fn coerce(value: &mut Value) -> bool {
    let whole = |float: f64| (float.fract() == 0.0 && float.abs() < 1e15).then(|| Value::from(float as i64));
    let number = match value {
        Value::String(text) => match text.parse::<i64>() {
            Ok(number) => (number.to_string() == *text).then(|| number.into()),
            Err(_) => short_decimal(text).map(|float| whole(float).unwrap_or_else(|| float.into())),
        },
        Value::Number(number) if number.is_f64() => number.as_f64().and_then(whole),
        Value::Array(items) => return items.iter_mut().map(coerce).fold(false, BitOr::bitor),
        Value::Object(members) => return members.values_mut().map(coerce).fold(false, BitOr::bitor),
        _ => None,
    };
    number.map(|number| *value = number).is_some()
}

/// Parses a JSON number with a fraction or an exponent, if it has so few digits that no other one rounds to the same float.
fn short_decimal(text: &str) -> Option<f64> {
    if !text.starts_with(|first: char| first == '-' || first.is_ascii_digit())
        || !text.contains(['.', 'e', 'E'])
    {
        return None;
    }
    let float = text.parse::<serde_json::Number>().ok()?.as_f64()?;
    let mantissa = text.split(['e', 'E']).next()?.trim_matches(['-', '0', '.']);
    let digits = mantissa.bytes().filter(u8::is_ascii_digit).count();
    (digits == 0 || digits <= f64::DIGITS as usize && float.is_normal()).then_some(float)
}

/// Whether the value of an event is `[key value]`, or `[key from to]` of a cas.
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

impl PackedEvents {
    /// Takes values for `[key value]` if all have that form and one can mean nothing else, such as a read that is invoked with
    /// a key. Returns whether it did.
    pub fn split_evident_keys(&mut self) -> bool {
        let is_certain = |event: &Event| {
            event.process.is_client() && matches!(event.kind, EventType::Invoke | EventType::Ok)
        };
        let is_evident = |event: &Event| match event.f.as_str() {
            "read" | "get" => event.kind == EventType::Invoke && event.value[1].is_null(),
            "cas" | "txn" => event.value.get(2).is_some() || event.value[1].is_array(),
            _ => false,
        };
        let is_other = |event: &Event| !is_tuple(event) || event.value[0].is_array();
        let are_tuples = self.find(&mut |event| is_certain(event) && is_other(event)).is_none()
            && self.find(&mut |event| is_certain(event) && is_evident(event)).is_some();
        if are_tuples {
            self.edit(&mut |event| {
                if event.process.is_client() {
                    split_key(event);
                }
            });
        }
        are_tuples
    }
}

impl LoadedHistory {
    /// If no client operation has an invocation, puts one before each completion. They say nothing about real time. Returns
    /// whether it did.
    pub fn invent_invocations(&mut self) -> bool {
        let mut clients = self.events.iter().filter(|event| event.process.is_client()).peekable();
        if clients.peek().is_none() || clients.any(|event| event.kind == EventType::Invoke) {
            return false;
        }
        let doubled =
            |event: &Event| std::iter::repeat_n(event.index, 1 + usize::from(event.process.is_client()));
        self.numbering = self.numbering.reordered(self.events.iter().flat_map(doubled));
        let lines = std::mem::take(&mut self.lines);
        for event in std::mem::take(&mut self.events) {
            let line = lines.line(event.index).unwrap_or_default();
            let invocation = event.process.is_client().then(|| Event {
                kind: EventType::Invoke,
                error: None,
                ..event.clone()
            });
            for event in invocation.into_iter().chain([event]) {
                self.push(Event { index: self.events.len() as u64, ..event }, line);
            }
        }
        true
    }
}
