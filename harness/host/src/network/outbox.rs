//! The queue of lines to write to a connection.

use std::cell::{Cell, RefCell};
use std::io;
use std::rc::Rc;

use tokio::net::tcp::OwnedWriteHalf;
use tokio::sync::Notify;
use tokio::time::Instant;

use super::lines::LONGEST_LINE;

/// The largest block, in bytes, whose memory is kept after it was written.
const KEPT: usize = 1024 * 1024;

/// The maximum size of the queue, without the block that is being written.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limit {
    pub(crate) messages: usize,
    pub(crate) bytes: usize,
}

/// Why a message was not queued.
#[derive(Debug)]
pub(crate) enum EnqueueError {
    /// The connection is down.
    Down,
    /// The queue is full.
    Full,
    /// The message cannot be serialized as JSON.
    Unwritable(serde_json::Error),
    /// The line has this many bytes, which is more than a receiver accepts.
    TooLong(usize),
}

/// The lines that wait to be written to a connection, as bytes, so that one system call writes all of them.
///
/// After adding lines, call [`flush`](Outbox::flush). If the socket does not accept everything, the connection's own
/// task writes the rest in [`drain`](Outbox::drain).
#[derive(Debug)]
pub(crate) struct Outbox {
    limit: Limit,
    /// None while the connection is down.
    stream: RefCell<Option<Rc<OwnedWriteHalf>>>,
    lines: RefCell<Lines>,
    /// Wakes the connection's task.
    woken: Notify,
    last_written: Cell<Instant>,
}

#[derive(Debug, Default)]
struct Lines {
    waiting: Vec<u8>,
    messages: usize,
    /// The block that is being written, and how much of it was written.
    block: Vec<u8>,
    written: usize,
}

impl Lines {
    /// Writes until nothing is left (true), or until the sink accepts no more (false).
    fn write(&mut self, mut sink: impl FnMut(&[u8]) -> io::Result<usize>) -> io::Result<bool> {
        loop {
            if self.written == self.block.len() && !self.take_block() {
                return Ok(true);
            }
            match sink(&self.block[self.written..]) {
                Ok(count) => self.written += count,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(false),
                Err(error) => return Err(error),
            }
        }
    }

    /// Makes the waiting lines the next block; false if there are none.
    fn take_block(&mut self) -> bool {
        self.block.clear();
        if self.block.capacity() > KEPT {
            self.block = Vec::new();
        }
        std::mem::swap(&mut self.waiting, &mut self.block);
        self.messages = 0;
        self.written = 0;
        !self.block.is_empty()
    }
}

impl Outbox {
    /// The outbox of a connection that is not up yet.
    pub(crate) fn new(limit: Limit) -> Self {
        let (stream, lines, woken) = Default::default();
        Self { limit, stream, lines, woken, last_written: Cell::new(Instant::now()) }
    }

    /// Adds a line; `write` writes its bytes without the line break.
    pub(crate) fn push(
        &self,
        write: impl FnOnce(&mut Vec<u8>) -> serde_json::Result<()>,
    ) -> Result<(), EnqueueError> {
        if self.stream.borrow().is_none() {
            return Err(EnqueueError::Down);
        }
        self.lines.borrow_mut().push(self.limit, write)
    }

    /// Writes the waiting lines, as far as the socket accepts them now.
    pub(crate) fn flush(&self) {
        // After an error the connection's task gets the same error again, and handles it.
        if !matches!(self.write(), Ok(true)) {
            self.wake();
        }
    }

    /// Waits for [`wake`](Outbox::wake), then writes all waiting lines.
    ///
    /// # Errors
    /// Fails with an error of the socket, or with `NotConnected`.
    pub(crate) async fn drain(&self) -> io::Result<()> {
        self.woken.notified().await;
        while !self.write()? {
            let stream = self.stream.borrow().clone().ok_or(io::ErrorKind::NotConnected)?;
            stream.writable().await?;
        }
        Ok(())
    }

    /// Writes the waiting lines; true if all were written.
    fn write(&self) -> io::Result<bool> {
        let stream = self.stream.borrow();
        let Some(stream) = stream.as_ref() else { return Err(io::ErrorKind::NotConnected.into()) };
        self.lines.borrow_mut().write(|bytes| {
            let written = stream.try_write(bytes);
            self.last_written.set(Instant::now());
            written
        })
    }

