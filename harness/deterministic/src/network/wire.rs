//! Carries packets between hosts, with the faults of each link.
//!
//! Each directed link has random streams of its own. So the traffic of one link never changes the delays of another.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use ordalia_nemesis::{CutMode, LinkState, PacketAction, TrafficShaper};
use ordalia_node::NodeId;
use ordalia_store::record::{Framing, Transfer};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use super::packet::{Content, Packet, Payload};
use crate::random::{self, Purpose};
use crate::time::{NEVER, in_ns};
use crate::{Host, LinkCounts};

/// The time that a packet takes on a link without faults. Within a host it takes no time.
const LATENCY_NS: Range<u64> = 50_000..150_000;

/// A directed link: the sender, and the receiver.
type Ends = (Host, Host);

#[derive(Debug)]
struct Link {
    state: LinkState,
    shaper: TrafficShaper<Packet>,
    counts: LinkCounts,
    /// The packets that a cut of the link's relay holds back.
    held: Vec<Packet>,
    rng: ChaCha8Rng,
    /// When the latest packet arrives. Only a fault lets a packet overtake another.
    last_arrival_ns: u64,
}

/// All links, and the packets on them.
#[derive(Debug, Default)]
pub(super) struct Wire {
    seed: u64,
    /// Whether the links are [relays](super::relay).
    pub is_relayed: bool,
    muted: BTreeSet<Host>,
    links: BTreeMap<Ends, Link>,
    /// The links whose shapers may have packets.
    shaping: BTreeSet<Ends>,
    /// The packets by the time of their arrival, and then by their number.
    in_flight: BTreeMap<(u64, u64), Packet>,
    packets: u64,
    /// The packets with data that have arrived at another host or were dropped, since this list was last emptied.
    pub transmissions: Vec<Transfer>,
}

impl Wire {
    pub fn new(seed: u64) -> Self {
        Self { seed, ..Self::default() }
    }

    /// Replaces the faults of a link.
    pub fn set(&mut self, ends: Ends, state: LinkState, now_ns: u64) {
        // A relay applies its cut when a packet arrives.
        let cut = if self.is_relayed { None } else { state.cut };
        let link = self.link(ends);
        link.state = state;
        link.shaper.set(LinkState { cut, ..state }, Duration::from_nanos(now_ns));
        if state.cut != Some(CutMode::Drop) {
            for packet in std::mem::take(&mut link.held) {
                self.arrive_at(now_ns, packet);
            }
        }
        self.shaping.insert(ends);
    }

    /// Drops a host's packets to its peers. Packets held back by a cut were still in the host's memory, so
    /// they are also lost.
    pub fn mute(&mut self, host: Host) {
        self.muted.insert(host);
        for link in self.links.values_mut() {
            link.held.retain(|packet| packet.ends().0 != host);
        }
    }

    pub fn unmute(&mut self, host: Host) {
        self.muted.remove(&host);
    }

    pub fn counts(&mut self, ends: Ends) -> LinkCounts {
        let link = self.link(ends);
        LinkCounts { shaped: link.shaper.shaped(), ..link.counts }
    }

    pub fn send(&mut self, packet: Packet, now_ns: u64) {
        let ends @ (from, to) = packet.ends();
        if from == to {
            return self.arrive_at(now_ns, packet);
        }
        let is_muted = to != Host::FIRST && self.muted.contains(&from);
        if is_muted || packet.relay.is_none() && !self.passes_filter(&packet, now_ns) {
            return self.note(&packet, None);
        }

        let link = self.link(ends);
        if packet.is_relay_overhead() || link.state.is_clear() && link.shaper.next_time().is_none() {
            self.carry(packet, now_ns);
        } else {
            link.shaper.offer(packet, Duration::from_nanos(now_ns));
            self.shaping.insert(ends);
        }
    }

    /// Applies the cut and the loss of its link to a packet between two networks.
    fn passes_filter(&mut self, packet: &Packet, now_ns: u64) -> bool {
        let link = self.link(packet.ends());
        let state = link.state;
        let is_lost = state.loss > 0.0 && link.rng.random::<f64>() < state.loss;
        if !is_lost && state.cut.is_none() {
            link.counts.passed += 1;
            return true;
        }
        link.counts.dropped += 1;
        // The refusal comes from the link itself, so no fault of the opposite link stops it.
        if state.cut == Some(CutMode::Reject)
            && let Some(refusal) = packet.refusal(now_ns)
        {
            self.arrive_at(now_ns + LATENCY_NS.start, refusal);
        }
        false
    }

