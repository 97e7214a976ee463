//! Finds the operation maps of a file.

use std::io::Read;

use super::parser::{Parser, closing};
use crate::import::{Entries, Entry};
use crate::{Import, ParseError};

/// Reads the operations one after the other.
pub(crate) struct Operations<R> {
    parser: Parser<R>,
    /// The closing bracket of the vector or list around the operations, and the line where it was opened.
    around: Option<(u8, u64)>,
}

impl<R: Read> Operations<R> {
    pub(crate) fn new(input: R) -> Self {
        Self { parser: Parser::new(input, 1), around: None }
    }

    /// Keeps all digits of the fields that are times for this import.
    pub(crate) fn with_times_of(mut self, import: &Import) -> Self {
        self.parser.import = Some(import.clone());
        self
    }

    pub(crate) fn read(mut self, entries: Entries<'_>) -> Result<(), ParseError> {
        loop {
            self.parser.bytes.begin_form();
            let next = self.parser.next_form()?;
            let line = self.parser.bytes.line();
            match (next, self.around) {
                (None, None) => return Ok(()),
                (None, Some((closer, begun))) => return Err(self.parser.ends(&closing(closer, begun))),
                (Some(byte), Some((closer, _))) if byte == closer => {
                    self.parser.bytes.take()?;
                    self.around = None;
                }
                (Some(opener @ (b'[' | b'(')), None) => {
                    self.parser.bytes.take()?;
                    self.around = Some((if opener == b'[' { b']' } else { b')' }, line));
                }
                (Some(_), _) => {
                    self.parser.bytes.begin_form();
                    let fields = self.parser.operation()?;
                    entries(Entry::Record(fields), line)?;
                }
            }
        }
    }
}
