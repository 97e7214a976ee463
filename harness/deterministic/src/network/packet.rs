//! Packets exchanged between sockets.

use std::net::SocketAddr;

use ordalia_nemesis::ShaperPacket;

use crate::{Host, Relay};

/// The bytes that the headers of IP and TCP add to each packet.
const HEADER_BYTES: usize = 52;

/// A packet on its way from one host to another, or within a host.
#[derive(Clone, Debug)]
pub(super) struct Packet {
    pub from: Host,
    pub to: Host,
    pub source: SocketAddr,
    pub destination: SocketAddr,
    pub sent_ns: u64,
    pub payload: Payload,
    /// The relay of its connection.
    pub relay: Option<Relay>,
    /// The number of trailing sequence numbers that are being sent for the first time.
    pub fresh: usize,
}

#[derive(Clone, Debug)]
pub(super) enum Payload {
    /// A segment for one end of a TCP connection.
    Segment(End, Segment),
    Datagram(Vec<u8>),
    /// The response to a datagram that no socket accepted (ICMP "port unreachable").
    Unreachable,
}

/// One end of a TCP connection. Each attempt to connect has a new number, so a late packet of an old connection is never taken
/// for a part of a new one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct End {
    pub connection: u64,
    pub is_client: bool,
}

/// A TCP segment. The SYN has sequence number 0, and stream bytes are numbered from 1.
#[derive(Clone, Debug)]
pub(super) struct Segment {
    pub sequence: u64,
    pub content: Content,
    /// The next sequence number that the sender expects.
    pub acknowledged: u64,
    /// The first sequence number for which the sender has no room.
    pub window_end: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Content {
    Syn,
    Data(Vec<u8>),
    Fin,
    /// Nothing but the acknowledgement and the window.
    Ack,
    /// A request for an acknowledgement, which keep-alive sends.
    Probe,
    Reset,
}

impl End {
    pub fn other(self) -> Self {
        Self { is_client: !self.is_client, ..self }
    }
}

impl Segment {
    pub const RESET: Self = Self { sequence: 0, content: Content::Reset, acknowledged: 0, window_end: 0 };

    /// The sequence number after its content.
    pub fn end(&self) -> u64 {
        match &self.content {
            Content::Data(bytes) => self.sequence + bytes.len() as u64,
            Content::Syn | Content::Fin => self.sequence + 1,
            Content::Ack | Content::Probe | Content::Reset => self.sequence,
        }
    }
}

impl Packet {
    /// The sender and the receiver of the link on which it travels.
    pub fn ends(&self) -> (Host, Host) {
        match (self.relay, &self.payload) {
            (Some(relay), Payload::Segment(End { is_client: true, .. }, _)) => (relay.to, relay.from),
            (Some(relay), _) => (relay.from, relay.to),
            (None, _) => (self.from, self.to),
        }
    }

    /// Whether it is a segment that a proxy's kernel would handle by itself, without a delay.
    pub fn is_relay_overhead(&self) -> bool {
        let Payload::Segment(_, segment) = &self.payload else { return false };
        self.relay.is_some() && matches!(segment.content, Content::Syn | Content::Ack | Content::Probe)
    }

    /// Returns the part of the data that is not a retransmission.
    pub fn fresh_data(&self) -> &[u8] {
        &self.data()[self.data().len().saturating_sub(self.fresh)..]
    }

    /// The bytes that a program has sent in this packet.
    pub fn data(&self) -> &[u8] {
        match &self.payload {
            Payload::Segment(_, Segment { content: Content::Data(bytes), .. }) | Payload::Datagram(bytes) => {
                bytes
            }
            _ => &[],
        }
    }

    /// Returns the packet that notifies the sender of a rejection. A rejection never triggers another
    /// rejection.
    pub fn refusal(&self, now_ns: u64) -> Option<Self> {
        let payload = match &self.payload {
            Payload::Segment(_, Segment { content: Content::Reset, .. }) | Payload::Unreachable => {
                return None;
            }
            Payload::Segment(end, _) => Payload::Segment(end.other(), Segment::RESET),
            Payload::Datagram(_) => Payload::Unreachable,
        };
        Some(Self {
            from: self.to,
            to: self.from,
            source: self.destination,
            destination: self.source,
            sent_ns: now_ns,
            payload,
            relay: self.relay,
            fresh: 0,
        })
    }
}

impl ShaperPacket for Packet {
    fn size(&self) -> usize {
        // A proxy sees neither headers nor retransmissions.
        if self.relay.is_some() { self.fresh } else { HEADER_BYTES + self.data().len() }
    }

    fn stream_bytes(&self) -> usize {
        if matches!(self.payload, Payload::Segment(..)) { self.data().len() } else { 0 }
    }

    fn prefix(&self, length: usize) -> Option<Self> {
        let mut prefix = Self { fresh: 0, ..self.clone() };
        let Payload::Segment(_, Segment { content: Content::Data(bytes), .. }) = &mut prefix.payload else {
            return None;
        };
        bytes.truncate(length);
        Some(prefix)
    }
}
