//! The log of Jepsen's etcd test.

use std::io::BufRead;

use serde_json::Value;

use crate::edn::Parser;
use crate::import::{Draft, Entries, Entry, Field, FieldSet};
use crate::name::Names;
use crate::read_error::excerpt;
use crate::source::read_line;
use crate::{Event, EventType, OpError, ParseError, Process};

/// The first word of a log line.
const LEVELS: [&str; 6] = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"];

/// Whether a text begins like this log. In newer ones a time follows the level.
pub(crate) fn is_log(text: &[u8]) -> bool {
    let mut words = text.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty());
    begins_log_line(text) && words.nth(2) == Some(b"-")
}

fn begins_log_line(text: &[u8]) -> bool {
    let word = text.split(u8::is_ascii_whitespace).next().unwrap_or_default();
    LEVELS.iter().any(|level| level.as_bytes() == word)
}

/// Reads the log.
pub(super) fn read(mut input: impl BufRead, entries: Entries<'_>) -> Result<(), ParseError> {
    let mut draft = Draft::default();
    let mut text = Vec::new();
    let mut line = 1;
    let mut position = 0;
    draft.fields = FieldSet::REQUIRED.with(Field::Time).with(Field::Value);
    while read_line(&mut input, &mut text, line)? {
        if let Some(entry) = operation_text(&text, line)? {
            draft.event = event(entry, position, line, &mut draft.names)?;
            entries(Entry::Event(&mut draft), line)?;
            position += 1;
        }
        line += 1;
    }
    Ok(())
}

/// The operation in a line; `None` for empty lines and other loggers.
fn operation_text(text: &[u8], line: u64) -> Result<Option<&[u8]>, ParseError> {
    let text = text.trim_ascii();
    let refused = || {
        let expected = "a line such as INFO  jepsen.util - 0 :invoke :read nil";
        ParseError::form(line, expected, excerpt(text))
    };
    if text.is_empty() {
        return Ok(None);
    }
    if !begins_log_line(text) {
        return Err(refused());
    }
    let (_, rest) = split_word(text);
    let (logger, rest) = split_word(rest);
    let (dash, entry) = split_word(rest);
    match (logger, dash) {
        (b"jepsen.util", b"-") => Ok(Some(entry)),
        (b"jepsen.util", _) => Err(refused()),
        (_, b"-") => Ok(None),
        _ => Err(refused()),
    }
}

/// The first word, and the rest.
fn split_word(text: &[u8]) -> (&[u8], &[u8]) {
    let length = text.iter().position(u8::is_ascii_whitespace).unwrap_or(text.len());
    (&text[..length], text[length..].trim_ascii_start())
}

/// Parses the event of a line. Its parts are EDN.
fn event(entry: &[u8], position: u64, line: u64, names: &mut Names) -> Result<Event, ParseError> {
    let mut parser = Parser::new(entry, line);
    let mut parts = Vec::new();
    while parser.next_form()?.is_some() {
        parts.push(parser.value()?);
    }
    let refused = |expected: &str| ParseError::form(line, expected, excerpt(entry));
    let [process, kind, f, value] =
        <[Value; 4]>::try_from(parts).map_err(|_| refused("a process, a type, an operation and a value"))?;
    let process = match (process.as_u64(), process.as_str()) {
        (Some(number), _) => Process::Client(number),
        (_, Some("nemesis")) => Process::Nemesis,
        _ => return Err(refused("a process number or :nemesis")),
    };
    let kind = match kind.as_str() {
        Some("invoke") => EventType::Invoke,
        Some("ok") => EventType::Ok,
        Some("fail") => EventType::Fail,
        Some("info") => EventType::Info,
        _ => return Err(refused("the type :invoke, :ok, :fail or :info")),
    };
    let Value::String(f) = f else { return Err(refused("an operation such as :read")) };
    if process != Process::Nemesis && !matches!(f.as_str(), "read" | "write" | "cas") {
        return Err(refused("the operation :read, :write or :cas"));
    }
    let index = position;
    let time = position;
    let f = names.name(&f);
    let event = Event::new(index, time, process, kind, f, value);
    Ok(if process == Process::Nemesis { event } else { with_outcome(event) })
}

/// Adds the reason of a failure. A read that timed out counts as failed.
fn with_outcome(mut event: Event) -> Event {
    if !matches!(event.kind, EventType::Fail | EventType::Info) {
        return event;
    }
    if event.f == "read" {
        event.kind = EventType::Fail;
    }
    match event.value {
        // The value is replaced by the error.
        Value::String(reason) => {
            event.value = Value::Null;
            event.error = Some(OpError::new(reason));
        }
        _ if event.kind == EventType::Fail && event.f == "cas" => {
            event.error = Some(OpError::new("precondition-failed"));
        }
        _ => {}
    }
    event
}
