//! A journal: a file of JSON lines from which a campaign, a search or a shrink is resumed.
//!
//! Each line is durable before the work continues. A writer that is killed may leave a part of its last line. The next writer
//! removes that part, because its own first line would otherwise be joined to it.

use std::fs::{File, TryLockError};
use std::io::{self, BufRead, BufReader, Write};
use std::marker::PhantomData;

use serde::Serialize;

use crate::record::{ConfinedPath, RecordError};

/// A journal with lines of the type `T`, locked for writing. [`each_json_line`](crate::record::each_json_line) reads it.
#[derive(Debug)]
pub struct Journal<T> {
    file: File,
    path: ConfinedPath,
    lines: PhantomData<fn(&T)>,
}

impl<T: Serialize> Journal<T> {
    /// Opens or creates a journal, and removes an incomplete last line.
    ///
    /// # Errors
    /// Fails with [`RecordError::UnderWay`] if another process has the journal open, and otherwise if it cannot be written.
    pub fn open(path: &ConfinedPath) -> Result<Self, RecordError> {
        let io_error = RecordError::at(path);
        let file = path.open_to_append().map_err(io_error)?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                return Err(RecordError::UnderWay { path: path.path().to_owned() });
            }
            Err(TryLockError::Error(source)) => return Err(io_error(source)),
        }
        let length = whole_lines(&file).map_err(io_error)?;
        file.set_len(length).map_err(io_error)?;
        Ok(Self { file, path: path.clone(), lines: PhantomData })
    }

    /// Adds a line. It is durable when this returns.
    ///
    /// # Errors
    /// Fails if the journal cannot be written.
    pub fn add(&mut self, line: &T) -> Result<(), RecordError> {
        let io_error = RecordError::at(&self.path);
        let mut text = serde_json::to_vec(line).map_err(io::Error::from).map_err(io_error)?;
        text.push(b'\n');
        self.file.write_all(&text).map_err(io_error)?;
        self.file.sync_data().map_err(io_error)
    }

    /// Removes the file, because the work is finished.
    ///
    /// # Errors
    /// Fails if the file cannot be removed.
    pub fn remove(&self) -> Result<(), RecordError> {
        self.path.remove().map_err(RecordError::at(&self.path))
    }
}

/// The length of all complete lines, in bytes.
fn whole_lines(file: &File) -> io::Result<u64> {
    let mut reader = BufReader::new(file);
    let mut read = 0;
    let mut whole = 0;
    loop {
        let chunk = reader.fill_buf()?;
        if chunk.is_empty() {
            return Ok(whole);
        }
        let length = chunk.len();
        if let Some(newline) = chunk.iter().rposition(|byte| *byte == b'\n') {
            whole = read + newline as u64 + 1;
        }
        read += length as u64;
        reader.consume(length);
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::record::read_json_lines;

    #[test]
    fn a_journal_can_be_continued_wherever_it_was_torn() {
        let directory = tempfile::tempdir().unwrap();
        let path = ConfinedPath::new(directory.path()).join("journal.jsonl");
        let text = "[1,2]\n[3,4]\n";
        for length in 0..=text.len() {
            fs::write(&path, &text[..length]).unwrap();
            Journal::open(&path).unwrap().add(&[5, 6]).unwrap();
            let mut expected = vec![[1, 2], [3, 4]];
            expected.truncate(text[..length].matches('\n').count());
            expected.push([5, 6]);
            assert_eq!(read_json_lines::<[u8; 2]>(&path, "a pair").unwrap(), expected);
        }
    }
}
