//! Reads writes and watches. `docs/reference/formats.md` describes their form with examples.
//!
//! | operation | argument | result |
//! |---|---|---|
//! | `write`, `put` | the value | its revision: a number, or `{"revision": 7}` |
//! | `delete` | | its revision |
//! | `txn` | steps: `["put", key, value]`, `["delete", key]` | the revision of all its changes |
//! | `watch`, `final-watch` | null, or any of `key`, `prefix` and `from` | a list of responses, or a log of values |
//!
//! A field that is not known is refused, because it might be a known one under another name.

use ordalia_history::{Operation, Outcome, Value};

use crate::wording::{event, show};
use crate::{Message, message};

/// Operations that change nothing that a watch reports.
const IGNORED: [&str; 5] = ["read", "get", "range", "compact", "defragment"];

/// The key of an operation without one.
static NO_KEY: Value = Value::Null;

/// A change that a client asked for, and that did not fail.
pub(super) struct Write<'a> {
    pub operation: &'a Operation,
    pub key: &'a Value,
    /// `None` for a delete.
    pub value: Option<&'a Value>,
    /// The revision that the write returned, if it was ok.
    pub revision: Option<u64>,
}

/// A change as a watch has reported it.
pub(super) struct Event<'a> {
    pub revision: u64,
    pub key: &'a Value,
    /// `None` for a delete.
    pub value: Option<&'a Value>,
    /// The value before the change, if the event has it.
    pub previous: Option<&'a Value>,
    /// Whether the key is new, if the event says so.
    pub created: Option<bool>,
}

pub(super) enum Response<'a> {
    /// Events that came together.
    Batch(Vec<Event<'a>>),
    /// An event of which it is not known with which others it came.
    Single(Event<'a>),
    /// All changes up to this revision have been reported.
    Progress(u64),
}

impl<'a> Response<'a> {
    pub fn events(&self) -> &[Event<'a>] {
        match self {
            Self::Batch(events) => events,
            Self::Single(event) => std::slice::from_ref(event),
            Self::Progress(_) => &[],
        }
    }
}

/// A watch whose events have revisions.
pub(super) struct Stream<'a> {
    pub operation: &'a Operation,
    /// The only key that is watched, if there is one.
    pub key: Option<&'a Value>,
    pub prefix: Option<&'a str>,
    /// The first revision that was asked for; `None` if the watch begins whenever it is set.
    pub from: Option<u64>,
    pub responses: Vec<Response<'a>>,
}

impl<'a> Stream<'a> {
    pub fn events(&self) -> impl Iterator<Item = &Event<'a>> {
        self.responses.iter().flat_map(Response::events)
    }

    /// The first and the last revision of which the watch must have all changes; `None` if it has reported nothing.
    pub fn covered(&self) -> Option<(u64, u64)> {
        let bounds = |response: &Response<'_>| match response {
            Response::Progress(revision) => Some((revision.saturating_add(1), *revision)),
            _ => response
                .events()
                .first()
                .map(|event| event.revision)
                .zip(response.events().iter().map(|event| event.revision).max()),
        };
        let (first, last) =
            self.responses.iter().filter_map(bounds).reduce(|range, next| (range.0, range.1.max(next.1)))?;
        Some((self.from.unwrap_or(first), last))
    }

    pub fn watches(&self, key: &Value) -> bool {
        self.key.is_none_or(|own| own == key)
            && self.prefix.is_none_or(|prefix| key.as_str().unwrap_or_default().starts_with(prefix))
    }
}

/// A watch of one key that has reported only values.
pub(super) struct Log<'a> {
    pub operation: &'a Operation,
    pub key: &'a Value,
    pub values: &'a [Value],
    /// The revision that the watch has reached. With it, the log continues the earlier ones of its process, and the first
    /// begins with the first write.
    pub revision: Option<u64>,
}

/// The operations of a history, each kind in order of invocation.
#[derive(Default)]
pub(super) struct Input<'a> {
    pub writes: Vec<Write<'a>>,
    pub streams: Vec<Stream<'a>>,
    pub logs: Vec<Log<'a>>,
}

/// What was expected, and what was found in its place.
type Mismatch<'a> = (&'static str, &'a Value);

impl<'a> Input<'a> {
    /// # Errors
    /// Fails at the first operation that has another form. The message names its event and what was expected.
    pub fn read(operations: &'a [Operation]) -> Result<Self, Message> {
        let mut input = Self::default();
        // Many tools complete a write with its own argument.
        let is_result = |operation: &Operation| {
            operation.outcome == Outcome::Ok
                && operation.output.is_u64()
                && operation.output != operation.input
        };
        let has_numbers = operations
            .iter()
            .any(|operation| ["write", "put"].contains(&operation.f.as_str()) && is_result(operation));
        for operation in operations.iter().filter(|operation| !IGNORED.contains(&operation.f.as_str())) {
            let at = operation.invoke_index;
            let f = operation.f.as_str();
            let read = match f {
                "write" | "put" | "delete" | "txn" if operation.outcome == Outcome::Fail => Ok(()),
                "write" | "put" | "delete" | "txn" => {
                    input.write(operation, has_numbers || is_result(operation))
                }
                "watch" | "final-watch" => input.watch(operation),
                _ => {
                    return Err(message!(
                        "{}: watch expected write, put, delete, txn or watch, found {f:?}",
                        event(at)
                    ));
                }
            };
            read.map_err(|(expected, found)| {
                message!("{}: watch expected {f} with {expected}, found {}", event(at), show(found))
            })?;
        }
        Ok(input)
    }

