//! The sending half of a connection, including retransmission (RFC 6298).

use std::collections::VecDeque;

use crate::network::packet::{Content, Segment};
use crate::time::{MILLISECOND, SECOND};

const MAX_SEGMENT_BYTES: u64 = 32 * 1024;

/// The timeouts and limits of Linux. Each timeout is twice as long as the one before.
const SYN_TIMEOUT_NS: u64 = SECOND;
const MIN_TIMEOUT_NS: u64 = 200 * MILLISECOND;
const MAX_TIMEOUT_NS: u64 = 120 * SECOND;
const MAX_SYN_RETRIES: u32 = 6;
const MAX_RETRIES: u32 = 15;

/// So many acknowledgements without progress show that a segment is lost (RFC 5681, section 3.2).
const DUPLICATE_THRESHOLD: u32 = 3;

#[derive(Debug, Default)]
pub(super) struct Sender {
    /// The bytes that the peer has not acknowledged.
    buffer: VecDeque<u8>,
    /// The number of bytes that the program has written in all.
    written: u64,
    /// Whether a FIN follows these bytes.
    pub is_closed: bool,
    /// The first sequence number that is not acknowledged.
    acknowledged: u64,
    /// The first sequence number that is not sent. A timeout sets it back.
    next: u64,
    /// The first sequence number for which the peer has no room.
    window_end: u64,
    /// Present while something is not acknowledged.
    timer: Option<Timer>,
    duplicates: u32,
    must_resend_first: bool,
    /// The end of the segment whose round trip is being measured, and when it was sent.
    timed: Option<(u64, u64)>,
    round_trip_ns: u64,
}

#[derive(Clone, Copy, Debug)]
struct Timer {
    due_ns: u64,
    /// When the connection last made progress.
    since_ns: u64,
    timeouts: u32,
    /// The timeouts since the peer last said that it has no room. Such a peer is alive, so it is probed for ever.
    unanswered: u32,
}

impl Sender {
    pub fn buffered(&self) -> usize {
        self.buffer.len()
    }

    pub fn is_syn_acknowledged(&self) -> bool {
        self.acknowledged > 0
    }

    pub fn is_fin_acknowledged(&self) -> bool {
        self.acknowledged > self.data_end()
    }

    pub fn push(&mut self, bytes: &[u8]) {
        self.buffer.extend(bytes);
        self.written += bytes.len() as u64;
    }

    pub fn note_acknowledgement(&mut self, segment: &Segment, now_ns: u64) {
        let was_blocked = self.window_end <= self.acknowledged;
        let has_opened = segment.window_end > self.window_end;
        self.window_end = self.window_end.max(segment.window_end);

        if segment.acknowledged > self.acknowledged {
            self.advance(segment.acknowledged, now_ns);
        } else if was_blocked && has_opened && self.is_syn_acknowledged() {
            // The byte that probed the closed window was not taken.
            self.next = self.acknowledged;
            self.timer = None;
        } else if was_blocked && let Some(timer) = &mut self.timer {
            timer.unanswered = 0;
        } else if segment.content == Content::Ack && !has_opened && self.next > self.acknowledged {
            self.duplicates += 1;
            self.must_resend_first |= self.duplicates == DUPLICATE_THRESHOLD;
        }
    }

    fn advance(&mut self, acknowledged: u64, now_ns: u64) {
        let remaining = self.data_end().saturating_sub(acknowledged) as usize;
        self.buffer.drain(..self.buffer.len() - remaining);
        self.acknowledged = acknowledged;
        self.next = self.next.max(acknowledged);
        self.timer = None;
        self.duplicates = 0;
        if let Some((_, sent_ns)) = self.timed.take_if(|(end, _)| *end <= acknowledged) {
            self.round_trip_ns = now_ns - sent_ns;
        }
    }

    /// The next segment that may be sent now, with its sequence number.
    pub fn next_segment(&mut self, now_ns: u64) -> Option<(u64, Content)> {
        let end = self.data_end() + u64::from(self.is_closed);
        if self.acknowledged >= end {
            return None;
        }
        let first_timer =
            Timer { due_ns: now_ns + self.timeout_ns(0), since_ns: now_ns, timeouts: 0, unanswered: 0 };
        let has_timed_out = self.timer.get_or_insert(first_timer).timeouts > 0;

        if std::mem::take(&mut self.must_resend_first) {
            let content = self.content_at(self.acknowledged, self.next)?;
            return Some((self.acknowledged, content));
        }

        // After a timeout only the oldest segment is sent. It has at least one byte, to probe a closed window.
        let sequence = self.next;
        if has_timed_out && sequence > self.acknowledged {
            return None;
        }
        let limit = if has_timed_out { self.window_end.max(sequence + 1) } else { self.window_end };
        let content = self.content_at(sequence, limit)?;
        self.next += match &content {
            Content::Data(bytes) => bytes.len() as u64,
            _ => 1,
        };
        if !has_timed_out && self.timed.is_none() {
            self.timed = Some((self.next, now_ns));
        }
        Some((sequence, content))
    }

    /// What begins at a sequence number. Data ends before `limit`.
    fn content_at(&self, sequence: u64, limit: u64) -> Option<Content> {
        if sequence == 0 {
            return Some(Content::Syn);
        }
        if !self.is_syn_acknowledged() {
            return None;
        }
        if sequence == self.data_end() {
            return self.is_closed.then_some(Content::Fin);
        }
        let length = limit.min(self.data_end()).saturating_sub(sequence).min(MAX_SEGMENT_BYTES) as usize;
        if length == 0 {
            return None;
        }
        let start = (sequence - self.acknowledged) as usize;
        Some(Content::Data(self.buffer.range(start..start + length).copied().collect()))
    }

    /// When [`retransmit`](Self::retransmit) must be called; `None` if all is acknowledged.
    pub fn next_time_ns(&self, user_timeout_ns: Option<u64>) -> Option<u64> {
        let timer = self.timer?;
        Some(user_timeout_ns.map_or(timer.due_ns, |timeout_ns| timer.due_ns.min(timer.since_ns + timeout_ns)))
    }

    /// Goes back to the oldest segment. Returns false if it is time to give up instead.
    pub fn retransmit(&mut self, user_timeout_ns: Option<u64>, now_ns: u64) -> bool {
        let Some(timer) = self.timer else { return true };
        let max_retries = if self.is_syn_acknowledged() { MAX_RETRIES } else { MAX_SYN_RETRIES };
        let is_too_late = user_timeout_ns.is_some_and(|timeout_ns| now_ns >= timer.since_ns + timeout_ns);
        if is_too_late || timer.unanswered >= max_retries {
            return false;
        }
        let timeouts = timer.timeouts + 1;
        let due_ns = now_ns + self.timeout_ns(timeouts);
        self.timer = Some(Timer { due_ns, timeouts, unanswered: timer.unanswered + 1, ..timer });
        self.next = self.acknowledged;
        // An acknowledgement could now refer to either transmission (Karn's algorithm).
        self.timed = None;
        true
    }

    fn timeout_ns(&self, timeouts: u32) -> u64 {
        let first_ns =
            if self.is_syn_acknowledged() { MIN_TIMEOUT_NS + self.round_trip_ns } else { SYN_TIMEOUT_NS };
        first_ns.saturating_mul(1 << timeouts.min(MAX_RETRIES)).min(MAX_TIMEOUT_NS)
    }

    /// The sequence number after the last written byte.
    fn data_end(&self) -> u64 {
        1 + self.written
    }
}
