//! The addresses of the nodes of one test, and the network between them.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use ordalia_node::NodeId;

use crate::network::namespaces::{self, Router};
use crate::network::proxy::Network;
use crate::placement::Placement;
use crate::target::{Ports, Target, Transport, Wiring};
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
}

impl Wires {
    pub fn lay(
        target: &dyn Target,
        settings: &TestSettings,
        placement: &mut dyn Placement,
    ) -> Result<Self, RunError> {
        let (wiring, nodes) = (target.info().wiring, NodeId::all(settings.schedule.nodes));
        let router = has_router(target, settings).then(|| Router::enter(&nodes)).transpose();
        let what = "the network namespaces cannot be made; see `ordalia doctor`";
        let router = router.map_err(|source| RunError::System { what, source })?;
        let mut wires = Self { addresses: BTreeMap::new(), peers: BTreeMap::new(), proxies: None, router };
        for node in &nodes {
            let address = match wiring.ports {
                ports if wires.router.is_none() => placement.reserve_address(*node, ports, nodes.len()),
                Ports::Fixed(port) => Ok((namespaces::address(*node), port).into()),
                _ => Ok((namespaces::address(*node), USUAL_PORT).into()),
            };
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
