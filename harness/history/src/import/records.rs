//! Makes events of records, whatever their fields are called.

use std::collections::HashMap;

use serde::Deserialize;
use serde_json::{Map, Value};

use super::fields::{Fields, kind, text};
use super::{Entry, Events, Import, Time};
use crate::name::Names;
use crate::read_error::excerpt;
use crate::{Event, EventType, OpError, ParseError, Process};

/// Named processes get numbers from here on, if others have numbers of their own.
const FIRST_NAMED: u64 = 9_000_000_000_000_000;

pub(super) struct Records<'a> {
    import: &'a Import,
    names: Names,
    /// The names of the fields in the first record.
    first: Option<Vec<String>>,
    /// Whether a record had a call and a return.
    pub has_whole_operations: bool,
    has_values: bool,
    /// The last index, and how many did not follow the one before.
    index: Option<i64>,
    odd_indices: u64,
    named: HashMap<String, u64>,
    has_numbers: bool,
    /// Operations without a process, and the line of the open one.
    unnamed: u64,
    open: Option<u64>,
    /// For whole operations: the processes that follow an `info` get a number that nobody has.
    spare: u64,
}

fn wrong(line: u64, expected: &str, found: Option<&Value>, field: &str) -> ParseError {
    let absent = || format!("no {field}; if it has another name, use --map {field}=NAME");
    ParseError::form(line, expected, found.map_or_else(absent, |found| excerpt(text(found).as_bytes())))
}

fn time_of(field: Option<Value>, line: u64) -> Result<Option<Time>, ParseError> {
    let wrong = |found: &Value| wrong(line, "a time: a number or a date", Some(found), "time");
    field.map(|time| Time::of(&time).ok_or_else(|| wrong(&time))).transpose()
}

impl<'a> Records<'a> {
    pub fn new(import: &'a Import) -> Self {
        let (names, named) = Default::default();
        Self {
            import,
            names,
            first: None,
            has_whole_operations: false,
            has_values: false,
            index: None,
            odd_indices: 0,
            named,
            has_numbers: false,
            unnamed: 0,
            open: None,
            spare: 2 * FIRST_NAMED,
        }
    }

    pub fn take(&mut self, entry: Entry, line: u64, events: Events<'_>) -> Result<(), ParseError> {
        match entry {
            Entry::Record(record) => self.record(record, line, events),
            Entry::Event(mut event) => {
                self.first.get_or_insert_default();
                self.has_values = true;
                self.note_index(event.index as i64);
                if let Process::Client(number) = event.process {
                    event.process = self.client(&number.into());
                }
                let time = Time::from(event.time);
                events(event, Some(time), line)
            }
        }
    }

    fn record(
        &mut self,
        record: Map<String, Value>,
        line: u64,
        events: Events<'_>,
    ) -> Result<(), ParseError> {
        let is_first = self.first.is_none();
        let first = self.first.get_or_insert_with(|| record.keys().cloned().collect());
        self.has_values |= record.contains_key("value");
        let fields = Fields::of(record, &self.import.fields, first);
        let is_read = fields.is(&["read", "get"]);
        let Fields { f, process, time, value, key, call, end, input, output, .. } = fields;
        if is_first && [&fields.kind, &f, &process, &call].iter().all(|field| field.is_none()) {
            let names = excerpt(first[..first.len().min(8)].join(", ").as_bytes());
            return Err(ParseError::Foreign(format!(
                "a record with the fields {names}; --map type=NAME renames a field"
            )));
        }
        let named = fields.kind.as_ref();
        let kind = named
            .and_then(kind)
            .ok_or_else(|| wrong(line, "the type invoke, ok, fail or info", named, "type"))?;
        let process = self.process(process.as_ref(), kind, line)?;
        let argument = input.or_else(|| value.clone().filter(|_| call.is_some())).filter(|_| !is_read);
        let value = if call.is_some() { output.or(value) } else { value.or(output) }
            .or_else(|| argument.clone())
            .unwrap_or_default();
        // Locks need no values, but reads do.
        self.has_values |=
            !value.is_null() || !is_read && f.as_ref().is_some_and(|f| f != "write" && f != "put");
        let f = match f {
            Some(Value::String(name)) => self.names.name(&name),
            other if process == Process::Nemesis => self.names.name(&other.unwrap_or_default().to_string()),
            Some(Value::Number(code)) if call.is_some() => self.names.name(&code.to_string()),
            None if value.is_array() => self.names.name("txn"),
            other => return Err(wrong(line, "the name of an operation, such as read", other.as_ref(), "f")),
        };
        if let Some(index) = fields.index.and_then(|index| index.as_i64()) {
            self.note_index(index);
        }
        let node = fields.node.and_then(|node| Some(self.names.name(node.as_str()?)));
        let (error, intended) =
            (fields.error.and_then(op_error), fields.intended.and_then(|time| time.as_u64()));
        let event = Event { index: 0, time: 0, process, kind, f, key, value, error, node, intended };
        match time_of(call, line)? {
            None => events(event, time_of(time, line)?, line),
            Some(call) => self.whole(event, argument, (call, time_of(end, line)?), line, events),
        }
    }

