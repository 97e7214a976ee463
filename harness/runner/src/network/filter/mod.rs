//! Link faults in a network that we have not made: between hosts, or between containers.
//!
//! Each node gets a *filter*: a process of this program in the node's network namespace, which drops, delays and counts the
//! packets that arrive from the other nodes. A rule at the sender would let its `sendto` fail, which no real network does.
//!
//! A filter has two tables of nftables, and touches no other. Both belong to their netlink sockets, so the kernel removes them
//! when the filter ends, however that happens. It ends with its standard input.
//!
//! # Only disturbed packets leave the kernel
//! A rule of nft marks the packets of a link with a delay, and only those go through the queue of the controller. A full
//! queue lets packets pass, because a loss that no schedule has would accuse a correct system.

mod network;
mod nft;
mod process;
mod server;

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};

pub(crate) use network::{FilterNetwork, Lifetime};
use ordalia_nemesis::LinkState;
use ordalia_node::NodeId;
pub(crate) use process::FilterProcess;
use serde::{Deserialize, Serialize};
pub use server::serve;

use crate::network::namespaces::{Packets, Shaped};
use crate::target::Async;

/// A request to a filter. Each is one line of JSON, and so is its answer, a `Result<Reply, String>`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    /// The first request. It makes the table, in which all packets pass.
    Open(Opening),
    /// Makes delays, duplicates and the like possible.
    OpenQueue,
    /// Replaces the states of the links from these nodes.
    Set(BTreeMap<NodeId, LinkState>),
    /// Asks for [`Reply::Counts`].
    Count,
    /// Asks whether packets get to an address and back.
    Reaches(SocketAddr),
}

/// What a filter must know.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Opening {
    /// The node whose packets it filters.
    pub node: NodeId,
    /// The addresses of all nodes.
    pub addresses: BTreeMap<NodeId, Ipv4Addr>,
    /// The TCP ports whose packets always pass: those of ssh.
    pub spared_ports: Vec<u16>,
    /// It decides which packets the queue affects.
    pub seed: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Reply {
    Done,
    /// The packets from each other node so far.
    Counts(BTreeMap<NodeId, Counts>),
    Reaches(bool),
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Counts {
    pub packets: Packets,
    pub shaped: Shaped,
}

/// The way to the filter of one node.
pub(crate) trait Filter: Send + Sync {
    fn ask(&self, request: Request) -> Async<'_, io::Result<Reply>>;
}

impl Counts {
    fn plus(self, Self { packets, shaped }: Self) -> Self {
        Self {
            packets: Packets {
                passed: self.packets.passed + packets.passed,
                dropped: self.packets.dropped + packets.dropped,
            },
            shaped: Shaped {
                delayed: self.shaped.delayed + shaped.delayed,
                overtaken: self.shaped.overtaken + shaped.overtaken,
                duplicated: self.shaped.duplicated + shaped.duplicated,
                replayed: self.shaped.replayed + shaped.replayed,
            },
        }
    }
}
