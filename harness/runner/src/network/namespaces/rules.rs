//! Generates `nft(8)` scripts for the router and the filters. Each path has a chain and two counters.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::{fmt, io};

use ordalia_nemesis::{CutMode, LinkState};
use ordalia_node::NodeId;
use serde::{Deserialize, Serialize};

use crate::network::namespaces::router::{address, router_address};

const TABLE: &str = "inet ordalia";

/// The netfilter mark for packets that must go through the packet queue, also used as the queue number. The rule that
/// queues marked packets runs after this table's rules. The value is chosen to avoid clashes with other software, which
/// often uses small numbers, or single bits from 0x4000 upwards.
pub(super) const QUEUED: u16 = 0x0da1;

/// A sender or receiver of packets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PathEndpoint {
    /// All processes in one node's namespace.
    Node(NodeId),
    /// All clients, which run in the router's namespace.
    Clients,
}

/// A directed path from a sender to a receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Path(pub PathEndpoint, pub PathEndpoint);

/// How the packets on a path are handled.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Rule {
    /// All packets pass.
    Pass,
    /// Each packet is dropped with this probability, from 0 to 1.
    Lose(f64),
    /// Each packet is dropped with this probability, and the remaining packets go through the packet queue.
    Queue(f64),
    /// All packets are dropped.
    Drop,
    /// All packets are rejected, which notifies the sender and resets TCP connections.
    Reject,
}

/// The packet counters for a path.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PacketCounters {
    /// Packets that passed.
    pub passed: u64,
    /// Packets that a rule dropped or rejected.
    pub dropped: u64,
}

impl fmt::Display for PathEndpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            PathEndpoint::Node(node) => node.fmt(f),
            PathEndpoint::Clients => f.write_str("clients"),
        }
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}→{}", self.0, self.1)
    }
}

impl Path {
    fn name(self) -> String {
        format!("{}_{}", self.0, self.1)
    }

    /// Returns a script that creates this path's chain and counters. Packets in the `hook` chain that match the
    /// `packets` expression jump to the new chain.
    fn script(self, hook: &str, packets: &str) -> String {
        let name = self.name();
        format!(
            "add chain {TABLE} {name}\nadd counter {TABLE} passed_{name}\nadd counter {TABLE} dropped_{name}\n\
             add rule {TABLE} {hook} {packets} jump {name}\n\
             add rule {TABLE} {hook} {packets} counter name passed_{name} accept\n"
        )
    }
}

/// Returns a script that creates the router's table, which initially passes all packets.
pub(crate) fn table(nodes: &[NodeId]) -> String {
    let mut script = format!("add table {TABLE}\n");
    for hook in ["forward", "input", "output"] {
        script += &format!("add chain {TABLE} {hook} {{ type filter hook {hook} priority -1; }}\n");
    }
    for &node in nodes {
        let end = PathEndpoint::Node(node);
        let own = address(node);
        script += &Path(end, PathEndpoint::Clients).script("input", &format!("ip saddr {own}"));
        // Match the source address too, to exclude the duplicates of node-to-node packets that the router injects.
        // Those keep the original sender's address.
        let from_clients = format!("ip saddr {} ip daddr {own}", router_address(node));
        script += &Path(PathEndpoint::Clients, end).script("output", &from_clients);
        for &peer in nodes.iter().filter(|peer| **peer != node) {
            script += &Path(end, PathEndpoint::Node(peer))
                .script("forward", &format!("ip saddr {own} ip daddr {}", address(peer)));
        }
    }
    script
}

/// Returns a script that creates a filter's table, which initially passes all packets. The script fails if the table
/// already exists. If the network namespace `is_shared` with other programs, only [`filter_ports`] are filtered.
pub(crate) fn filter_table(node: NodeId, addresses: &BTreeMap<NodeId, Ipv4Addr>, is_shared: bool) -> String {
    let mut script = format!("create table {TABLE} {{ flags owner; }}\n");
    script += &format!("add chain {TABLE} input {{ type filter hook input priority -1; }}\n");
    // Duplicated packets are injected over loopback, and must not be filtered again.
    script += &format!("add rule {TABLE} input iif lo accept\n");
    if is_shared {
        script += &format!(
            "add set {TABLE} ports {{ type ipv4_addr . inet_proto . inet_service; }}\n\
             add rule {TABLE} input meta l4proto != {{ tcp, udp }} accept\n\
             add rule {TABLE} input ip daddr . meta l4proto . th dport != @ports \
             ip saddr . meta l4proto . th sport != @ports accept\n"
        );
    }
    for (&peer, address) in addresses.iter().filter(|(peer, _)| **peer != node) {
        script += &Path(PathEndpoint::Node(peer), PathEndpoint::Node(node))
            .script("input", &format!("ip saddr {address}"));
    }
    script
}

/// Returns a script that makes a filter in a shared namespace handle the packets to and from these ports.
pub(crate) fn filter_ports(ports: &BTreeSet<(Ipv4Addr, String, u16)>) -> String {
    let mut script = format!("flush set {TABLE} ports\n");
    for (address, protocol, port) in ports {
        script += &format!("add element {TABLE} ports {{ {address} . {protocol} . {port} }}\n");
    }
    script
}

impl Rule {
    /// Returns the rule that implements a link state.
    pub(crate) fn new(state: LinkState) -> Self {
        match state.cut {
            Some(CutMode::Reject) => Self::Reject,
            Some(_) => Self::Drop,
            None if state.is_clear() => Self::Pass,
            None if (LinkState { loss: 0.0, ..state }).is_clear() => Self::Lose(state.loss),
            None => Self::Queue(state.loss),
        }
    }

    /// Returns a script that installs this rule on a path.
    pub(crate) fn script(self, path: Path) -> String {
        let name = path.name();
        let rule = |packets: &str, action: &str| {
            format!("add rule {TABLE} {name} {packets} counter name dropped_{name} {action}\n")
        };
        let lose = |chance: f64| match chance > 0.0 {
            true => rule(&format!("numgen random mod 10001 < {:.0}", chance * 1e4), "drop"),
            false => String::new(),
        };
        let rules = match self {
            Rule::Pass => String::new(),
            Rule::Lose(chance) => lose(chance),
            Rule::Queue(chance) => {
                format!("{}add rule {TABLE} {name} meta mark set {QUEUED}\n", lose(chance))
            }
            Rule::Drop => rule("", "drop"),
            Rule::Reject => rule("meta l4proto tcp", "reject with tcp reset") + &rule("", "reject"),
        };
        format!("flush chain {TABLE} {name}\n{rules}")
    }
}

impl PacketCounters {
    /// The nft command that lists all counters.
    pub(crate) const LISTING: &str = "list counters table inet ordalia";

    /// Parses a path's counters from the output of [`Self::LISTING`]: `counter NAME { packets 3 bytes 180 }`.
    pub(crate) fn new(path: Path, listing: &str) -> io::Result<Self> {
        let counter = |kind: &str| {
            let (_, rest) = listing.split_once(&format!("counter {kind}_{} {{", path.name()))?;
            rest.split_whitespace().nth(1)?.parse().ok()
        };
        let both =
            counter("passed").zip(counter("dropped")).map(|(passed, dropped)| Self { passed, dropped });
        both.ok_or_else(|| io::Error::other(format!("nft has no counters for {path}")))
    }
}
