//! Reads a history that is still being written.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;

use ordalia_history::Event;

/// Reads events from a growing file, one complete line at a time.
pub(super) struct Tail {
    reader: BufReader<File>,
    /// The partial line read so far.
    line: Vec<u8>,
}

impl Tail {
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        Ok(Self { reader: BufReader::with_capacity(1 << 16, File::open(path)?), line: Vec::new() })
    }

    /// Returns the next event and its line's length in bytes, or `None` if no complete line is available yet.
    pub(super) fn next_event(&mut self) -> io::Result<Option<(Event, usize)>> {
        self.reader.read_until(b'\n', &mut self.line)?;
        if !self.line.ends_with(b"\n") {
            return Ok(None);
        }
        let read = (serde_json::from_slice(&self.line)?, self.line.len());
        self.line.clear();
        Ok(Some(read))
    }
}
