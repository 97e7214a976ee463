//! Decides when to forward each packet on a link, and whether to duplicate it. Performs no I/O and does not
//! read a clock.
//!
//! As with `tc netem`, each packet is delayed independently, so jitter also reorders packets. Times are
//! relative to an arbitrary fixed origin.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use crate::LinkState;

/// How long a reordered packet waits for the next packet to overtake it.
const REORDER_TIMEOUT: Duration = Duration::from_millis(50);

/// The maximum number of packets that a link captures for replay. Only the earliest are kept, so that they are stale by
/// the time they are replayed.
const MAX_CAPTURED: usize = 16;

/// The fraction of delayed TCP segments that are split in two, and the time between the parts.
const SPLIT_PROBABILITY: f64 = 0.2;
const SPLIT_GAP: Duration = Duration::from_millis(4);

/// The packet interface that a [`TrafficShaper`] requires.
pub trait ShaperPacket: Clone {
    /// Returns the packet's size on the wire, in bytes.
    fn size(&self) -> usize;

    /// Returns true if this is an IP fragment. Reassembly hides reordered and duplicated fragments from the receiver,
    /// so they are not counted as such, and are not captured for replay.
    fn is_fragment(&self) -> bool {
        false
    }

    /// Returns the number of TCP payload bytes in the packet.
    fn stream_bytes(&self) -> usize {
        0
    }

    /// Returns the segment truncated to its first `length` [stream bytes](Self::stream_bytes).
    fn prefix(&self, _length: usize) -> Option<Self> {
        None
    }
}

/// The action to take when a packet is due.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PacketAction<P> {
    /// The packet is forwarded.
    Pass(P),
    /// The packet is dropped, because its link was cut while it was queued.
    Drop(P),
    /// An extra packet is sent: a duplicate, or the first part of a split segment.
    Copy(P),
}

/// Counts of the packets on a link that faults have affected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShaperStats {
    /// The number of delayed packets.
    pub delayed: u64,
    /// The number of packets overtaken by the next packet.
    pub overtaken: u64,
    /// The number of packets immediately followed by a duplicate.
    pub duplicated: u64,
    /// The number of packets redelivered when a fault was healed.
    pub replayed: u64,
}

/// A packet's position in the queue: its due time, and a sequence number to break ties.
type QueueKey = (Duration, u64);

/// The packet queue for one directed link.
#[derive(Debug)]
pub struct TrafficShaper<P> {
    state: LinkState,
    shaped: ShaperStats,
    /// When a bandwidth-limited link finishes sending its queued packets. `None` before the first packet.
    free_at: Option<Duration>,
    /// The time from the first part to the second part of the most recently split segment.
    split_gap: Range<Duration>,
    /// The packet that is waiting to be overtaken.
    postponed: Option<QueueKey>,
    /// The packets captured for replay.
    captured: Vec<P>,
    waiting: BTreeMap<QueueKey, PacketAction<P>>,
    sequence: u64,
    rng: ChaCha8Rng,
}

impl<P: ShaperPacket> TrafficShaper<P> {
    /// Creates a fault-free link. Links that share a `seed` make independent random choices if `link_number` differs.
    pub fn new(seed: u64, link_number: u64) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        rng.set_stream(link_number);
        Self {
            state: LinkState::default(),
            shaped: ShaperStats::default(),
            free_at: None,
            split_gap: Range::default(),
            postponed: None,
            captured: Vec::new(),
            waiting: BTreeMap::new(),
            sequence: 0,
            rng,
        }
    }

    /// Updates the link's faults. Unless bandwidth is limited, queued packets are rescheduled so that none waits longer
    /// than the new delay.
    pub fn set(&mut self, state: LinkState, now: Duration) {
        self.state = state;
        if state.bandwidth.is_none() {
            self.free_at = None;
            let latest = now + Duration::from_millis(state.delay_ms.saturating_add(state.jitter_ms));
            for ((_, number), action) in self.waiting.split_off(&(latest, u64::MAX)) {
                self.waiting.insert((latest, number), action);
            }
        }

        // Once no replay fault is active, redeliver the captured packets.
        if state.replay == 0.0 {
            for packet in std::mem::take(&mut self.captured) {
                self.shaped.replayed += u64::from(state.cut.is_none());
                self.enqueue(now, PacketAction::Copy(packet));
            }
        }
    }

    /// Returns the counts of affected packets so far.
    pub fn shaped(&self) -> ShaperStats {
        self.shaped
    }

    /// Enqueues an incoming packet.
    pub fn offer(&mut self, packet: P, now: Duration) {
        let jitter = Duration::from_millis(self.state.jitter_ms).mul_f64(self.rng.random());
        let due = self.transmit(packet.size(), now) + Duration::from_millis(self.state.delay_ms) + jitter;
        self.shaped.delayed += u64::from(due > now);
        let due = if due > now { self.split(&packet, due) } else { due };
        let is_whole = !packet.is_fragment();

        let overtaken = self.postponed.take().and_then(|key| self.waiting.remove(&key));
        if overtaken.is_none() && self.happens(self.state.reorder) {
            self.postponed = Some(self.enqueue(due + REORDER_TIMEOUT, PacketAction::Pass(packet.clone())));
        } else {
            self.enqueue(due, PacketAction::Pass(packet.clone()));
        }
        if let Some(action) = overtaken {
            self.shaped.overtaken += u64::from(is_whole);
            self.enqueue(due, action);
        }

        if self.happens(self.state.duplicate) {
            self.shaped.duplicated += u64::from(is_whole);
            self.enqueue(due, PacketAction::Copy(packet.clone()));
        }
        if is_whole && self.captured.len() < MAX_CAPTURED && self.happens(self.state.replay) {
            self.captured.push(packet);
        }
    }

    /// Occasionally sends the first part of a TCP segment ahead of the whole segment, so that the receiver reads an
    /// incomplete message. TCP discards the bytes that arrive twice. Returns when the whole segment is due.
    fn split(&mut self, packet: &P, due: Duration) -> Duration {
        // Later packets must not overtake the second part.
        if self.split_gap.contains(&due) {
            return self.split_gap.end;
        }
        if packet.stream_bytes() < 2 || !self.happens(SPLIT_PROBABILITY) {
            return due;
        }
        let Some(prefix) = packet.prefix(self.rng.random_range(1..packet.stream_bytes())) else { return due };
        self.enqueue(due, PacketAction::Copy(prefix));
        self.split_gap = due..due + SPLIT_GAP;
        self.split_gap.end
    }

    /// Returns when the next packet is due, or `None` if the queue is empty.
    pub fn next_time(&self) -> Option<Duration> {
        self.waiting.keys().next().map(|(due, _)| *due)
    }

    /// Takes the next packet that is due.
    pub fn take_due(&mut self, now: Duration) -> Option<PacketAction<P>> {
        loop {
            let action = self.waiting.first_entry().filter(|first| first.key().0 <= now)?.remove();
            match (action, self.state.cut) {
                (action, None) => return Some(action),
                (PacketAction::Pass(packet) | PacketAction::Drop(packet), Some(_)) => {
                    return Some(PacketAction::Drop(packet));
                }
                (PacketAction::Copy(_), Some(_)) => {}
            }
        }
    }

    /// Applies the bandwidth limit, and returns when a packet of this size will have been transmitted.
    fn transmit(&mut self, bytes: usize, now: Duration) -> Duration {
        let Some(bytes_per_s) = self.state.bandwidth else { return now };
        let start = match self.free_at {
            Some(free_at) => free_at.max(now),
            None => now + Duration::from_millis(self.state.jam_ms),
        };
        *self.free_at.insert(start + Duration::from_secs_f64(bytes as f64 / bytes_per_s.max(1) as f64))
    }

    fn enqueue(&mut self, due: Duration, action: PacketAction<P>) -> QueueKey {
        self.sequence += 1;
        self.waiting.insert((due, self.sequence), action);
        (due, self.sequence)
    }

    fn happens(&mut self, probability: f64) -> bool {
        self.rng.random::<f64>() < probability
    }
}

