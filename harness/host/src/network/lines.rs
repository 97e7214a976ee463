//! Reads lines of limited length from a byte stream.

use std::io;

use tokio::io::{AsyncRead, AsyncReadExt};

/// The maximum length of a line in bytes. Snapshots are sent as lines too.
pub(crate) const LONGEST_LINE: usize = 16 * 1024 * 1024;

/// The free space in the buffer before each read.
const READ: usize = 16 * 1024;

/// Splits a stream into lines. One read may return many of them.
#[derive(Debug)]
pub(crate) struct Lines<R> {
    stream: R,
    buffer: Vec<u8>,
    /// The start of the first line that was not returned yet.
    start: usize,
    /// There is no line break between `start` and here.
    searched: usize,
    longest: usize,
}

impl<R: AsyncRead + Unpin> Lines<R> {
    pub(crate) fn new(stream: R, longest: usize) -> Self {
        Self { stream, buffer: Vec::new(), start: 0, searched: 0, longest }
    }

    /// The next line without its line break; `None` at the end of the stream. A last line without a line break is
    /// dropped. The future can be dropped without losing bytes.
    ///
    /// # Errors
    /// Fails with an error of the stream, or with `InvalidData` for a line that is too long.
    pub(crate) async fn next(&mut self) -> io::Result<Option<&[u8]>> {
        loop {
            if let Some(at) = memchr::memchr(b'\n', &self.buffer[self.searched..]) {
                let line = self.start..self.searched + at;
                self.start = line.end + 1;
                self.searched = self.start;
                return Ok(Some(&self.buffer[line]));
            }
            self.make_room();
            if self.buffer.len() > self.longest {
                let reason = format!("a line is longer than {} bytes", self.longest);
                return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
            }
            if self.stream.read_buf(&mut self.buffer).await? == 0 {
                return Ok(None);
            }
        }
    }

    /// Removes the returned lines from the buffer, and frees its memory after an unusually long line.
    fn make_room(&mut self) {
        self.buffer.drain(..self.start);
        self.start = 0;
        self.searched = self.buffer.len();
        if self.buffer.is_empty() && self.buffer.capacity() > 64 * READ {
            self.buffer = Vec::new();
        }
        self.buffer.reserve(READ);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn all(bytes: &[u8], longest: usize) -> (Vec<String>, Option<io::ErrorKind>) {
        let mut lines = Lines::new(bytes, longest);
        let mut read = Vec::new();
        loop {
            match lines.next().await {
                Ok(Some(line)) => read.push(String::from_utf8_lossy(line).into_owned()),
                Ok(None) => return (read, None),
                Err(error) => return (read, Some(error.kind())),
            }
        }
    }

    #[tokio::test]
    async fn an_incomplete_last_line_is_dropped() {
        let (lines, error) = all(b"one\n\nthree\nfo", 100).await;
        assert_eq!((lines, error), (vec!["one".to_owned(), String::new(), "three".to_owned()], None));
    }

    #[tokio::test]
    async fn a_line_may_need_several_reads() {
        let long = "x".repeat(3 * READ);
        let (lines, error) = all(format!("a\n{long}\nb\n").as_bytes(), 4 * READ).await;
        assert_eq!((lines, error), (vec!["a".to_owned(), long, "b".to_owned()], None));
    }

    #[tokio::test]
    async fn a_line_that_is_too_long_is_an_error() {
        let (lines, error) = all(&[b'x'; 5 * READ], 2 * READ).await;
        assert_eq!((lines.len(), error), (0, Some(io::ErrorKind::InvalidData)));
    }
}
