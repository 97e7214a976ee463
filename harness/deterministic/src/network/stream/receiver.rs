//! The receiving half of a connection.

use std::collections::{BTreeMap, VecDeque};

use crate::network::packet::{Content, Segment};

#[derive(Debug, Default)]
pub(super) struct Receiver {
    /// The bytes that the program has not read yet.
    pub buffer: VecDeque<u8>,
    /// The next sequence number.
    expected: u64,
    /// What has arrived before an earlier segment, by sequence number.
    early: BTreeMap<u64, Content>,
    /// The end of the window that the peer was last told.
    window_end: u64,
    pub has_fin: bool,
    /// Whether the program has shut down reading.
    pub is_closed: bool,
    pub owes_acknowledgement: bool,
}

impl Receiver {
    pub fn has_syn(&self) -> bool {
        self.expected > 0
    }

    pub fn receive(&mut self, segment: Segment, capacity: usize) {
        match segment.content {
            Content::Ack | Content::Reset => return,
            Content::Probe => {}
            content => _ = self.early.insert(segment.sequence, content),
        }
        self.owes_acknowledgement = true;

        // Take all that now follows without a gap. A retransmission may begin with bytes that have arrived before.
        while let Some(first) = self.early.first_entry().filter(|first| *first.key() <= self.expected) {
            let (sequence, content) = first.remove_entry();
            let known = (self.expected - sequence) as usize;
            match content {
                Content::Syn if known == 0 => self.expected += 1,
                Content::Fin if known == 0 => {
                    self.expected += 1;
                    self.has_fin = true;
                }
                Content::Data(bytes) if known < bytes.len() => {
                    let room = self.open_window_end(capacity) - self.expected;
                    let taken = (bytes.len() - known).min(room as usize);
                    self.buffer.extend(&bytes[known..known + taken]);
                    self.expected += taken as u64;
                }
                _ => {}
            }
        }
    }

    pub fn read(&mut self, limit: usize, is_peek: bool, capacity: usize) -> Vec<u8> {
        let length = limit.min(self.buffer.len());
        let bytes = self.buffer.make_contiguous()[..length].to_vec();
        if is_peek {
            return bytes;
        }
        self.buffer.drain(..length);

        // Tell a peer that may be waiting for room, but not for each small read.
        let opened = self.open_window_end(capacity) - self.window_end;
        self.owes_acknowledgement |= !self.has_fin && opened >= capacity as u64 / 2;
        bytes
    }

    /// The acknowledgement and the end of the window, for a segment that is about to be sent.
    pub fn advertise(&mut self, capacity: usize) -> (u64, u64) {
        self.owes_acknowledgement = false;
        self.window_end = self.open_window_end(capacity);
        (self.expected, self.window_end)
    }

    /// The window never shrinks, even if the program makes the buffer smaller.
    fn open_window_end(&self, capacity: usize) -> u64 {
        let room = capacity.saturating_sub(self.buffer.len()) as u64;
        self.window_end.max(self.expected.max(1) + room)
    }
}