#[cfg(test)]
mod tests {
    use super::PacketAction::{Copy, Drop, Pass};
    use super::*;
    use crate::{CutMode, LinkChange, compose};

    impl ShaperPacket for u8 {
        fn size(&self) -> usize {
            100
        }
    }

    /// A link that received packets 0, 1 and 2, of 100 bytes each, at time 0.
    struct TestLink(TrafficShaper<u8>);

    impl TestLink {
        fn under(change: LinkChange) -> Self {
            let mut test = Self(TrafficShaper::new(1, 0));
            test.set(0, &[change]);
            for packet in 0..3 {
                test.0.offer(packet, Duration::ZERO);
            }
            test
        }

        fn set(&mut self, ms: u64, changes: &[LinkChange]) {
            self.0.set(compose(changes), Duration::from_millis(ms));
        }

        fn until(&mut self, ms: u64) -> Vec<PacketAction<u8>> {
            std::iter::from_fn(|| self.0.take_due(Duration::from_millis(ms))).collect()
        }
    }

    #[test]
    fn delay_preserves_order_and_jitter_is_bounded() {
        let mut test = TestLink::under(LinkChange::Delay { delay_ms: 10, jitter_ms: 0 });
        assert_eq!([test.until(9), test.until(10)], [vec![], vec![Pass(0), Pass(1), Pass(2)]]);
        assert_eq!(test.0.shaped(), ShaperStats { delayed: 3, ..ShaperStats::default() });
        let mut test = TestLink::under(LinkChange::Delay { delay_ms: 10, jitter_ms: 20 });
        assert_eq!([test.until(10).len(), test.until(30).len()], [0, 3]);
    }

    #[test]
    fn bandwidth_limit_queues_packets_until_healed() {
        let mut test = TestLink::under(LinkChange::Jam { bytes_per_s: 1000, jam_ms: 500 });
        assert_eq!([test.until(599), test.until(601)], [vec![], vec![Pass(0)]]);
        test.set(610, &[]);
        assert_eq!(test.until(610), [Pass(1), Pass(2)]);
    }

    #[test]
    fn reordered_packet_is_overtaken_or_times_out() {
        let mut test = TestLink::under(LinkChange::Reorder(1.0));
        assert_eq!([test.until(0), test.until(50)], [vec![Pass(1), Pass(0)], vec![Pass(2)]]);
        assert_eq!(test.0.shaped().overtaken, 1);
    }

    #[test]
    fn duplicates_are_immediate_and_replays_wait_for_the_heal() {
        assert_eq!(TestLink::under(LinkChange::Duplicate(1.0)).until(0)[..2], [Pass(0), Copy(0)]);
        let mut test = TestLink::under(LinkChange::Replay(1.0));
        assert_eq!(test.until(100), [Pass(0), Pass(1), Pass(2)]);
        test.set(100, &[]);
        assert_eq!(test.until(100), [Copy(0), Copy(1), Copy(2)]);
    }

    #[test]
    fn cut_drops_queued_packets() {
        let mut test = TestLink::under(LinkChange::Duplicate(1.0));
        test.set(0, &[LinkChange::Cut(CutMode::Drop)]);
        assert_eq!(test.until(0), [Drop(0), Drop(1), Drop(2)]);
    }
}
