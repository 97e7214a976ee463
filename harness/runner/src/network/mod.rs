//! The links among real nodes and between nodes and clients. A [`Network`] injects faults into these links.
//!
//! For local nodes, [`ProxyNetwork`] runs a TCP proxy on each link, and [`NamespaceNetwork`] filters packets
//! between network namespaces. Nodes on remote hosts or in containers each have a [`filter`]. The
//! deterministic engine emulates both proxies and namespaces.
//!
//! # All link faults go through a `Network`
//! A `Network` modifies links, heals faults and returns evidence of their effect. Only `world/cluster_network.rs` knows
//! whether a test uses proxies, namespaces, or the filters of remote hosts or containers. A test without link faults
//! uses a proxy network with no links.
//!
//! Faults on client connections go through `ClientProxies`, unless the network has a router. A router cuts clients off
//! directly, which works even if they discover the nodes' real addresses.

mod client_proxies;
mod emulated;
pub mod filter;
pub mod namespaces;
mod packets;
pub mod proxy;

use std::collections::BTreeMap;
use std::io;

pub(crate) use client_proxies::{ClientFault, ClientProxies};
pub(crate) use emulated::EmulatedNetwork;
pub use namespaces::faults::NamespaceNetwork;
use ordalia_nemesis::{FaultKind, Link, LinkChange, Outcome, Schedule};
use ordalia_node::NodeId;
use ordalia_store::record::LinkTotals;
pub use proxy::faults::ProxyNetwork;
use tokio::sync::mpsc;

use crate::placement::LaunchSpec;
pub use crate::recording::capture::TrafficCapture;
use crate::target::BoxedFuture;

/// The error for a client fault in a test that was started without client proxies.
pub(crate) const NO_CLIENT_PROXIES: &str = "the clients connect directly; include client-cut in --faults";

/// Signals that a node exchanged data with one of its peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Traffic {
    /// This node sent data, which may not have been delivered yet.
    Sent(NodeId),
    /// Data was delivered to this node.
    Received(NodeId),
}

/// The network for one test. Faults are identified by number, and the effects of overlapping faults on a link
/// are combined.
pub trait Network: Send + Sync {
    /// Modifies a node's launch spec so that its processes run in this network.
    fn amend(&self, _node: NodeId, _launch: &mut LaunchSpec) {}

    /// Adds what the faults of a schedule need, unless an earlier test on this network has. Called before a test begins.
    ///
    /// # Errors
    /// Fails with advice if this machine lacks it.
    fn equip(&self, _schedule: &Schedule, _seed: u64) -> io::Result<()> {
        Ok(())
    }

    /// Prepares to inject the given fault kinds. Called once all nodes have started. Fails with an explanation if this
    /// network cannot inject them.
    fn prepare<'a>(&'a self, _kinds: &'a [FaultKind]) -> BoxedFuture<'a, io::Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Reapplies the active link faults to a node that has just started, if the restart cleared them.
    fn follow_start(&self, _node: NodeId) -> BoxedFuture<'_, io::Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Extends the active link faults to ports that the nodes have opened since the last call, if faults are limited to
    /// their ports.
    fn follow_ports(&self) -> BoxedFuture<'_, ()> {
        Box::pin(async {})
    }

    /// Notes that a node may have opened or closed its port, because it has started, become ready or exited.
    fn refresh_port(&self, _node: NodeId) {}

    /// Cuts, delays or otherwise degrades links between nodes. The change is in effect when this method
    /// returns.
    fn change_links<'a>(
        &'a self,
        fault: u64,
        links: &'a [Link],
        change: LinkChange,
    ) -> BoxedFuture<'a, Outcome>;

    /// Cuts nodes off from all clients, provided that client traffic goes through this network. The cut is in effect
    /// when this method returns.
    fn cut_clients<'a>(&'a self, _fault: u64, _nodes: &'a [NodeId]) -> BoxedFuture<'a, Outcome> {
        Box::pin(async { Outcome::failed(NO_CLIENT_PROXIES) })
    }

    /// Silences nodes that are about to lose power, so that their peers do not see the connections close.
    fn mute<'a>(&'a self, _fault: u64, _nodes: &'a [NodeId]) -> BoxedFuture<'a, io::Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Leaves the nodes' connections half-open after a power loss. As after a real reboot, a peer receives a
    /// reset only when it sends something.
    fn forget_connections<'a>(
        &'a self,
        _fault: u64,
        _nodes: &'a [NodeId],
    ) -> BoxedFuture<'a, io::Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Ends a fault, and returns the evidence of its effect.
    fn end(&self, fault: u64) -> BoxedFuture<'_, Outcome>;

    /// Restores all traffic between nodes, even on links where ending a fault failed.
    fn heal(&self) -> BoxedFuture<'_, ()>;

    /// Returns the links that have not been observed to work since [`heal`](Self::heal).
    fn broken_links(&self) -> BoxedFuture<'_, Vec<Link>>;

    /// Returns a per-link counter that increases whenever the link carries data. Empty if unsupported.
    fn activity(&self) -> BoxedFuture<'_, BTreeMap<Link, u64>> {
        Box::pin(async { BTreeMap::new() })
    }

    /// Subscribes to traffic events, or returns `None` if unsupported. This replaces any earlier subscriber, and events
    /// may stop once the network is [healed](Self::heal).
    fn watch_traffic(&self) -> BoxedFuture<'_, io::Result<Option<mpsc::UnboundedReceiver<Traffic>>>> {
        Box::pin(async { Ok(None) })
    }

    /// Returns each link's traffic totals, or an empty list if the network does not count messages.
    fn totals(&self) -> Vec<LinkTotals> {
        Vec::new()
    }

    /// Starts capturing traffic between nodes. Returns false if the network cannot observe that traffic.
    fn capture(&self, _capture: &TrafficCapture) -> bool {
        false
    }
}

/// Returns whether a fault was effective, given that it affected `count` of `offered` messages. Returns `None` if it
/// affected none, but so few were offered that this could be due to chance.
fn affected(count: u64, offered: u64) -> Option<bool> {
    const MIN_MESSAGES: u64 = 200;
    match count {
        0 if offered < MIN_MESSAGES => None,
        0 => Some(false),
        _ => Some(true),
    }
}
