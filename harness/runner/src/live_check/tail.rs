//! Reads a history that is still being written.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;

use ordalia_history::Event;

/// The events of a file, as far as their lines are complete.
pub(super) struct Tail {
    reader: BufReader<File>,
    /// The beginning of a line whose end is not yet written.
    line: Vec<u8>,
}

impl Tail {
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        Ok(Self { reader: BufReader::with_capacity(1 << 16, File::open(path)?), line: Vec::new() })
    }

    /// The next event with the length of its line in bytes; `None` if it is not yet written.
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
