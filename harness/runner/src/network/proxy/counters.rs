//! Per-link traffic counters, used as fault evidence and in reports.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

/// A link's traffic totals since the network started. A message is counted when its newline arrives.
///
/// Whenever the proxy is idle, the following holds for both messages and bytes: offered + duplicated =
/// delivered + dropped + discarded + held.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LinkCounters {
    /// Messages read from the sender.
    pub offered_messages: u64,
    /// Bytes read from the sender.
    pub offered_bytes: u64,
    /// Messages written to the receiver.
    pub delivered_messages: u64,
    /// Bytes written to the receiver.
    pub delivered_bytes: u64,
    /// Messages dropped by the rule.
    pub dropped_messages: u64,
    /// Bytes dropped by the rule.
    pub dropped_bytes: u64,
    /// Messages duplicated by the rule.
    pub duplicated_messages: u64,
    /// Bytes duplicated by the rule.
    pub duplicated_bytes: u64,
    /// Messages that were swapped with the next one.
    pub reordered_messages: u64,
    /// Messages that were lost because their connection ended.
    pub discarded_messages: u64,
    /// Bytes that were lost because their connection ended.
    pub discarded_bytes: u64,
    /// Messages that have been read but not yet written, excluding any in socket buffers.
    pub held_messages: u64,
    /// Bytes that have been read but not yet written.
    pub held_bytes: u64,
    /// Bytes from the receiver back to the sender.
    pub returned_bytes: u64,
    /// Connections accepted from the sender, including those that were then reset.
    pub connections_accepted: u64,
    /// Open connections, including those stalled by a cut.
    pub connections_open: u64,
    /// Connections reset by the rule.
    pub connections_rejected: u64,
    /// Connections reset because the receiver could not be reached.
    pub connections_unreachable: u64,
}

/// A message count paired with a byte count.
#[derive(Debug, Default)]
pub(crate) struct Tally {
    messages: AtomicU64,
    bytes: AtomicU64,
}

impl Tally {
    pub fn add(&self, messages: u64, bytes: usize) {
        self.messages.fetch_add(messages, Relaxed);
        self.bytes.fetch_add(bytes as u64, Relaxed);
    }

    pub fn subtract(&self, messages: u64, bytes: usize) {
        self.messages.fetch_sub(messages, Relaxed);
        self.bytes.fetch_sub(bytes as u64, Relaxed);
    }

    fn read(&self) -> (u64, u64) {
        (self.messages.load(Relaxed), self.bytes.load(Relaxed))
    }
}

/// The live counters for one direction. They are individually atomic, so a snapshot may be slightly inconsistent.
#[derive(Debug, Default)]
pub(crate) struct Counters {
    pub offered: Tally,
    pub delivered: Tally,
    pub dropped: Tally,
    pub duplicated: Tally,
    pub discarded: Tally,
    pub held: Tally,
    pub reordered: AtomicU64,
    pub accepted: AtomicU64,
    pub open: AtomicU64,
    pub rejected: AtomicU64,
    pub unreachable: AtomicU64,
}

impl Counters {
    /// Combines these request counters with the response counters in `responses`.
    pub fn read(&self, responses: &Self) -> LinkCounters {
        let (_, returned_bytes) = responses.delivered.read();
        let (delivered_messages, delivered_bytes) = self.delivered.read();
        let (dropped_messages, dropped_bytes) = self.dropped.read();
        let (duplicated_messages, duplicated_bytes) = self.duplicated.read();
        let (discarded_messages, discarded_bytes) = self.discarded.read();
        let (held_messages, held_bytes) = self.held.read();
        let (offered_messages, offered_bytes) = self.offered.read();
        LinkCounters {
            offered_messages,
            offered_bytes,
            delivered_messages,
            delivered_bytes,
            dropped_messages,
            dropped_bytes,
            duplicated_messages,
            duplicated_bytes,
            reordered_messages: self.reordered.load(Relaxed),
            discarded_messages,
            discarded_bytes,
            held_messages,
            held_bytes,
            returned_bytes,
            connections_accepted: self.accepted.load(Relaxed),
            connections_open: self.open.load(Relaxed),
            connections_rejected: self.rejected.load(Relaxed),
            connections_unreachable: self.unreachable.load(Relaxed),
        }
    }
}
