//! Makes events of records, whatever their fields are called.

use std::collections::HashMap;

use serde::Deserialize;
use serde_json::{Map, Value};

use super::{Entry, Events, Import, Time};
use crate::name::Names;
use crate::read_error::excerpt;
use crate::{Event, EventType, OpError, ParseError, Process};

/// Our fields, each with the other names that are understood. A record with a `call` is a whole operation.
pub const FIELDS: [(&str, &[&str]); 14] = [
    ("type", &["outcome", "status", "kind", "event", "phase"]),
    ("f", &["op", "operation", "function", "method", "action", "cmd"]),
    (
        "process",
        &[
            "client",
            "client_id",
            "clientid",
            "process_id",
            "proc",
            "pid",
            "thread",
            "thread_id",
            "worker",
            "session",
        ],
    ),
    ("time", &["t_ns", "time_ns", "ts_ns", "time_us", "time_ms", "timestamp", "ts", "t"]),
    ("value", &["val", "v"]),
    ("key", &["k"]),
    (
        "call",
        &[
            "start",
            "invoke",
            "call_time",
            "start_time",
            "invoke_time",
            "call_ns",
            "start_ns",
            "invoke_ns",
            "begin",
        ],
    ),
    (
        "return",
        &[
            "end",
            "complete",
            "return_time",
            "end_time",
            "complete_time",
            "return_ns",
            "end_ns",
            "complete_ns",
            "ret",
        ],
    ),
    ("input", &["arg", "args", "argument"]),
    ("output", &["result"]),
    ("index", &[]),
    ("error", &[]),
    ("node", &[]),
    ("intended", &[]),
];

const TYPES: [(EventType, &[&str]); 4] = [
    (EventType::Invoke, &["invoke", "call", "start"]),
    (EventType::Ok, &["ok", "return", "success", "true"]),
    (EventType::Fail, &["fail", "failed"]),
    // Nothing says that these had no effect.
    (EventType::Info, &["info", "unknown", "timeout", "error", "false"]),
];

/// Named processes get numbers from here on, if others have numbers of their own.
const FIRST_NAMED: u64 = 9_000_000_000_000_000;

pub(super) struct Records<'a> {
    import: &'a Import,
    names: Names,
    count: u64,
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

fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), |text| text.trim_start_matches(':').to_owned())
}

fn wrong(line: u64, expected: &str, found: Option<&Value>, field: &str) -> ParseError {
    let absent = || format!("no {field}; if it has another name, use --map {field}=NAME");
    ParseError::form(line, expected, found.map_or_else(absent, |found| excerpt(text(found).as_bytes())))
}

fn kind(found: &Value) -> Option<EventType> {
    let name = text(found).to_ascii_lowercase();
    TYPES.iter().find(|(_, names)| names.contains(&name.as_str())).map(|(kind, _)| *kind)
}