    /// The time of the last write, or of the connection if there was none.
    pub(crate) fn last_written(&self) -> Instant {
        self.last_written.get()
    }

    /// Wakes the connection's task.
    pub(crate) fn wake(&self) {
        self.woken.notify_one();
    }

    /// Sets the stream of a new connection.
    pub(crate) fn connect(&self, stream: OwnedWriteHalf) {
        self.lines.take();
        self.last_written.set(Instant::now());
        self.stream.replace(Some(Rc::new(stream)));
    }

    /// Removes the stream, and drops the waiting lines.
    pub(crate) fn disconnect(&self) {
        self.stream.take();
        self.lines.take();
    }
}

impl Lines {
    fn push(
        &mut self,
        limit: Limit,
        write: impl FnOnce(&mut Vec<u8>) -> serde_json::Result<()>,
    ) -> Result<(), EnqueueError> {
        let bytes = &mut self.waiting;
        if self.messages >= limit.messages || bytes.len() >= limit.bytes {
            return Err(EnqueueError::Full);
        }
        let before = bytes.len();
        if let Err(error) = write(bytes) {
            bytes.truncate(before);
            return Err(EnqueueError::Unwritable(error));
        }
        let length = bytes.len() - before;
        if length > LONGEST_LINE {
            bytes.truncate(before);
            return Err(EnqueueError::TooLong(length));
        }
        bytes.push(b'\n');
        self.messages += 1;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    const LIMIT: Limit = Limit { messages: 2, bytes: 100 };

    fn push(lines: &mut Lines, text: &str) -> Result<(), EnqueueError> {
        lines.push(LIMIT, |bytes| bytes.write_all(text.as_bytes()).map_err(serde_json::Error::io))
    }

    /// A sink that accepts `room` bytes, and then no more.
    fn sink(taken: &mut Vec<u8>, room: usize) -> impl FnMut(&[u8]) -> io::Result<usize> {
        let full = taken.len() + room;
        move |bytes| {
            let count = bytes.len().min(full - taken.len());
            taken.extend_from_slice(&bytes[..count]);
            if count == 0 { Err(io::ErrorKind::WouldBlock.into()) } else { Ok(count) }
        }
    }

    #[test]
    fn waiting_lines_are_written_as_one_block() {
        let mut lines = Lines::default();
        push(&mut lines, "a").unwrap();
        push(&mut lines, "b").unwrap();
        assert!(matches!(push(&mut lines, "c"), Err(EnqueueError::Full)));
        let mut writes = Vec::new();
        let all = lines.write(|bytes| {
            writes.push(bytes.to_vec());
            Ok(bytes.len())
        });
        assert!(all.unwrap());
        assert_eq!(writes, [b"a\nb\n"]);
        push(&mut lines, "c").unwrap();
    }

    #[test]
    fn lines_keep_their_order_if_the_socket_is_slow() {
        let mut lines = Lines::default();
        let mut taken = Vec::new();
        push(&mut lines, "one").unwrap();
        push(&mut lines, "two").unwrap();
        assert!(!lines.write(sink(&mut taken, 5)).unwrap());
        push(&mut lines, "three").unwrap();
        assert!(!lines.write(sink(&mut taken, 1)).unwrap());
        assert!(lines.write(sink(&mut taken, 100)).unwrap());
        assert_eq!(taken, b"one\ntwo\nthree\n");
        assert!(lines.write(sink(&mut taken, 0)).unwrap(), "nothing is left");
    }

    #[test]
    fn lines_for_a_closed_connection_are_refused() {
        let outbox = Outbox::new(LIMIT);
        let pushed = outbox.push(|bytes| bytes.write_all(b"a").map_err(serde_json::Error::io));
        assert!(matches!(pushed, Err(EnqueueError::Down)));
    }

    #[test]
    fn a_line_that_cannot_be_serialized_is_removed() {
        let mut lines = Lines::default();
        let failing = lines.push(LIMIT, |bytes| {
            bytes.extend_from_slice(b"half");
            Err(serde_json::Error::io(std::io::Error::other("no")))
        });
        assert!(matches!(failing, Err(EnqueueError::Unwritable(_))));
        assert!(lines.write(|_| panic!("nothing waits")).unwrap());
    }
}