    /// Applies the cut of its relay to a packet that has arrived. Returns the packet if it passes.
    fn pass_relay(&mut self, packet: Packet, now_ns: u64) -> Option<Packet> {
        let (Some(relay), Payload::Segment(end, segment)) = (packet.relay, &packet.payload) else {
            return Some(packet);
        };
        // A connection with lines models a one-way channel, so its acknowledgements belong to the same link.
        let link = self.link(if relay.has_lines { (relay.from, relay.to) } else { packet.ends() });
        let Some(cut) = link.state.cut else {
            link.counts.passed += 1;
            if !end.is_client && packet.fresh > 0 {
                link.counts.connections += u64::from(segment.content == Content::Syn);
                link.counts.bytes += packet.fresh_data().len() as u64;
                link.counts.lines += memchr::memchr_iter(b'\n', packet.fresh_data()).count() as u64;
            }
            return Some(packet);
        };
        link.counts.dropped += 1;
        if cut == CutMode::Drop {
            link.held.push(packet);
            return None;
        }

        // The refusal comes from the relay itself, so no cut stops it.
        self.note(&packet, None);
        self.arrive_at(now_ns, Packet { relay: None, ..packet.refusal(now_ns)? });
        None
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
        loop {
            let packet = self.in_flight.first_entry().filter(|first| first.key().0 <= now_ns)?.remove();
            if let Some(packet) = self.pass_relay(packet, now_ns) {
                self.note(&packet, Some(now_ns));
                return Some(packet);
            }
        }
    }

    fn release_shaped(&mut self, now_ns: u64) {
        for ends in std::mem::take(&mut self.shaping) {
            while let Some(release) = self.link(ends).shaper.take_due(Duration::from_nanos(now_ns)) {
                match release {
                    PacketAction::Pass(packet) | PacketAction::Copy(packet) => self.carry(packet, now_ns),
                    PacketAction::Drop(packet) => self.note(&packet, None),
                }
            }
            if self.link(ends).shaper.next_time().is_some() {
                self.shaping.insert(ends);
            }
        }
    }

    /// Lets a packet arrive after the latency of its link.
    fn carry(&mut self, packet: Packet, now_ns: u64) {
        let link = self.link(packet.ends());
        let arrival_ns = link.last_arrival_ns.max(now_ns + link.rng.random_range(LATENCY_NS));
        link.last_arrival_ns = arrival_ns;
        self.arrive_at(arrival_ns, packet);
    }

    fn arrive_at(&mut self, arrival_ns: u64, packet: Packet) {
        self.packets += 1;
        self.in_flight.insert((arrival_ns, self.packets), packet);
    }

    fn note(&mut self, packet: &Packet, arrived_ns: Option<u64>) {
        let (from, to) = packet.ends();
        // A relay loses nothing, so its retransmissions would only look like duplicate messages.
        let data = if packet.relay.is_some() { packet.fresh_data() } else { packet.data() };
        if data.is_empty() || from == to || [from, to].contains(&Host::FIRST) {
            return;
        }
        let framing = match (packet.relay, &packet.payload) {
            (Some(relay), _) if relay.has_lines => Framing::Lines,
            (Some(_), _) => Framing::Stream,
            (None, Payload::Segment(_, segment)) => Framing::Segment(segment.sequence as u32),
            (None, _) => Framing::Datagram,
        };
        self.transmissions.push(Transfer {
            from: Some(NodeId::new(from.0)),
            to: Some(NodeId::new(to.0)),
            ports: (packet.source.port(), packet.destination.port()),
            framing,
            sent_ns: packet.sent_ns,
            arrived_ns,
            length: data.len() as u32,
            payload: data.to_vec(),
        });
    }

    fn link(&mut self, ends: Ends) -> &mut Link {
        let (from, to) = ends;
        self.links.entry(ends).or_insert_with(|| Link {
            state: LinkState::default(),
            shaper: TrafficShaper::new(self.seed, Purpose::Faults(from, to).number()),
            counts: LinkCounts::default(),
            held: Vec::new(),
            rng: random::stream(self.seed, Purpose::Latency(from, to)),
            last_arrival_ns: 0,
        })
    }
}