impl<'a> Records<'a> {
    pub fn new(import: &'a Import) -> Self {
        let (names, named) = Default::default();
        Self {
            import,
            names,
            count: 0,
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
        self.count += 1;
        match entry {
            Entry::Record(record) => self.record(record, line, events),
            Entry::Event(mut event) => {
                self.note_index(event.index as i64);
                if let Process::Client(number) = event.process {
                    event.process = self.client(&number.into());
                }
                let time = Time::from(event.time);
                events(event, Some(time), line)
            }
        }
    }

    /// Each field, in the order of [`FIELDS`]. Other names count only if the record is not one of Jepsen, which may have
    /// fields of any name.
    fn fields(&self, mut record: Map<String, Value>) -> [Option<Value>; FIELDS.len()] {
        if !record.contains_key("type") || record.keys().any(|name| name.starts_with(char::is_uppercase)) {
            record = record
                .into_iter()
                .map(|(name, value)| (name.trim_start_matches(':').to_lowercase(), value))
                .collect();
        }
        let is_usual = ["type", "f", "process"].iter().all(|name| record.contains_key(*name));
        let mapped = FIELDS.map(|(ours, _)| {
            let (_, theirs) = self.import.fields.iter().find(|(name, _)| name == ours)?;
            Some(record.remove(theirs).or_else(|| record.remove(&theirs.to_lowercase())))
        });
        let mut mapped = mapped.into_iter();
        FIELDS.map(|(ours, others)| {
            let others = others.iter().filter(|name| !is_usual || name.len() > 2);
            let usual = || std::iter::once(&ours).chain(others).find_map(|name| record.remove(*name));
            mapped.next().flatten().unwrap_or_else(usual).filter(|value| !value.is_null())
        })
    }

    fn record(
        &mut self,
        record: Map<String, Value>,
        line: u64,
        events: Events<'_>,
    ) -> Result<(), ParseError> {
        let first_names =
            (self.count == 1).then(|| record.keys().take(8).cloned().collect::<Vec<_>>().join(", "));
        let [
            mut r#type,
            mut f,
            process,
            time,
            value,
            key,
            call,
            end,
            input,
            output,
            index,
            error,
            node,
            intended,
        ] = self.fields(record);
        if let Some(names) =
            first_names.filter(|_| [&r#type, &f, &process, &call].iter().all(|field| field.is_none()))
        {
            return Err(ParseError::Foreign(format!(
                "a record with the fields {}; --map type=NAME renames a field",
                excerpt(names.as_bytes())
            )));
        }
        let call =
            call.filter(|_| time.is_none() && r#type.as_ref().and_then(kind) != Some(EventType::Invoke));
        if call.is_some() && f.is_none() {
            f = r#type.take_if(|name| kind(name).is_none());
        }
        let implied = call
            .as_ref()
            .map(|_| if end.is_some() && error.is_none() { EventType::Ok } else { EventType::Info });
        let kind = r#type
            .as_ref()
            .map_or(implied, kind)
            .ok_or_else(|| wrong(line, "the type invoke, ok, fail or info", r#type.as_ref(), "type"))?;
        let process = self.process(process.as_ref(), kind, line)?;
        let argument = input.or_else(|| value.clone().filter(|_| call.is_some()));
        let value = if call.is_some() { output.or(value) } else { value.or(output) }
            .or_else(|| argument.clone())
            .unwrap_or_default();
        let f = match f {
            Some(Value::String(name)) => self.names.name(&name),
            other if process == Process::Nemesis => self.names.name(&other.unwrap_or_default().to_string()),
            None if value.is_array() => self.names.name("txn"),
            other => return Err(wrong(line, "the name of an operation, such as read", other.as_ref(), "f")),
        };
        index.and_then(|index| index.as_i64()).into_iter().for_each(|index| self.note_index(index));
        let (node, intended) = (
            node.and_then(|node| Some(self.names.name(node.as_str()?))),
            intended.and_then(|time| time.as_u64()),
        );
        let mut event = Event {
            index: 0,
            time: 0,
            process,
            kind,
            f,
            key,
            value,
            error: error.and_then(op_error),
            node,
            intended,
        };
        let time_of = |time: Option<Value>| {
            time.map(|time| {
                Time::of(&time).ok_or_else(|| wrong(line, "a time: a number or a date", Some(&time), "time"))
            })
            .transpose()
        };
        let Some(call) = time_of(call)? else { return events(event, time_of(time)?, line) };
        let end = time_of(end)?.filter(|end| kind != EventType::Info || *end >= call);
        if end.is_none() && kind == EventType::Ok || end.is_some_and(|end| end < call) {
            return Err(ParseError::form(line, "a return that is not before its call", "none"));
        }
        let value = argument
            .filter(|_| !["read", "get"].contains(&event.f.to_lowercase().as_str()))
            .unwrap_or_default();
        if kind == EventType::Info && process.is_client() {
            // Its process may go on while it is open.
            self.spare += 1;
            event.process = Process::Client(self.spare);
        }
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
        processes.into_iter().chain(indices)
    }
}

/// An error in Jepsen's format: a keyword, or a vector of a keyword and details, which may be nil.
fn op_error(mut value: Value) -> Option<OpError> {
    if let Value::Array(parts) = &mut value {
        parts.retain(|part| !part.is_null());
    }
    OpError::deserialize(value).ok()
}
