//! The network used under the deterministic engine, where this process is the first of the programs that the engine
//! runs.
//!
//! It emulates either the network namespaces (with the same addresses and packet faults) or the proxies (with one
//! [`Relay`] per proxy), so a test behaves the same with or without the engine.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Mutex;

use ordalia_deterministic::{Control, Host, LinkCounts, Relay};
use ordalia_nemesis::{CutMode, Link, LinkChange, LinkState, Outcome};
use ordalia_node::NodeId;
use ordalia_store::record::LinkTotals;

use super::Network;
use super::namespaces::{PacketCounters, Path, PathEndpoint, ShaperStats, address, router_address};
use super::packets::{PacketFaults, PacketRules, client_paths, outcome, passed_packets, path};
use crate::lock;
use crate::target::{BoxedFuture, Transport};

/// A [`Network`] in which each node is a virtual host in the deterministic engine. Clients run on [`Host::FIRST`].
#[derive(Debug)]
pub(crate) struct EmulatedNetwork {
    control: Mutex<Control>,
    links: Vec<Link>,
    /// With [`Transport::Packets`], namespaces are emulated. With any other transport, relays emulate the proxies.
    transport: Transport,
    faults: PacketFaults,
    /// The links affected by each active cut.
    cuts: Mutex<BTreeMap<u64, Vec<Link>>>,
    /// The links that the last heal failed to restore.
    unhealed: Mutex<Vec<Link>>,
}

impl EmulatedNetwork {
    /// Assigns each node its address. Fails outside the engine.
    pub(crate) fn open(nodes: &[NodeId]) -> io::Result<Self> {
        let mut control = Control::open()?;
        let mut links = Vec::new();
        for &from in nodes {
            control.add_address(host(PathEndpoint::Node(from)), address(from))?;
            control.add_address(Host::FIRST, router_address(from))?;
            links.extend(nodes.iter().filter(|to| **to != from).map(|&to| Link { from, to }));
        }
        Ok(Self::new(control, links, Transport::Packets))
    }

    /// Replaces each node's peer addresses with relay addresses. Fails outside the engine.
    pub(crate) fn open_relays(
        peers: &mut BTreeMap<NodeId, BTreeMap<NodeId, SocketAddr>>,
        transport: Transport,
    ) -> io::Result<Self> {
        let mut control = Control::open()?;
        let mut links = Vec::new();
        for (&from, neighbours) in peers {
            for (&to, address) in neighbours {
                *address = control.add_relay(Relay {
                    from: host(PathEndpoint::Node(from)),
                    to: host(PathEndpoint::Node(to)),
                    upstream: *address,
                    has_lines: transport == Transport::Lines,
                })?;
                links.push(Link { from, to });
            }
        }
        Ok(Self::new(control, links, transport))
    }

    fn new(control: Control, links: Vec<Link>, transport: Transport) -> Self {
        Self {
            control: Mutex::new(control),
            links,
            transport,
            faults: PacketFaults::default(),
            cuts: Mutex::default(),
            unhealed: Mutex::default(),
        }
    }

    /// Applies one step of a power loss to each node.
    fn lose_power(&self, nodes: &[NodeId], step: fn(&mut Control, Host) -> io::Result<()>) -> io::Result<()> {
        // With this transport, connections belong to the harness rather than the system under test, so leave them
        // alone.
        if self.transport == Transport::Lines {
            return Ok(());
        }
        for &node in nodes {
            step(&mut lock(&self.control), host(PathEndpoint::Node(node)))?;
        }
        Ok(())
    }

    fn count(&self, Path(from, to): Path) -> io::Result<LinkCounts> {
        lock(&self.control).count(host(from), host(to))
    }
}

fn host(end: PathEndpoint) -> Host {
    match end {
        PathEndpoint::Node(node) => Host(node.number()),
        PathEndpoint::Clients => Host::FIRST,
    }
}

impl PacketRules for EmulatedNetwork {
    fn set<'a>(&'a self, states: &'a [(Path, LinkState)]) -> BoxedFuture<'a, io::Result<()>> {
        Box::pin(async move {
            for (Path(from, to), state) in states {
                lock(&self.control).set_link(host(*from), host(*to), *state)?;
            }
            Ok(())
        })
    }

