//! The network of the deterministic engine, in which this process is the first guest.
//!
//! It has the addresses of the network namespaces, and the same faults of packets. So a test means the same in both.

use std::io;
use std::sync::Mutex;

use ordalia_deterministic::{Control, Host, LinkCounts};
use ordalia_nemesis::{CutMode, Link, LinkChange, LinkState, Outcome};
use ordalia_node::NodeId;

use super::Network;
use super::namespaces::{End, Packets, Path, Shaped, address, router_address};
use super::packets::{PacketFaults, PacketRules, outcome, path, paths_of_clients};
use crate::lock;
use crate::target::Async;

/// The [`Network`] of nodes that are hosts of the deterministic engine. The clients are on its first host.
#[derive(Debug)]
pub(crate) struct EmulatedNetwork {
    control: Mutex<Control>,
    links: Vec<Link>,
    faults: PacketFaults,
    /// The links whose faults the last heal could not remove.
    unhealed: Mutex<Vec<Link>>,
}

impl EmulatedNetwork {
    /// Gives each node its address. Fails outside of the engine.
    pub(crate) fn open(nodes: &[NodeId]) -> io::Result<Self> {
        let mut control = Control::open()?;
        let mut links = Vec::new();
        for &from in nodes {
            control.add_address(host(End::Node(from)), address(from))?;
            control.add_address(Host::FIRST, router_address(from))?;
            links.extend(nodes.iter().filter(|to| **to != from).map(|&to| Link { from, to }));
        }
        Ok(Self {
            control: Mutex::new(control),
            links,
            faults: PacketFaults::default(),
            unhealed: Mutex::default(),
        })
    }

    fn count(&self, Path(from, to): Path) -> io::Result<LinkCounts> {
        lock(&self.control).count(host(from), host(to))
    }
}

fn host(end: End) -> Host {
    match end {
        End::Node(node) => Host(node.number()),
        End::Clients => Host::FIRST,
    }
}

impl PacketRules for EmulatedNetwork {
    fn set<'a>(&'a self, states: &'a [(Path, LinkState)]) -> Async<'a, io::Result<()>> {
        Box::pin(async move {
            for (Path(from, to), state) in states {
                lock(&self.control).set_link(host(*from), host(*to), *state)?;
            }
            Ok(())
        })
    }

    fn packets<'a>(&'a self, paths: &'a [Path]) -> Async<'a, io::Result<Vec<Packets>>> {
        let of = |path: &Path| {
            self.count(*path).map(|counts| Packets { passed: counts.passed, dropped: counts.dropped })
        };
        Box::pin(std::future::ready(paths.iter().map(of).collect()))
    }

    fn shaped<'a>(&'a self, links: &'a [Link]) -> Async<'a, io::Result<Vec<Shaped>>> {
        let of = |link: &Link| self.count(path(link)).map(|counts| counts.shaped);
        Box::pin(std::future::ready(links.iter().map(of).collect()))
    }
}

impl Network for EmulatedNetwork {
    fn change_links<'a>(&'a self, fault: u64, links: &'a [Link], change: LinkChange) -> Async<'a, Outcome> {
        outcome(self.faults.begin(self, fault, links.iter().map(path).collect(), change))
    }

    fn cut_clients<'a>(&'a self, fault: u64, nodes: &'a [NodeId]) -> Async<'a, Outcome> {
        outcome(self.faults.begin(self, fault, paths_of_clients(nodes), LinkChange::Cut(CutMode::Drop)))
    }

    fn mute<'a>(&'a self, fault: u64, nodes: &'a [NodeId]) -> Async<'a, io::Result<()>> {
        Box::pin(self.faults.mute(self, fault, &self.links, nodes))
    }

    fn forget_connections<'a>(&'a self, fault: u64, nodes: &'a [NodeId]) -> Async<'a, io::Result<()>> {
        Box::pin(async move {
            let mut destroyed = Ok(());
            for &node in nodes {
                destroyed = destroyed.and(lock(&self.control).destroy_orphans(host(End::Node(node))));
            }
            // The nodes must not stay muted after an error.
            self.faults.unmute(self, fault).await?;
            destroyed
        })
    }

    fn end(&self, fault: u64) -> Async<'_, Outcome> {
        outcome(self.faults.end(self, fault))
    }

    fn heal(&self) -> Async<'_, ()> {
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

    /// An emulated link has no state but its faults, so it works if the engine has removed them.
    fn broken_links(&self) -> Async<'_, Vec<Link>> {
        Box::pin(std::future::ready(lock(&self.unhealed).clone()))
    }
}
