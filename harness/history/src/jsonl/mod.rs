//! The JSON Lines format: one event per line, in chronological order.
//!
//! The input is split into blocks of whole lines, which are parsed in parallel and concatenated in order.

mod blocks;
mod json;
mod line;
pub(crate) mod objects;

use std::borrow::Cow;
use std::io::{self, BufRead, Write};
use std::path::Path;

use memchr::memchr;
use serde_json::Value;

use self::blocks::{Blocks, SplitError};
use self::json::{Reader, Refusal};
use crate::import::Draft;
use crate::parallel::in_order;
use crate::read_error::excerpt;
use crate::source::{open, too_long};
use crate::{Event, EventLineNumbers, ParseError};
pub use crate::{LoadedHistory, ReadError};

/// Reads a history from a file, which may be compressed with gzip or zstd.
///
/// # Errors
/// Fails if the file cannot be read or a line is not an event. The message includes the path and line number.
/// An incomplete last line is not an error; see [`LoadedHistory::torn_tail`].
pub fn read(path: &Path) -> Result<LoadedHistory, ReadError> {
    read_from(open(path)?, path)
}

/// Reads a history from a stream. `path` is used only in messages.
///
/// # Errors
/// Fails if the stream cannot be read or is not a history.
pub fn read_from(reader: impl BufRead, path: &Path) -> Result<LoadedHistory, ReadError> {
    parse(reader).map_err(|error| error.in_file(path))
}

/// Reads a history from a stream and passes its events to `take` in order, in batches of a few thousand. The
/// result contains no events. `path` is used only in messages.
///
/// # Errors
/// Fails if the stream cannot be read or is not a history. `take` may already have received some events.
pub fn stream(
    reader: impl BufRead,
    path: &Path,
    take: &mut dyn FnMut(Vec<Event>),
) -> Result<LoadedHistory, ReadError> {
    parse_blocks(reader, take).map_err(|error| error.in_file(path))
}

/// Reads a history from a stream.
pub(crate) fn parse(reader: impl BufRead) -> Result<LoadedHistory, ParseError> {
    let mut events = Vec::new();
    let recorded = parse_blocks(reader, &mut |mut block| events.append(&mut block))?;
    Ok(LoadedHistory { events, ..recorded })
}

fn parse_blocks(reader: impl BufRead, take: &mut dyn FnMut(Vec<Event>)) -> Result<LoadedHistory, ParseError> {
    let mut blocks = Blocks::new(reader);
    let mut partial = PartialHistory::default();
    let mut draft = Draft::default();
    let cut = |cut: SplitError, line: u64| match cut {
        SplitError::Io(error) => ParseError::Io(error),
        SplitError::TooLong => too_long(line, "a line"),
    };
    let mut failed = None;
    let next = || match blocks.next() {
        Ok(block) => block,
        Err(cut) => {
            failed = Some(cut);
            None
        }
    };
    let work = |block: Vec<u8>, draft: &mut Draft| read_block(&block, draft);
    in_order(next, &mut draft, work, |block| partial.add(block, take))?;
    match failed {
        Some(failed) => Err(cut(failed, partial.lines + 1)),
        None => Ok(partial.recorded),
    }
}

/// The events of a block. Lines are counted from the beginning of the block.
#[derive(Default)]
struct Block {
    events: Vec<Event>,
    /// The lines of the events, starting at 0.
    event_lines: EventLineNumbers,
    /// The number of lines before the one with an error.
    lines: u64,
    /// The error in the next line, and its text.
    refused: Option<(Refusal, Box<[u8]>)>,
    torn_tail: bool,
}

/// Reads the lines of a block.
fn read_block(text: &[u8], draft: &mut Draft) -> Block {
    let mut block = Block::default();
    let mut rest = text;
    while !rest.is_empty() {
        let end = memchr(b'\n', rest);
        let (line, further) = rest.split_at(end.map_or(rest.len(), |end| end + 1));
        rest = further;
        match line::event(line, draft) {
            Ok(event) => {
                block.event_lines.note(block.events.len() as u64, block.lines);
                block.events.push(event);
            }
            Err(_) if line.trim_ascii().is_empty() => {}
            Err(_) if end.is_none() => block.torn_tail = true,
            Err(refusal) => {
                block.refused = Some((refusal, line.into()));
                return block;
            }
        }
        block.lines += 1;
    }
    block
}

/// The part of the history that has been read so far.
#[derive(Default)]
struct PartialHistory {
    recorded: LoadedHistory,
    events: u64,
    lines: u64,
}

impl PartialHistory {
    /// Adds the next block, and hands over its events.
    fn add(&mut self, block: Block, take: &mut dyn FnMut(Vec<Event>)) -> Result<(), ParseError> {
        let known = self.events;
        // Line numbers start at 1.
        self.recorded.lines.extend(known, self.lines + 1, &block.event_lines);
        for (expected, event) in (known..).zip(&block.events) {
            if event.index != expected {
                let line = self.recorded.lines.line(expected).unwrap_or_default();
                return Err(ParseError::Index { line, expected, found: event.index });
            }
        }
        self.events += block.events.len() as u64;
        take(block.events);
        self.recorded.torn_tail |= block.torn_tail;
        self.lines += block.lines;
        block.refused.map_or(Ok(()), |(refusal, text)| Err(refused(self.lines + 1, &refusal, &text)))
    }
}

/// The error for a line that is not an event.
fn refused(line: u64, refusal: &Refusal, text: &[u8]) -> ParseError {
    let Refusal { expected, at } = refusal;
    let example = r#"{"index":0,"time":12,"process":3,"type":"invoke","f":"read","value":null}"#;
    let rest = text.get(*at..).unwrap_or_default().trim_ascii();
    if expected == json::SHALLOW {
        return ParseError::limit(line, expected);
    }
    if expected == json::UTF8 {
        let found = crate::encoding::not_utf8(rest.first().copied().unwrap_or_default());
        return ParseError::form(line, format!("{expected} after {at} bytes"), found);
    }
    let found = if rest.is_empty() { Cow::from("the end of the line") } else { excerpt(rest).into() };
    ParseError::form(line, format!("an event such as {example}: after {at} bytes {expected}"), found)
}

/// Parses a text that is one JSON value, in the same way as a value in an imported history: a number such as `1.10`,
/// which a float would not reproduce, becomes a string.
pub fn parse_value(text: &str) -> Option<Value> {
    let mut reader = Reader::exact(text.as_bytes());
    reader.value().ok().filter(|_| reader.peek().is_none())
}

/// Writes one event, followed by a newline.
///
/// # Errors
/// Fails if the writer returns an error.
pub fn write_event(writer: &mut impl Write, event: &Event) -> io::Result<()> {
    serde_json::to_writer(&mut *writer, event)?;
    writer.write_all(b"\n")
}

#[cfg(test)]
mod tests;