    fn write(&mut self, operation: &'a Operation, is_number_a_revision: bool) -> Result<(), Mismatch<'a>> {
        let Operation { input, output, .. } = operation;
        let revision = if operation.outcome != Outcome::Ok {
            None
        } else if output != input
            && let Some(named) = output["revision"].as_u64()
        {
            Some(named)
        } else if is_number_a_revision {
            output.as_u64()
        } else {
            None
        };
        let mut add = |key, value, revision| self.writes.push(Write { operation, key, value, revision });
        let key = operation.key.as_ref().unwrap_or(&NO_KEY);
        match operation.f.as_str() {
            "delete" => add(key, None, revision),
            "txn" => {
                for step in input.as_array().ok_or(("a list of steps", input))? {
                    match (step[0].as_str(), step.as_array().map_or(&[][..], Vec::as_slice)) {
                        (Some("put" | "write" | "w"), [_, key, value]) => add(key, Some(value), revision),
                        (Some("delete"), [_, key]) => add(key, None, revision),
                        (Some("get" | "read" | "r"), _) => {}
                        _ => return Err((r#"steps such as ["put", key, value] and ["delete", key]"#, step)),
                    }
                }
            }
            _ => add(key, Some(input), revision),
        }
        Ok(())
    }

    /// Reads a watch. One that ended with an error counts with what it had reported until then.
    fn watch(&mut self, operation: &'a Operation) -> Result<(), Mismatch<'a>> {
        let Operation { input, output, .. } = operation;
        if output.is_null() || operation.outcome != Outcome::Ok && output == input {
            return Ok(());
        }
        let request = ("null, or an object with any of key, prefix and from", input);
        let prefix = optional(&input["prefix"], Value::as_str);
        let from = optional(&input["from"], Value::as_u64);
        let is_known = input.is_null() || has_only(input, &["key", "prefix", "from"]);
        if !is_known {
            return Err(request);
        }
        let (prefix, from) = prefix.zip(from).ok_or(request)?;
        let key = present(&input["key"]).or(operation.key.as_ref());
        let is_plain = |list: &&Vec<Value>| list.first().is_some_and(|first| !first.is_object());
        if let Some(values) = output["log"].as_array().or(output.as_array().filter(is_plain)) {
            let revision = optional(&output["revision"], Value::as_u64).ok_or(("a revision", output))?;
            if prefix.is_some() || from.is_some() {
                return Err((
                    "events that have revisions, because it specifies a prefix or a start revision",
                    output,
                ));
            }
            self.logs.push(Log { operation, key: key.unwrap_or(&NO_KEY), values, revision });
            return Ok(());
        }
        let responses = output.as_array().ok_or(("a list of responses, or a log of values", output))?;
        let responses = responses.iter().map(|value| response(value, key)).collect::<Result<_, _>>()?;
        self.streams.push(Stream { operation, key, prefix, from: from.filter(|from| *from > 0), responses });
        Ok(())
    }
}

fn response<'a>(value: &'a Value, key: Option<&'a Value>) -> Result<Response<'a>, Mismatch<'a>> {
    if let Some(revision) = value["progress"].as_u64()
        && has_only(value, &["progress"])
    {
        return Ok(Response::Progress(revision));
    }
    match value["events"].as_array() {
        Some(events) if has_only(value, &["events", "revision"]) => {
            events.iter().map(|event| change(event, key)).collect::<Result<_, _>>().map(Response::Batch)
        }
        _ => change(value, key).map(Response::Single),
    }
}

/// Parses an event. An event that names no key gets `key`, the key of its watch.
fn change<'a>(value: &'a Value, key: Option<&'a Value>) -> Result<Event<'a>, Mismatch<'a>> {
    let read = || {
        let written = match optional(&value["type"], Value::as_str)? {
            None | Some("put") => Some(value.get("value")?),
            Some("delete") => None,
            Some(_) => return None,
        };
        Some(Event {
            revision: value["revision"].as_u64()?,
            key: present(&value["key"]).or(key).unwrap_or(&NO_KEY),
            value: written,
            previous: present(&value["prev"]),
            created: optional(&value["created"], Value::as_bool)?,
        })
    };
    let expected = r#"{"events": […]}, {"progress": revision}, or an event with a revision, a value or the type delete, and any of key, prev and created"#;
    if !has_only(value, &["revision", "key", "type", "value", "prev", "created"]) {
        return Err((expected, value));
    }
    read().ok_or((expected, value))
}

fn present(value: &Value) -> Option<&Value> {
    (!value.is_null()).then_some(value)
}

/// Reads a field that may be null. The outer `None` stands for a value of another type.
fn optional<'a, T>(value: &'a Value, read: fn(&'a Value) -> Option<T>) -> Option<Option<T>> {
    present(value).map_or(Some(None), |value| read(value).map(Some))
}

fn has_only(value: &Value, names: &[&str]) -> bool {
    value.as_object().is_some_and(|members| members.keys().all(|name| names.contains(&name.as_str())))
}