    fn packets<'a>(&'a self, paths: &'a [Path]) -> BoxedFuture<'a, io::Result<Vec<PacketCounters>>> {
        let read_counts = |path: &Path| {
            self.count(*path).map(|counts| PacketCounters { passed: counts.passed, dropped: counts.dropped })
        };
        Box::pin(std::future::ready(paths.iter().map(read_counts).collect()))
    }

    fn shaped<'a>(&'a self, links: &'a [Link]) -> BoxedFuture<'a, io::Result<Vec<ShaperStats>>> {
        let read_counts = |link: &Link| self.count(path(link)).map(|counts| counts.shaped);
        Box::pin(std::future::ready(links.iter().map(read_counts).collect()))
    }
}

impl Network for EmulatedNetwork {
    fn change_links<'a>(
        &'a self,
        fault: u64,
        links: &'a [Link],
        change: LinkChange,
    ) -> BoxedFuture<'a, Outcome> {
        if let LinkChange::Cut(_) = change {
            lock(&self.cuts).insert(fault, links.to_vec());
        }
        outcome(self.faults.begin(self, fault, links.iter().map(path).collect(), change))
    }

    fn cut_clients<'a>(&'a self, fault: u64, nodes: &'a [NodeId]) -> BoxedFuture<'a, Outcome> {
        if self.transport != Transport::Packets {
            return Box::pin(async { Outcome::failed(super::NO_CLIENT_PROXIES) });
        }
        outcome(self.faults.begin(self, fault, client_paths(nodes), LinkChange::Cut(CutMode::Drop)))
    }

    fn mute<'a>(&'a self, _: u64, nodes: &'a [NodeId]) -> BoxedFuture<'a, io::Result<()>> {
        Box::pin(async { self.lose_power(nodes, Control::mute) })
    }

    fn forget_connections<'a>(&'a self, _: u64, nodes: &'a [NodeId]) -> BoxedFuture<'a, io::Result<()>> {
        Box::pin(async { self.lose_power(nodes, Control::destroy_orphans) })
    }

    fn end(&self, fault: u64) -> BoxedFuture<'_, Outcome> {
        outcome(async move {
            let mut ended = self.faults.end(self, fault).await?;
            // As with a proxy, a cut is effective even on an idle link, provided that the nodes have connected over it.
            for link in lock(&self.cuts).remove(&fault).unwrap_or_default() {
                if self.count(path(&link))?.connections > 0 {
                    ended.effective.get_or_insert(true);
                }
            }
            Ok(ended)
        })
    }

    fn totals(&self) -> Vec<LinkTotals> {
        if self.transport == Transport::Packets {
            return Vec::new();
        }
        let total = |link: &Link| {
            let counts = self.count(path(link)).unwrap_or_default();
            LinkTotals {
                from: link.from.to_string(),
                to: link.to.to_string(),
                messages: counts.lines,
                bytes: counts.bytes,
                connections: counts.connections,
                ..LinkTotals::default()
            }
        };
        self.links.iter().map(total).collect()
    }

    fn activity(&self) -> BoxedFuture<'_, BTreeMap<Link, u64>> {
        Box::pin(passed_packets(self, &self.links))
    }

    fn heal(&self) -> BoxedFuture<'_, ()> {
        let mut unhealed = Vec::new();
        for &link in &self.links {
            let Path(from, to) = path(&link);
            if lock(&self.control).set_link(host(from), host(to), LinkState::default()).is_err() {
                unhealed.push(link);
            }
        }
        *lock(&self.unhealed) = unhealed;
        Box::pin(async {})
    }

    /// Returns the links whose faults the last heal failed to clear. No probing is needed, because an emulated link
    /// works as soon as its faults are cleared.
    fn broken_links(&self) -> BoxedFuture<'_, Vec<Link>> {
        Box::pin(std::future::ready(lock(&self.unhealed).clone()))
    }
}
