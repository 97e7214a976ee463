//! How a target's nodes are connected.

/// How traffic is carried between nodes, which determines what link faults can do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Transport {
    /// One message per line, through proxies. A cut holds messages back, as in TCP.
    #[default]
    Lines,
    /// One message per line, through proxies. A cut drops messages.
    Datagrams,
    /// Any protocol over TCP, through proxies.
    Streams,
    /// Any IP packets, between network namespaces or in the network of a [`Site`](crate::placement::Site).
    Packets,
}

/// How a node's ports are allocated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Ports {
    /// One reserved port, which the node binds with `SO_REUSEPORT`.
    #[default]
    Shared,
    /// The consecutive ports of a [`PortBlock`](crate::placement::PortBlock), which the node binds without
    /// `SO_REUSEPORT`.
    Block,
    /// Consecutive ports starting at the given port, on an address dedicated to this node.
    Fixed(u16),
}

impl Ports {
    /// The default first port for a node that has its own network namespace or host.
    pub const DEFAULT: u16 = 7_000;
}

/// How a target's nodes are connected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Wiring {
    /// How traffic is carried between nodes.
    pub transport: Transport,
    /// How each node's ports are allocated. Clients use the first port.
    pub ports: Ports,
    /// Whether peers use the second port.
    pub has_peer_port: bool,
    /// Whether peers send messages on every link several times per second, even when idle. If so, a link counts as
    /// recovered once it carries traffic again. Otherwise, recovery is verified with a test connection.
    pub sends_when_idle: bool,
}
