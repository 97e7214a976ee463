//! The links between real nodes, and between them and the clients. A [`Network`] injects faults into them.
//!
//! On this machine, [`ProxyNetwork`] has a TCP proxy on each link, and [`NamespaceNetwork`] a packet filter between network
//! namespaces. Nodes on hosts and in containers each get a [`filter`]. The deterministic engine emulates proxies and namespaces.
//!
//! # Link faults go through a `Network`
//! It changes links, cuts off clients, heals, and gives the evidence. Only `world/wires.rs` chooses between proxies,
//! namespaces and the network of a placement. A test without link faults has a network of proxies that has no proxy.

mod client_cuts;
mod emulated;
pub mod filter;
pub mod namespaces;
mod packets;
pub mod proxy;

use std::io;

pub(crate) use client_cuts::ClientCuts;
pub(crate) use emulated::EmulatedNetwork;
pub use namespaces::faults::NamespaceNetwork;
use ordalia_nemesis::{FaultKind, Link, LinkChange, Outcome};
use ordalia_node::NodeId;
use ordalia_store::record::{Forwarded, LinkTotals};
pub use proxy::faults::ProxyNetwork;

use crate::placement::LaunchSpec;
use crate::target::Async;

/// The network of one test. Each fault has a number. Faults may overlap, and then their changes of a link add up.
pub trait Network: Send + Sync {
    /// Changes the launch of a node so that its processes run in this network.
    fn amend(&self, _node: NodeId, _launch: &mut LaunchSpec) {}

    /// Gets ready for faults of these kinds, when all nodes have started. The error says why they are not possible.
    fn prepare<'a>(&'a self, _kinds: &'a [FaultKind]) -> Async<'a, io::Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Gives a node that has just been started the current faults of its links, if it has lost them.
    fn follow_start(&self, _node: NodeId) -> Async<'_, io::Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Cuts, delays or otherwise disturbs links between nodes. The change is in force when this returns.
    fn change_links<'a>(&'a self, fault: u64, links: &'a [Link], change: LinkChange) -> Async<'a, Outcome>;

    /// Cuts nodes off from all clients. The cut is in force when this returns.
    fn cut_clients<'a>(&'a self, fault: u64, nodes: &'a [NodeId]) -> Async<'a, Outcome>;

    /// Whether a client must itself drop a request to this node, or an answer from it, because the network cannot. Each
    /// `true` is counted as evidence of the cut.
    fn client_drops(&self, _node: NodeId) -> bool {
        false
    }

    /// Runs before these nodes are killed by a power loss, so that their peers do not see the connections close.
    fn mute<'a>(&'a self, _fault: u64, _nodes: &'a [NodeId]) -> Async<'a, io::Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Runs after that kill. It leaves the connections half-open: as after a reboot, a peer gets a reset only when it sends
    /// something.
    fn forget_connections<'a>(&'a self, _fault: u64, _nodes: &'a [NodeId]) -> Async<'a, io::Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Ends a fault, and returns the evidence of its effect.
    fn end(&self, fault: u64) -> Async<'_, Outcome>;

    /// Lets all traffic between nodes pass, even where the end of a fault has failed.
    fn heal(&self) -> Async<'_, ()>;

    /// The links that have not been seen to work since [`heal`](Self::heal).
    fn broken_links(&self) -> Async<'_, Vec<Link>>;

    /// The traffic of each link so far; empty if the network does not count messages.
    fn totals(&self) -> Vec<LinkTotals> {
        Vec::new()
    }

    /// Takes what proxies have forwarded so far; empty unless they [record](proxy::Proxies::record_traffic) it.
    fn take_forwarded(&self) -> Vec<Forwarded> {
        Vec::new()
    }
}

/// Whether a fault affected a message. With few messages and no effect the result is unknown, because that may be
/// chance.
fn affected(count: u64, offered: u64) -> Option<bool> {
    const MIN_MESSAGES: u64 = 200;
    match count {
        0 if offered < MIN_MESSAGES => None,
        0 => Some(false),
        _ => Some(true),
    }
}
