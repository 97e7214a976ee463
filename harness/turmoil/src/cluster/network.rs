//! The simulated links. turmoil holds every packet, and this module decides when to deliver it.
//!
//! turmoil's own latencies and `hold` apply to both directions of a link, and its `partition` drops TCP
//! segments without retransmitting them. Delivering packets individually enables one-way partitions, one-way
//! delays and tracing.

use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;

use ordalia::history::nanos;
use ordalia::node::NodeId;
use ordalia_nemesis::{Link, LinkChange, LinkState, compose};
use ordalia_sim::{Environment, Rng, SimSettings, TraceEventKind};
use ordalia_store::record::LinkTotals;
use turmoil::{Protocol, Segment, SentRef, Sim};

use super::calls::CLIENTS;
use super::log::{Log, TICK};

/// How many bytes of a packet the trace shows.
const SHOWN_BYTES: usize = 160;

/// All links between the nodes, and to the clients.
pub(super) struct Network {
    /// For each pair of hosts, the packets that turmoil holds. Both are in turmoil's order.
    held: Vec<VecDeque<Packet>>,
    paths: Paths,
}

/// A packet on its way.
struct Packet {
    number: u64,
    /// `None` from and to the clients.
    link: Option<Link>,
    /// When it arrives if its link is not cut.
    due_ns: u64,
}

struct Paths {
    nodes: BTreeMap<IpAddr, NodeId>,
    links: BTreeMap<Link, Path>,
    environment: Environment,
    rng: Rng,
    last_number: u64,
}

/// One direction between two nodes.
#[derive(Default)]
struct Path {
    /// The current changes, by the number of their fault.
    changes: BTreeMap<u64, LinkChange>,
    state: LinkState,
    /// The number of packets that were sent during a fault.
    affected: u64,
    totals: LinkTotals,
}

impl Network {
    /// Takes over all links of a simulation that has all its hosts.
    pub(super) fn new(sim: &Sim<'_>, settings: &SimSettings) -> Self {
        let nodes = BTreeMap::from_iter(
            NodeId::all(settings.nodes()).into_iter().map(|id| (sim.lookup(id.to_string()), id)),
        );
        let hosts = Vec::from_iter(nodes.keys().copied().chain([sim.lookup(CLIENTS)]));
        let mut held = Vec::new();
        for (index, host) in hosts.iter().enumerate() {
            for other in &hosts[..index] {
                sim.hold(*host, *other);
                held.push(VecDeque::new());
            }
        }
        let environment = settings.environment;
        let rng = Rng::for_setting(settings.seed, "network");
        Self { held, paths: Paths { nodes, links: BTreeMap::new(), environment, rng, last_number: 0 } }
    }

    /// Notes the packets that were sent in the last step, and lets those arrive that are due in the next.
    pub(super) fn deliver(&mut self, sim: &Sim<'_>, log: &mut Log) {
        sim.links(|links| {
            for (link, held) in links.zip(&mut self.held) {
                // Those that stay move from the front to the back, so the order is kept.
                let known = held.len();
                for (index, sent) in link.enumerate() {
                    let packet = if index < known { held.pop_front() } else { None };
                    let packet = packet.unwrap_or_else(|| self.paths.send(&sent, log));
                    if self.paths.arrives(&packet, log) { sent.deliver() } else { held.push_back(packet) }
                }
            }
        });
    }

    /// Applies the change of a fault to some links, or takes it back with `None`.
    pub(super) fn change(&mut self, links: &[Link], fault: u64, change: Option<LinkChange>) {
        for link in links {
            let path = self.paths.links.entry(*link).or_default();
            path.changes.remove(&fault);
            path.changes.extend(change.map(|change| (fault, change)));
            path.state = compose(&Vec::from_iter(path.changes.values().copied()));
        }
    }

    /// The number of packets that were sent on these links during any fault so far.
    pub(super) fn affected(&self, links: &[Link]) -> u64 {
        links.iter().filter_map(|link| self.paths.links.get(link)).map(|path| path.affected).sum()
    }

