//! The rows of a table, each with the line on which it begins.

use std::io::{self, Chain, Cursor, Read};

use csv::{ByteRecord, Reader, ReaderBuilder, Terminator};

use super::header::Header;
use crate::ParseError;
use crate::encoding::utf8;
use crate::source::{MAX_FORM_BYTES, too_long};

pub(super) struct Rows<R> {
    reader: Reader<Watched<Chain<R, Cursor<[u8; 1]>>>>,
    record: ByteRecord,
    /// The lines of the header and of the last row.
    header_line: u64,
    line: u64,
}

impl<R: Read> Rows<R> {
    /// `input` begins with the header.
    pub fn new(input: R, header: &Header) -> Self {
        // The reader accepts a quote that is never closed, and would hide all later rows in that cell. With a final
        // terminator, only such a row reaches the end of the input.
        let input = input.chain(Cursor::new([header.terminator]));
        let reader = ReaderBuilder::new()
            .delimiter(header.delimiter)
            .terminator(Terminator::Any(header.terminator))
            .has_headers(false)
            .flexible(true)
            .from_reader(Watched { input: input.take(0), has_ended: false });
        Self { reader, record: ByteRecord::new(), header_line: header.line, line: header.line - 1 }
    }

    /// The cells and the line of the next row that is not blank.
    pub fn next(&mut self) -> Result<Option<(Vec<&str>, u64)>, ParseError> {
        while self.advance()? {
            if !self.record.as_slice().trim_ascii().is_empty() {
                let cells = self.record.iter().map(|cell| utf8(cell, self.line));
                let mut cells = cells.collect::<Result<Vec<_>, _>>()?;
                if let Some(last) = cells.last_mut() {
                    *last = last.trim_end_matches('\r');
                }
                return Ok(Some((cells, self.line)));
            }
        }
        Ok(None)
    }

    /// Reads a record. Returns false at the end of the input.
    fn advance(&mut self) -> Result<bool, ParseError> {
        self.reader.get_mut().input.set_limit(MAX_FORM_BYTES as u64);
        let is_found = self.reader.read_byte_record(&mut self.record).map_err(io::Error::from)?;
        let Watched { input, has_ended } = self.reader.get_ref();

        // The reader counts the newlines up to the end of the record, including those of the empty lines that it skips.
        let newlines = self.reader.position().line() - 1;
        let inside = memchr::memchr_iter(b'\n', self.record.as_slice()).count() as u64;
        let before = (newlines - inside).saturating_sub(u64::from(!has_ended));
        self.line = (self.header_line + before).max(self.line + 1);
        if *has_ended && input.limit() == 0 {
            return Err(too_long(self.line, "a row"));
        }
        if *has_ended && is_found {
            return Err(ParseError::form(self.line, "\" to close the cell", "the end of the input"));
        }
        Ok(is_found)
    }
}

/// A limited stream that remembers whether its end was reached.
struct Watched<R> {
    input: io::Take<R>,
    has_ended: bool,
}

impl<R: Read> Read for Watched<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.input.read(buffer).inspect(|length| self.has_ended = *length == 0)
    }
}
