//! Carries packets between hosts, with the faults of each link.
//!
//! Each directed link has random streams of its own. So the traffic of one link never changes the delays of another.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use ordalia_nemesis::{CutMode, LinkState, Release, Shaper};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use super::packet::Packet;
use crate::random::{self, Purpose};
use crate::time::{NEVER, in_ns};
use crate::{Host, LinkCounts, Transmission};

/// The time that a packet takes on a link without faults. Within a host it takes no time.
const LATENCY_NS: Range<u64> = 50_000..150_000;

/// A directed link: the sender, and the receiver.
type Ends = (Host, Host);

#[derive(Debug)]
struct Link {
    state: LinkState,
    shaper: Shaper<Packet>,
    passed: u64,
    dropped: u64,
    rng: ChaCha8Rng,
    /// When the latest packet arrives. Only a fault lets a packet overtake another.
    last_arrival_ns: u64,
}

/// All links, and the packets on them.
#[derive(Debug, Default)]
pub(super) struct Wire {
    seed: u64,
    links: BTreeMap<Ends, Link>,
    /// The links whose shapers may have packets.
    shaping: BTreeSet<Ends>,
    /// The packets by the time of their arrival, and then by their number.
    in_flight: BTreeMap<(u64, u64), Packet>,
    packets: u64,
    /// The packets with data that have arrived at another host or were dropped, since this list was last emptied.
    pub transmissions: Vec<Transmission>,
}

impl Wire {
    pub fn new(seed: u64) -> Self {
        Self { seed, ..Self::default() }
    }

    /// Replaces the faults of a link.
    pub fn set(&mut self, ends: Ends, state: LinkState, now_ns: u64) {
        let link = self.link(ends);
        link.state = state;
        link.shaper.set(state, Duration::from_nanos(now_ns));
        self.shaping.insert(ends);
    }

    pub fn counts(&mut self, ends: Ends) -> LinkCounts {
        let link = self.link(ends);
        LinkCounts { passed: link.passed, dropped: link.dropped, shaped: link.shaper.shaped() }
    }

    pub fn send(&mut self, packet: Packet, now_ns: u64) {
        let ends = (packet.from, packet.to);
        if packet.from == packet.to {
            return self.arrive_at(now_ns, packet);
        }

        let link = self.link(ends);
        let state = link.state;
        let is_lost = state.loss > 0.0 && link.rng.random::<f64>() < state.loss;
        if is_lost || state.cut.is_some() {
            link.dropped += 1;
            self.note(&packet, None);
            // The refusal comes from the link itself, so no fault of the opposite link stops it.
            if state.cut == Some(CutMode::Reject)
                && let Some(refusal) = packet.refusal(now_ns)
            {
                self.arrive_at(now_ns + LATENCY_NS.start, refusal);
            }
            return;
        }

        link.passed += 1;
        if state.is_clear() && link.shaper.next_time().is_none() {
            self.carry(packet, now_ns);
        } else {
            link.shaper.offer(packet, Duration::from_nanos(now_ns));
            self.shaping.insert(ends);
        }
    }

    /// When the next packet leaves a shaper or arrives.
    pub fn next_time_ns(&self) -> u64 {
        let mut next_ns = self.in_flight.keys().next().map_or(NEVER, |(arrival_ns, _)| *arrival_ns);
        for ends in &self.shaping {
            let due = self.links.get(ends).and_then(|link| link.shaper.next_time());
            next_ns = next_ns.min(due.map_or(NEVER, in_ns));
        }
        next_ns
    }

    /// Takes the next packet that has arrived.
    pub fn take_arrived(&mut self, now_ns: u64) -> Option<Packet> {
        self.release_shaped(now_ns);
        let packet = self.in_flight.first_entry().filter(|first| first.key().0 <= now_ns)?.remove();
        self.note(&packet, Some(now_ns));
        Some(packet)
    }

    fn release_shaped(&mut self, now_ns: u64) {
        for ends in std::mem::take(&mut self.shaping) {
            while let Some(release) = self.link(ends).shaper.take_due(Duration::from_nanos(now_ns)) {
                match release {
                    Release::Pass(packet) | Release::Copy(packet) => self.carry(packet, now_ns),
                    Release::Drop(packet) => self.note(&packet, None),
                }
            }
            if self.link(ends).shaper.next_time().is_some() {
                self.shaping.insert(ends);
            }
        }
    }

    /// Lets a packet arrive after the latency of its link.
    fn carry(&mut self, packet: Packet, now_ns: u64) {
        let link = self.link((packet.from, packet.to));
        let arrival_ns = link.last_arrival_ns.max(now_ns + link.rng.random_range(LATENCY_NS));
        link.last_arrival_ns = arrival_ns;
        self.arrive_at(arrival_ns, packet);
    }

    fn arrive_at(&mut self, arrival_ns: u64, packet: Packet) {
        self.packets += 1;
        self.in_flight.insert((arrival_ns, self.packets), packet);
    }

    fn note(&mut self, packet: &Packet, arrived_ns: Option<u64>) {
        let is_between_nodes = packet.from != packet.to && ![packet.from, packet.to].contains(&Host::FIRST);
        let bytes = packet.data().len() as u64;
        if is_between_nodes && bytes > 0 {
            let sent_ns = packet.sent_ns;
            self.transmissions.push(Transmission {
                from: packet.from,
                to: packet.to,
                sent_ns,
                arrived_ns,
                bytes,
            });
        }
    }

    fn link(&mut self, ends: Ends) -> &mut Link {
        let (from, to) = ends;
        self.links.entry(ends).or_insert_with(|| Link {
            state: LinkState::default(),
            shaper: Shaper::new(self.seed, Purpose::Faults(from, to).number()),
            passed: 0,
            dropped: 0,
            rng: random::stream(self.seed, Purpose::Latency(from, to)),
            last_arrival_ns: 0,
        })
    }
}