    pub(super) fn totals(&self) -> Vec<LinkTotals> {
        let named = |(link, path): (&Link, &Path)| LinkTotals {
            from: link.from.to_string(),
            to: link.to.to_string(),
            ..path.totals.clone()
        };
        self.paths.links.iter().map(named).collect()
    }
}

impl Paths {
    /// Numbers and records a new packet, and samples its latency.
    fn send(&mut self, sent: &SentRef<'_>, log: &mut Log) -> Packet {
        self.last_number += 1;
        let number = self.last_number;
        let (source, destination) = sent.pair();
        log.run.effort.events += 1;
        log.digest((source, destination, payload(sent.protocol()).map(crc32fast::hash)));
        let ends = self.nodes.get(&source.ip()).zip(self.nodes.get(&destination.ip()));
        let Some(link) = ends.map(|(from, to)| Link { from: *from, to: *to }) else {
            return Packet {
                number,
                link: None,
                due_ns: log.now_ns() + self.rng.latency(self.environment.client),
            };
        };
        log.trace(|| TraceEventKind::Sent {
            node: link.from,
            to: link.to,
            message: number,
            text: text(sent.protocol()),
        });
        let path = self.links.entry(link).or_default();
        path.count(sent.protocol());
        if path.state.cut.is_some() && matches!(sent.protocol(), Protocol::Udp(_)) {
            // Datagrams are never retransmitted. turmoil cannot drop a single packet, so this one is held
            // forever.
            log.trace(|| TraceEventKind::Lost { node: link.from, to: link.to, message: number });
            path.totals.dropped += 1;
            return Packet { number, link: Some(link), due_ns: u64::MAX };
        }
        let delay_ms = path.state.delay_ms.saturating_add(self.rng.up_to(path.state.jitter_ms));
        let latency_ns =
            self.rng.latency(self.environment.link).saturating_add(delay_ms.saturating_mul(1_000_000));
        Packet { number, link: Some(link), due_ns: log.now_ns().saturating_add(latency_ns) }
    }

    /// Whether a packet arrives in the next step. If so, that is recorded.
    fn arrives(&self, packet: &Packet, log: &mut Log) -> bool {
        let is_cut = |link: Link| self.links.get(&link).is_some_and(|path| path.state.cut.is_some());
        if packet.due_ns >= log.now_ns() + nanos(TICK) || packet.link.is_some_and(is_cut) {
            return false;
        }
        if let Some(Link { from, to }) = packet.link {
            log.run.effort.messages += 1;
            log.trace(|| TraceEventKind::Received { node: to, from, message: packet.number });
        }
        true
    }
}

impl Path {
    fn count(&mut self, packet: &Protocol) {
        self.affected += u64::from(!self.state.is_clear());
        self.totals.connections += u64::from(matches!(packet, Protocol::Tcp(Segment::Syn(_))));
        if let Some(bytes) = payload(packet) {
            self.totals.messages += 1;
            self.totals.bytes += bytes.len() as u64;
        }
    }
}

fn payload(packet: &Protocol) -> Option<&[u8]> {
    match packet {
        Protocol::Tcp(Segment::Data(_, bytes)) => Some(bytes),
        Protocol::Udp(datagram) => Some(&datagram.0),
        Protocol::Tcp(_) => None,
    }
}

/// A packet for the trace. A long one ends with a checksum, so that two runs differ at the packet that differs.
fn text(packet: &Protocol) -> String {
    let Some(bytes) = payload(packet) else { return packet.to_string() };
    let shown = bytes[..bytes.len().min(SHOWN_BYTES)].escape_ascii().to_string().replace("\\\"", "\"");
    match bytes.len() {
        ..=SHOWN_BYTES => shown,
        length => format!("{shown}… ({length} bytes, CRC {:08x})", crc32fast::hash(bytes)),
    }
}
