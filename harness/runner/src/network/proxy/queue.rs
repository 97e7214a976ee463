//! A FIFO delay queue for stream data.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// Chunks with the same due time are merged up to this size, to save system calls.
const MERGED_BYTES: usize = 64 * 1024;

/// A run of bytes that share a due time.
#[derive(Debug)]
pub(crate) struct Chunk {
    queued: Instant,
    due: Instant,
    bytes: Vec<u8>,
    /// The number of bytes that were already written.
    written: usize,
}

/// Invariant: due times never decrease from front to back.
#[derive(Debug, Default)]
pub(crate) struct Queue {
    chunks: VecDeque<Chunk>,
    bytes: usize,
}

impl Queue {
    pub fn is_empty(&self) -> bool {
        self.chunks.is_empty()
    }

    /// Returns the number of queued bytes.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Appends bytes that are due at `due`, or at the last chunk's due time if that is later.
    pub fn push(&mut self, due: Instant, bytes: Vec<u8>) {
        if bytes.is_empty() {
            return;
        }

        // Preserve stream order, even if jitter gives later bytes an earlier due time.
        let due = self.chunks.back().map_or(due, |last| last.due.max(due));
        self.bytes += bytes.len();

        if let Some(last) = self.chunks.back_mut()
            && last.due == due
            && last.bytes.len() + bytes.len() <= MERGED_BYTES
        {
            last.bytes.extend_from_slice(&bytes);
            return;
        }
        self.chunks.push_back(Chunk { queued: Instant::now(), due, bytes, written: 0 });
    }

    /// Returns the first chunk's due time.
    pub fn next_due(&self) -> Option<Instant> {
        self.chunks.front().map(|chunk| chunk.due)
    }

    /// Returns the first chunk's unwritten bytes, if it is due.
    pub fn due_bytes(&self, now: Instant) -> Option<&[u8]> {
        let front = self.chunks.front().filter(|chunk| chunk.due <= now)?;
        Some(&front.bytes[front.written..])
    }

    /// Returns how long the first chunk has been queued.
    pub fn waited(&self, now: Instant) -> Duration {
        self.chunks.front().map_or(Duration::ZERO, |chunk| now.saturating_duration_since(chunk.queued))
    }

    /// Marks `count` bytes of the first chunk as written.
    pub fn advance(&mut self, count: usize) {
        let Some(front) = self.chunks.front_mut() else { return };
        front.written += count;
        self.bytes -= count;
        if front.written == front.bytes.len() {
            self.chunks.pop_front();
        }
    }

    /// Caps all due times at `latest`, for when a new rule shortens the delay.
    pub fn limit_due(&mut self, latest: Instant) {
        for chunk in &mut self.chunks {
            chunk.due = chunk.due.min(latest);
        }
    }

    /// Iterates over all queued data.
    pub fn remaining(&self) -> impl Iterator<Item = &[u8]> {
        self.chunks.iter().map(|chunk| &chunk.bytes[chunk.written..])
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn chunks_stay_in_order_regardless_of_due_time() {
        let now = Instant::now();
        let soon = now + Duration::from_secs(1);
        let later = now + Duration::from_secs(2);
        let mut queue = Queue::default();
        queue.push(soon, b"ab".to_vec());
        queue.push(later, b"c".to_vec());
        queue.push(now, b"d".to_vec());
        assert_eq!((queue.due_bytes(now), queue.next_due()), (None, Some(soon)));
        assert_eq!(queue.due_bytes(soon), Some(&b"ab"[..]));
        queue.advance(1);
        assert_eq!((queue.due_bytes(soon), queue.bytes()), (Some(&b"b"[..]), 3));
        queue.advance(1);
        assert_eq!(queue.due_bytes(soon), None, "the last chunk is not due before the one in front of it");
        queue.limit_due(now);
        assert_eq!(queue.due_bytes(now), Some(&b"cd"[..]));
        queue.advance(2);
        assert!(queue.is_empty());
        assert_eq!(queue.bytes(), 0);
    }
}
