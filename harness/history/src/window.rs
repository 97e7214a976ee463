//! A stream as a slice that is refilled, so that parsers work on slices.

use std::io::{self, Read};

use crate::source::{CHUNK_BYTES, MAX_FORM_BYTES};

/// The bytes of a stream that are read but not parsed yet. A parser that comes to their end asks for more, and begins its
/// record again.
pub(crate) struct Window<R> {
    input: R,
    buffer: Vec<u8>,
    start: usize,
    end: usize,
}

impl<R: Read> Window<R> {
    pub fn new(input: R) -> Self {
        Self { input, buffer: Vec::new(), start: 0, end: 0 }
    }

    #[inline]
    pub fn text(&self) -> &[u8] {
        &self.buffer[self.start..self.end]
    }

    /// Drops the first bytes of the text.
    #[inline]
    pub fn advance(&mut self, length: usize) {
        self.start += length;
    }

    /// Whether the text is longer than any record may be.
    pub fn is_too_long(&self) -> bool {
        self.end - self.start > MAX_FORM_BYTES
    }

    /// Reads on until the text is twice as long, or too long, so that a long record is begun again only a few times. Returns
    /// false at the end of the input.
    pub fn grow(&mut self) -> io::Result<bool> {
        self.buffer.copy_within(self.start..self.end, 0);
        let known = self.end - self.start;
        self.start = 0;
        self.end = known;
        let wanted = (2 * known).min(MAX_FORM_BYTES).max(known) + 1;
        if self.buffer.len() < wanted + CHUNK_BYTES {
            self.buffer.resize(wanted + CHUNK_BYTES, 0);
        }
        while self.end < wanted {
            match self.input.read(&mut self.buffer[self.end..]) {
                Ok(0) => break,
                Ok(length) => self.end += length,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(self.end > known)
    }
}
