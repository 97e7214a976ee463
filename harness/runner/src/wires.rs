//! The addresses of the nodes of one test, and the network between them.

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};

use ordalia_node::NodeId;

use crate::network::namespaces::Router;
use crate::network::proxy::Network;
use crate::placement::{PortBlock, own_address, reserve_port};
use crate::target::{Companion, Ports, Target, Transport, Wiring};
use crate::{RunError, TestSettings};

/// The first port of a node that has a namespace, unless its target names one.
const USUAL_PORT: u16 = 7_000;

/// The addresses and the network. There are proxies, or a router, or neither.
pub(crate) struct Wires {
    /// Where each node listens for clients.
    pub addresses: BTreeMap<NodeId, SocketAddr>,
    /// Where each node reaches its neighbours.
    pub peers: BTreeMap<NodeId, BTreeMap<NodeId, SocketAddr>>,
    pub proxies: Option<Network>,
    pub router: Option<Router>,
    pub reservations: Vec<Companion>,
}

impl Wires {
    pub fn lay(target: &dyn Target, settings: &TestSettings) -> Result<Self, RunError> {
        let (wiring, nodes) = (target.info().wiring, NodeId::all(settings.schedule.nodes));
        let router = has_router(target, settings).then(|| Router::enter(&nodes)).transpose();
        let what = "the network namespaces cannot be made; see `ordalia doctor`";
        let router = router.map_err(|source| RunError::System { what, source })?;
        let mut wires = Self {
            addresses: BTreeMap::new(),
            peers: BTreeMap::new(),
            proxies: None,
            router,
            reservations: Vec::new(),
        };
        for node in &nodes {
            let address = wires.reserve(*node, nodes.len(), wiring.ports);
            let what = "no port is available for a node";
            wires.addresses.insert(*node, address.map_err(|source| RunError::System { what, source })?);
        }
        for node in &nodes {
            let reached = |peer| Some((peer, for_peers(*wires.addresses.get(&peer)?, wiring)));
            wires.peers.insert(
                *node,
                target.layout().neighbours(*node, &nodes).into_iter().filter_map(reached).collect(),
            );
        }
        if !settings.plan.direct && wires.router.is_none() {
            wires.insert_proxies(&nodes, wiring, settings.seed())?;
        }
        Ok(wires)
    }

    fn reserve(&mut self, node: NodeId, nodes: usize, ports: Ports) -> io::Result<SocketAddr> {
        if self.router.is_some() {
            let port = if let Ports::Fixed(port) = ports { port } else { USUAL_PORT };
            return Ok((crate::network::namespaces::address(node), port).into());
        }
        if ports == Ports::Block {
            let block = PortBlock::reserve()?;
            let address = (Ipv4Addr::LOCALHOST, block.first).into();
            self.reservations.push(Box::new(block));
            return Ok(address);
        }
        let reservation = reserve_port()?;
        let reserved = reservation.addr;
        self.reservations.push(Box::new(reservation));
        let Ports::Fixed(port) = ports else { return Ok(reserved) };
        let address =
            SocketAddr::from((if nodes == 1 { Ipv4Addr::LOCALHOST } else { own_address(reserved) }, port));
        // Otherwise the test would talk to a stranger, and change its data.
        let taken = |error| {
            io::Error::other(format!(
                "{address} is taken ({error}); stop what listens there, or use --network userns"
            ))
        };
        TcpListener::bind(address).map(|_| address).map_err(taken)
    }

    fn insert_proxies(&mut self, nodes: &[NodeId], wiring: Wiring, seed: u64) -> Result<(), RunError> {
        crate::placement::allow_many_files();
        let proxies = Network::start_where(nodes, seed, |from, to| self.peers[&from].contains_key(&to))?;
        if wiring.transport == Transport::Streams {
            proxies.carry_streams();
        }
        for (node, peers) in &mut self.peers {
            proxies.set_upstream(*node, for_peers(self.addresses[node], wiring))?;
            for (peer, address) in peers {
                *address = proxies.address(*node, *peer)?;
            }
        }
        self.proxies = Some(proxies);
        Ok(())
    }
}

/// Whether the nodes of a test run in network namespaces.
pub(crate) fn has_router(target: &dyn Target, settings: &TestSettings) -> bool {
    target.info().wiring.transport == Transport::Packets && !settings.plan.direct
}

fn for_peers(first: SocketAddr, wiring: Wiring) -> SocketAddr {
    SocketAddr::new(first.ip(), first.port().saturating_add(wiring.has_peer_port.into()))
}
