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
    delimiter: u8,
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
            .from_reader(Watched {
                input: input.take(0),
                has_ended: false,
                recent: Vec::new(),
                forgotten: 0,
            });
        Self {
            reader,
            delimiter: header.delimiter,
            record: ByteRecord::new(),
            header_line: header.line,
            line: header.line - 1,
        }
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
        let start = self.reader.position().byte();
        self.reader.get_mut().begin_row(start);
        let is_found = self.reader.read_byte_record(&mut self.record).map_err(io::Error::from)?;
        let Watched { input, has_ended, recent, forgotten } = self.reader.get_ref();

        // The reader counts the newlines up to the end of the record, including the empty lines that it skips.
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
        // The reader also accepts text after a closing quote, so two stray quotes would hide the rows between them.
        let row = &recent[(start - forgotten) as usize..(self.reader.position().byte() - forgotten) as usize];
        if inside > 0 && has_text_after_quote(row, self.delimiter) {
            let expected = "the end of a cell after its closing \"";
            return Err(ParseError::form(self.line, expected, "more text, on a later line"));
        }
        Ok(is_found)
    }
}

/// Whether a quoted cell of a row continues after its closing quote, which RFC 4180 forbids.
fn has_text_after_quote(row: &[u8], delimiter: u8) -> bool {
    let is_boundary = |byte: u8| byte == delimiter || byte == b'\r' || byte == b'\n';
    let mut is_quoted = false;
    let mut is_closed = false;
    let mut previous = delimiter;
    for &byte in row {
        if is_closed && byte != b'"' && byte != b' ' && !is_boundary(byte) {
            return true;
        }
        let toggles = byte == b'"' && (is_quoted || is_closed || is_boundary(previous));
        is_closed = toggles && is_quoted;
        is_quoted ^= toggles;
        previous = byte;
    }
    false
}

/// A limited stream that remembers whether its end was reached.
struct Watched<R> {
    input: io::Take<R>,
    has_ended: bool,
    /// The bytes that were read after the first `forgotten` ones. They include the current row.
    recent: Vec<u8>,
    forgotten: u64,
}

impl<R> Watched<R> {
    /// A row begins at this offset.
    fn begin_row(&mut self, offset: u64) {
        self.input.set_limit(MAX_FORM_BYTES as u64);
        let past = (offset - self.forgotten) as usize;
        if past > self.recent.len() / 2 {
            self.recent.drain(..past);
            self.forgotten = offset;
        }
    }
}

impl<R: Read> Read for Watched<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.input.read(buffer)?;
        self.has_ended = length == 0;
        self.recent.extend(&buffer[..length]);
        Ok(length)
    }
}
