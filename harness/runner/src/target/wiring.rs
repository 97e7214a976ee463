//! How the nodes of a target are connected.

/// The way of the traffic between nodes. It decides what a link fault can do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Transport {
    /// One message a line, through proxies. A cut holds the messages back, as TCP does.
    #[default]
    Lines,
    /// One message a line, through proxies. A cut loses the messages.
    Datagrams,
    /// Any protocol over TCP, through proxies.
    Streams,
    /// Any IP packets, between network namespaces or in the network of a [`Site`](crate::placement::Site).
    Packets,
}

/// The ports of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Ports {
    /// One reserved port, which the node binds with `SO_REUSEPORT`.
    #[default]
    Shared,
    /// The consecutive ports of a [`PortBlock`](crate::placement::PortBlock), which the node binds without `SO_REUSEPORT`.
    Block,
    /// The given port and the following ones, at an address that only this node has.
    Fixed(u16),
}

impl Ports {
    /// The first port of a node that has a namespace or a host, unless its target names one.
    pub const DEFAULT: u16 = 7_000;
}

/// How the nodes of a target are connected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Wiring {
    /// The way of the traffic between nodes.
    pub transport: Transport,
    /// The ports of a node. Clients use the first one.
    pub ports: Ports,
    /// Whether peers use the second port.
    pub has_peer_port: bool,
    /// Whether peers send messages on every link several times per second even if they are idle. Then a link without
    /// messages has not recovered. Otherwise a test connection is made over it.
    pub sends_when_idle: bool,
}
