//! JSON objects in any layout: one in each line, over several lines, or in an array.

use std::io::Read;

use memchr::memchr_iter;
use serde_json::{Map, Value};

use super::json::Reader;
use super::line;
use crate::ParseError;
use crate::import::{Draft, Entries, Entry, Field, FieldSet, Spellings};
use crate::read_error::excerpt;
use crate::source::too_long;
use crate::window::Window;

/// The members under which one object may have the whole history.
const WRAPPERS: [&str; 4] = ["history", "events", "operations", "ops"];

/// Passes on the objects of a text, and returns whether its last line is torn. With a draft, objects with Jepsen's names take a
/// faster way.
pub(crate) fn read(
    input: impl Read,
    spellings: &mut Spellings,
    draft: Option<Draft>,
    entries: Entries<'_>,
) -> Result<bool, ParseError> {
    let mut objects =
        Objects { spellings, draft, items: Vec::new(), line: 1, is_in_array: false, has_objects: false };
    let mut window = Window::new(input);
    loop {
        let length = objects.read_whole(window.text(), entries)?;
        window.advance(length);
        if window.is_too_long() {
            return Err(too_long(objects.line, "a closed object"));
        }
        if !window.grow()? {
            return objects.end(window.text());
        }
    }
}

struct Objects<'a> {
    spellings: &'a mut Spellings,
    draft: Option<Draft>,
    /// The memory for [`Reader::items`].
    items: Vec<Value>,
    line: u64,
    is_in_array: bool,
    has_objects: bool,
}

impl Objects<'_> {
    /// Reads up to the end of a text, or up to an object that does not end in it. Returns the number of bytes that were read.
    fn read_whole(&mut self, text: &[u8], entries: Entries<'_>) -> Result<usize, ParseError> {
        let mut at = 0;
        while let Some(byte) = text.get(at) {
            match byte {
                b'{' => {
                    let Some(length) = self.object(&text[at..], entries)? else { break };
                    at += length;
                    self.has_objects = true;
                    continue;
                }
                b'\n' => self.line += 1,
                b'[' | b']' if self.is_in_array == (*byte == b']') => self.is_in_array = !self.is_in_array,
                _ if *byte == b',' || byte.is_ascii_whitespace() => {}
                _ => {
                    return Err(ParseError::form(
                        self.line,
                        "an event as a JSON object",
                        excerpt(&text[at..]),
                    ));
                }
            }
            at += 1;
        }
        Ok(at)
    }

    /// Reads the object with which a text begins. Returns its length, or `None` if it does not end in the text.
    #[inline]
    fn object(&mut self, text: &[u8], entries: Entries<'_>) -> Result<Option<usize>, ParseError> {
        if let Some(draft) = &mut self.draft {
            let mut reader = Reader::exact(text);
            reader.items = std::mem::take(&mut self.items);
            let is_event = line::object(&mut reader, draft).is_ok() && finish(draft);
            self.items = std::mem::take(&mut reader.items);
            if is_event {
                note_decimals(&reader, self.spellings, self.line);
                entries(Entry::Event(draft), self.line)?;
                self.line += reader.newlines;
                return Ok(Some(text.len() - reader.rest().len()));
            }
            self.items.clear();
        }
        let Some(object) = first_object(text) else { return Ok(None) };
        unwrapped(record(object, self.spellings, self.line)?, self.line, entries)?;
        self.line += memchr_iter(b'\n', object).count() as u64;
        Ok(Some(object.len()))
    }

    /// Ends with the beginning of an object, or with nothing. Only the last of several lines can be torn.
    fn end(self, rest: &[u8]) -> Result<bool, ParseError> {
        let is_torn = !rest.is_empty() && self.has_objects && !rest.contains(&b'\n');
        if !rest.is_empty() && !is_torn {
            record(rest, self.spellings, self.line)?;
        }
        if self.is_in_array {
            return Err(ParseError::form(self.line, "] to close the array", "the end of the input"));
        }
        Ok(is_torn)
    }
}

/// Finishes a draft. Returns false if the object must be read as a map after all.
#[inline]
fn finish(draft: &mut Draft) -> bool {
    if !draft.fields.has_all(FieldSet::OWN) {
        return draft.finish();
    }
    line::finish_own(draft);
    // Our own files may have further members, unless they may be the key or the result.
    draft.others.is_empty()
        || !draft.has_other(|field| matches!(field, Field::Key | Field::Value | Field::Input | Field::Output))
}

/// The object with which a text begins, going by its braces; `None` if it does not end in the text.
fn first_object(text: &[u8]) -> Option<&[u8]> {
    let mut depth = 0_usize;
    let mut is_in_string = false;
    let mut is_escaped = false;
    for (at, &byte) in text.iter().enumerate() {
        match byte {
            _ if is_in_string => {
                (is_in_string, is_escaped) = (is_escaped || byte != b'"', !is_escaped && byte == b'\\')
            }
            b'"' => is_in_string = true,
            b'{' => depth += 1,
            b'}' if depth == 1 => return Some(&text[..=at]),
            b'}' => depth -= 1,
            _ => {}
        }
    }
    None
}

#[inline]
fn note_decimals(reader: &Reader<'_>, spellings: &mut Spellings, line: u64) {
    for token in reader.decimals.iter().flatten() {
        spellings.note_token(false, token, line);
    }
}

fn record(text: &[u8], spellings: &mut Spellings, line: u64) -> Result<Map<String, Value>, ParseError> {
    let mut reader = Reader::exact(text);
    let value = reader.value().map_err(|refusal| super::refused(line, &refusal, text))?;
    note_decimals(&reader, spellings, line);
    match value {
        Value::Object(record) => Ok(record),
        _ => Ok(Map::new()),
    }
}

/// Whether an object is one transaction with these steps, and no wrapper of a history: it has a process or times, and they
/// have none.
fn is_transaction(outer: &Map<String, Value>, inner: &[Value]) -> bool {
    let is_placed = |record: &Map<String, Value>| {
        record
            .keys()
            .any(|name| matches!(Field::named(name), Some((Field::Process | Field::Call | Field::Time, _))))
    };
    is_placed(outer) && !inner.first().and_then(Value::as_object).is_some_and(is_placed)
}

fn unwrapped(record: Map<String, Value>, line: u64, entries: Entries<'_>) -> Result<(), ParseError> {
    if !record.contains_key("type")
        && let Some(inner) = WRAPPERS
            .iter()
            .filter_map(|name| record.get(*name)?.as_array())
            .find(|inner| inner.iter().all(Value::is_object) && !is_transaction(&record, inner))
    {
        return inner
            .iter()
            .filter_map(Value::as_object)
            .try_for_each(|record| entries(Entry::Record(record.clone()), line));
    }
    entries(Entry::Record(record), line)
}
