//! Link faults in a network that Ordalia did not create, such as between hosts or containers.
//!
//! Each node has a *filter*: an Ordalia process in the node's network namespace that drops, delays and counts packets
//! arriving from other nodes. Packets are filtered at the receiver, because dropping them at the sender would make its
//! `sendto` calls fail, which never happens on a real network.
//!
//! A filter creates two nftables tables and touches no others. Both are owned by netlink sockets, so the kernel removes
//! them even if the filter is killed. The filter exits when its standard input is closed.
//!
//! # Other services on a host are not affected
//! A host may also run the user's own services, so its filter handles only packets that have a node's [`Port`] at one
//! end. A program may listen on more ports than it was assigned, so the filters look them up before and during faults.
//!
//! # Only affected packets leave the kernel
//! An nft rule marks the packets on delayed links, and only marked packets pass through the filter's user-space queue.
//! If the queue is full, packets bypass it rather than being dropped, because unscheduled packet loss could make a
//! correct system appear faulty.

mod network;
mod nft;
mod process;
mod server;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::ops::RangeInclusive;

pub(crate) use network::{FilterNetwork, Lifetime};
use ordalia_nemesis::LinkState;
use ordalia_node::NodeId;
pub(crate) use process::FilterProcess;
use serde::{Deserialize, Serialize};
pub use server::serve;

use crate::network::namespaces::{PacketCounters, ShaperStats};
use crate::target::BoxedFuture;

/// A request to a filter. Requests and responses (`Result<Reply, String>`) are each one line of JSON.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    /// Must be the first request. Creates the nftables table, which initially passes all packets.
    Open(FilterConfig),
    /// Opens the packet queue, which is needed for faults such as delay and duplication.
    OpenQueue,
    /// Sets the state of the incoming link from each given node.
    Set(BTreeMap<NodeId, LinkState>),
    /// Returns the node's own [`Reply::Ports`] on a shared host.
    FindPorts,
    /// Sets the ports of all nodes on shared hosts.
    SetPorts(BTreeSet<Port>),
    /// Returns [`Reply::Counts`].
    Count,
    /// Tests whether packets can make a round trip to an address.
    Reaches(SocketAddr),
}

/// The configuration that a filter receives at startup.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct FilterConfig {
    /// The node whose incoming packets are filtered.
    pub node: NodeId,
    /// The addresses of all nodes.
    pub addresses: BTreeMap<NodeId, Ipv4Addr>,
    /// Present if the node shares its network namespace with other programs.
    pub host: Option<SharedHost>,
    /// The seed that determines which packets the queue affects.
    pub seed: u64,
}

/// Identifies a node's ports on a host that it shares with other programs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SharedHost {
    /// The process from which all of the node's processes descend.
    pub ancestor: i32,
    /// The ports that are reserved for the node.
    pub reserved: RangeInclusive<u16>,
}

/// An address, `tcp` or `udp`, and a port number.
pub(crate) type Port = (Ipv4Addr, String, u16);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Reply {
    Done,
    Ports(BTreeSet<Port>),
    /// Cumulative packet counts, by sending node.
    Counts(BTreeMap<NodeId, Counts>),
    Reaches(bool),
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Counts {
    pub packets: PacketCounters,
    pub shaped: ShaperStats,
}

/// A handle for sending requests to one node's filter.
pub(crate) trait Filter: Send + Sync {
    fn call(&self, request: Request) -> BoxedFuture<'_, io::Result<Reply>>;
}

impl Counts {
    fn plus(self, Self { packets, shaped }: Self) -> Self {
        Self {
            packets: PacketCounters {
                passed: self.packets.passed + packets.passed,
                dropped: self.packets.dropped + packets.dropped,
            },
            shaped: ShaperStats {
                delayed: self.shaped.delayed + shaped.delayed,
                overtaken: self.shaped.overtaken + shaped.overtaken,
                duplicated: self.shaped.duplicated + shaped.duplicated,
                replayed: self.shaped.replayed + shaped.replayed,
            },
        }
    }
}