    /// Makes two events of a record with a call and a return.
    fn whole(
        &mut self,
        mut event: Event,
        argument: Option<Value>,
        (call, end): (Time, Option<Time>),
        line: u64,
        events: Events<'_>,
    ) -> Result<(), ParseError> {
        let end = end.filter(|end| event.kind != EventType::Info || *end >= call);
        if end.is_none() && event.kind == EventType::Ok || end.is_some_and(|end| end < call) {
            return Err(ParseError::form(line, "a return that is not before its call", "none"));
        }
        self.has_whole_operations = true;
        if event.kind == EventType::Info && event.process.is_client() {
            // Its process may go on while it is open.
            self.spare += 1;
            event.process = Process::Client(self.spare);
        }
        let value = argument.unwrap_or_default();
        events(Event { kind: EventType::Invoke, value, error: None, ..event.clone() }, Some(call), line)?;
        events(event, end.or(Some(call)), line)
    }

    fn note_index(&mut self, index: i64) {
        self.odd_indices +=
            u64::from(self.index.replace(index).is_some_and(|last| last.checked_add(1) != Some(index)));
    }

    fn process(&mut self, found: Option<&Value>, kind: EventType, line: u64) -> Result<Process, ParseError> {
        let is_nemesis = |name: &str| name.to_lowercase().contains("nemesis");
        let is_mixed = if found.is_some() {
            self.unnamed > 0 || self.open.is_some()
        } else {
            self.has_numbers || !self.named.is_empty()
        };
        match found {
            Some(found) if found.as_str().is_some_and(is_nemesis) => Ok(Process::Nemesis),
            Some(found) if *found == -1 && kind == EventType::Info && !self.named.contains_key("-1") => {
                Ok(Process::Nemesis)
            }
            _ if is_mixed => {
                Err(ParseError::form(line, "all operations with a process or all without", "both"))
            }
            Some(found) => Ok(found.as_str().and_then(Process::named).unwrap_or_else(|| self.client(found))),
            None if kind != EventType::Invoke => {
                (self.open, self.unnamed) = (None, self.unnamed + 1);
                Ok(Process::Client(self.unnamed - 1))
            }
            None => match self.open.replace(line) {
                Some(begun) => Err(wrong(
                    line,
                    &format!("the completion of line {begun}'s operation, or a process"),
                    None,
                    "process",
                )),
                None => Ok(Process::Client(self.unnamed)),
            },
        }
    }

    fn client(&mut self, found: &Value) -> Process {
        let number = found
            .as_u64()
            .or_else(|| found.as_str()?.parse().ok())
            .filter(|_| self.has_numbers || self.named.is_empty());
        self.has_numbers |= number.is_some();
        let next = self.named.len() as u64 + if self.has_numbers { FIRST_NAMED } else { 0 };
        Process::Client(number.unwrap_or_else(|| *self.named.entry(text(found)).or_insert(next)))
    }

    pub fn notices(&self) -> impl Iterator<Item = String> {
        let mut named = Vec::from_iter(&self.named);
        named.sort_by_key(|(_, number)| **number);
        let some: Vec<String> = named
            .iter()
            .take(8)
            .map(|(name, number)| format!("{} is {number}", excerpt(name.as_bytes())))
            .collect();
        let processes =
            (!some.is_empty()).then(|| format!("processes are numbered as they appear: {}", some.join(", ")));
        let odd = self.odd_indices;
        let indices = (odd > 0).then(|| format!("the indices are not consecutive ({odd} of them), so events may be missing; they are numbered anew from 0"));
        let values = (self.first.is_some() && !self.has_values).then(|| {
            "no operation has a value; if that field has another name, use --map value=NAME".to_owned()
        });
        processes.into_iter().chain(indices).chain(values)
    }
}

/// An error in Jepsen's format: a keyword, or a vector of a keyword and details, which may be nil.
fn op_error(mut value: Value) -> Option<OpError> {
    if let Value::Array(parts) = &mut value {
        parts.retain(|part| !part.is_null());
    }
    OpError::deserialize(value).ok()
}
