//! Finds the operation maps of a file.

use std::io::Read;

use serde_json::Value;

use super::parser::{Parser, closing};
use crate::ParseError;
use crate::import::{Draft, Entries, Entry, Field, Spellings};
use crate::source::too_long;
use crate::window::Window;

/// Passes on the operations of a text. With a draft, those with Jepsen's names take a faster way.
pub(crate) fn read(
    input: impl Read,
    spellings: &mut Spellings,
    draft: Option<Draft>,
    entries: Entries<'_>,
) -> Result<(), ParseError> {
    let mut operations = Operations { spellings, draft, items: Vec::new(), line: 1, around: None };
    let mut window = Window::new(input);
    let mut is_last = false;
    loop {
        let length = operations.read_whole(window.text(), is_last, entries)?;
        if is_last {
            return Ok(());
        }
        window.advance(length);
        if window.is_too_long() {
            return Err(too_long(operations.line, "an operation"));
        }
        is_last = !window.grow()?;
    }
}

struct Operations<'a> {
    spellings: &'a mut Spellings,
    draft: Option<Draft>,
    /// The memory for [`Parser::items`].
    items: Vec<Value>,
    /// The line of the first byte that is not read yet.
    line: u64,
    /// The closing bracket of the vector or list around the operations, and the line where it was opened.
    around: Option<(u8, u64)>,
}

/// The next item at the top level of a file.
enum TopLevelItem {
    /// An operation is in the draft. It begins in this line.
    Draft(u64),
    Record(serde_json::Map<String, Value>, u64),
    Bracket,
    End,
}

impl Operations<'_> {
    /// Reads up to the end of the last operation that ends in a text. Returns the number of bytes that were read.
    fn read_whole(&mut self, text: &[u8], is_last: bool, entries: Entries<'_>) -> Result<usize, ParseError> {
        let mut parser = Parser::new(text, self.line);
        parser.items = std::mem::take(&mut self.items);
        let mut length = 0;
        loop {
            match (self.next(&mut parser), &mut self.draft) {
                (Ok(TopLevelItem::Draft(line)), Some(draft)) => entries(Entry::Event(draft), line)?,
                (Ok(TopLevelItem::Record(fields, line)), _) => entries(Entry::Record(fields), line)?,
                (Ok(TopLevelItem::End), _) => break,
                (Ok(_), _) => {}
                (Err(_), _) if !is_last && parser.is_near_end() => break,
                (Err(error), _) => return Err(*error),
            }
            length = parser.at;
            self.line = parser.line;
        }
        self.items = parser.items;
        self.items.clear();
        Ok(length)
    }

    #[inline]
    fn next(&mut self, parser: &mut Parser<'_>) -> Result<TopLevelItem, Box<ParseError>> {
        match (parser.next_form()?, self.around) {
            (None, None) => return Ok(TopLevelItem::End),
            (None, Some((closer, begun))) => return Err(parser.ends(&closing(closer, begun))),
            (Some(byte), Some((closer, _))) if byte == closer => self.around = None,
            (Some(opener @ (b'[' | b'(')), None) => {
                self.around = Some((if opener == b'[' { b']' } else { b')' }, parser.line))
            }
            (Some(_), _) => {
                let line = parser.line;
                if self.draft.as_mut().is_some_and(|draft| parser.draft(draft)) {
                    self.note_spellings(parser, line);
                    return Ok(TopLevelItem::Draft(line));
                }
                let record = parser.operation()?;
                if record.get("process").is_some_and(|process| process == "nemesis") {
                    parser.tokens.clear();
                }
                self.note_spellings(parser, line);
                return Ok(TopLevelItem::Record(record, line));
            }
        }
        parser.at += 1;
        Ok(TopLevelItem::Bracket)
    }

    #[inline]
    fn note_spellings(&mut self, parser: &mut Parser<'_>, line: u64) {
        while let Some((field, token)) = parser.tokens.pop() {
            self.spellings.note_token(field == Field::Key, token, line);
        }
    }
}
