//! JSON objects in any layout: one in each line, over several lines, or in an array.
//!
//! One thread finds where each object ends, and others parse them.

use std::io::BufRead;
use std::ops::Range;

use foldhash::HashSet;
use serde_json::{Map, Value};

use super::blocks::BLOCK_BYTES;
use super::json::Reader;
use crate::import::{Entries, Entry, Field};
use crate::name::Names;
use crate::parallel::in_order;
use crate::read_error::excerpt;
use crate::source::MAX_FORM_BYTES;
use crate::{Import, ParseError};

/// The members under which one object may have the whole history.
const WRAPPERS: [&str; 4] = ["history", "events", "operations", "ops"];

/// Some whole objects, each with its line.
#[derive(Default)]
struct Batch {
    text: Vec<u8>,
    objects: Vec<(Range<usize>, u64)>,
}

#[derive(Default)]
struct Splitter {
    batch: Batch,
    newlines: u64,
    /// Where the current object begins, and its line.
    begun: (usize, u64),
    depth: usize,
    is_in_array: bool,
    is_in_string: bool,
    is_escaped: bool,
    has_objects: bool,
    is_torn: bool,
}

impl Splitter {
    fn scan(&mut self, chunk: &[u8]) -> Result<(), ParseError> {
        let start = self.batch.text.len();
        self.batch.text.extend_from_slice(chunk);
        for (at, &byte) in (start..).zip(chunk) {
            match byte {
                b'\n' => self.newlines += 1,
                _ if self.is_in_string => {
                    (self.is_in_string, self.is_escaped) =
                        (self.is_escaped || byte != b'"', !self.is_escaped && byte == b'\\')
                }
                b'{' if self.depth == 0 => (self.depth, self.begun) = (1, (at, self.newlines + 1)),
                _ if self.depth == 0 => self.between(&chunk[at - start..])?,
                b'"' => self.is_in_string = true,
                b'{' => self.depth += 1,
                b'}' if self.depth == 1 => self.close(at + 1),
                b'}' => self.depth -= 1,
                _ => {}
            }
        }
        if self.depth > 0 && self.batch.text.len() - self.begun.0 > MAX_FORM_BYTES {
            return Err(ParseError::form(
                self.begun.1,
                format!("an object of at most {MAX_FORM_BYTES} bytes"),
                "a longer one, or one that is not closed",
            ));
        }
        Ok(())
    }

    fn between(&mut self, rest: &[u8]) -> Result<(), ParseError> {
        match rest[0] {
            bracket @ (b'[' | b']') if self.is_in_array == (bracket == b']') => {
                self.is_in_array = !self.is_in_array
            }
            byte if byte == b',' || byte.is_ascii_whitespace() => {}
            _ => return Err(ParseError::form(self.newlines + 1, "an event as a JSON object", excerpt(rest))),
        }
        Ok(())
    }

    fn close(&mut self, end: usize) {
        (self.depth, self.has_objects) = (0, true);
        self.batch.objects.push((self.begun.0..end, self.begun.1));
    }

    /// Reads until a batch is full. False at the end of the input.
    fn fill(&mut self, input: &mut impl BufRead) -> Result<bool, ParseError> {
        while self.batch.text.len() < BLOCK_BYTES || self.batch.objects.is_empty() && self.depth > 0 {
            let chunk = input.fill_buf()?;
            let length = chunk.len();
            if length == 0 {
                return self.end().map(|()| false);
            }
            self.scan(chunk)?;
            input.consume(length);
        }
        Ok(true)
    }

    /// Only the last of several lines can be torn.
    fn end(&mut self) -> Result<(), ParseError> {
        self.is_torn = self.depth > 0 && self.has_objects && self.begun.1 > self.newlines;
        if self.depth > 0 && !self.is_torn {
            self.close(self.batch.text.len());
        }
        if self.is_in_array {
            Err(ParseError::form(self.newlines + 1, "] to close the array", "the end of the input"))
        } else {
            Ok(())
        }
    }

    fn take(&mut self) -> Batch {
        let text = if self.depth > 0 {
            self.batch.text.split_off(std::mem::take(&mut self.begun.0))
        } else {
            Vec::new()
        };
        std::mem::replace(&mut self.batch, Batch { text, objects: Vec::new() })
    }
}

/// Returns whether the last line is torn. With `has_own_names`, objects of our own form take a faster way.
pub(crate) fn read(
    mut input: impl BufRead,
    import: &Import,
    has_own_names: bool,
    entries: Entries<'_>,
) -> Result<bool, ParseError> {
    let (mut splitter, mut has_more) = (Splitter::default(), Ok(true));
    let next = || {
        matches!(has_more, Ok(true)).then(|| {
            has_more = splitter.fill(&mut input);
            splitter.take()
        })
    };
    let parse = |Batch { text, objects }, names: &mut Names| {
        let mut harmless = HashSet::default();
        let entry = |(range, line): (Range<usize>, u64)| {
            let own = has_own_names.then(|| own_event(&text[range.clone()], names, &mut harmless)).flatten();
            own.map_or_else(|| record(&text[range], import, line).map(Entry::Record), Ok)
                .map(|entry| (entry, line))
        };
        objects.into_iter().map(entry).collect::<Vec<_>>()
    };
    in_order(next, &mut Names::default(), parse, |parsed| {
        parsed.into_iter().try_for_each(|entry| unwrapped(entry?, entries))
    })?;
    has_more.map(|_| splitter.is_torn)
}

/// An event in our own form, unless a further member may be its key or its result.
/// `harmless` has the names of members that are known to be neither.
fn own_event(text: &[u8], names: &mut Names, harmless: &mut HashSet<String>) -> Option<Entry> {
    let (event, others) = super::line::event_and_others(text, names).ok()?;
    for (name, _) in &others {
        if !harmless.contains(name) {
            if let Some((Field::Key | Field::Value | Field::Input | Field::Output, _)) = Field::named(name) {
                return None;
            }
            harmless.insert(name.clone());
        }
    }
    Some(Entry::Event(event, others))
}

fn record(text: &[u8], import: &Import, line: u64) -> Result<Map<String, Value>, ParseError> {
    let mut reader = Reader::new(text);
    reader.import = Some(import);
    match reader.value().map_err(|refusal| super::refused(line, &refusal, text))? {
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

fn unwrapped((entry, line): (Entry, u64), entries: Entries<'_>) -> Result<(), ParseError> {
    if let Entry::Record(record) = &entry
        && !record.contains_key("type")
        && let Some(inner) = WRAPPERS
            .iter()
            .filter_map(|name| record.get(*name)?.as_array())
            .find(|inner| inner.iter().all(Value::is_object) && !is_transaction(record, inner))
    {
        return inner
            .iter()
            .filter_map(Value::as_object)
            .try_for_each(|record| entries(Entry::Record(record.clone()), line));
    }
    entries(entry, line)
}
