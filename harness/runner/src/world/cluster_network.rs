//! Assigns the nodes' addresses and chooses the network that connects them.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use ordalia_nemesis::{Fault, Injector, TimedFault};
use ordalia_node::NodeId;

use crate::network::proxy::Proxies;
use crate::network::{ClientProxies, EmulatedNetwork, NamespaceNetwork, Network, ProxyNetwork, namespaces};
use crate::placement::{Placement, allow_many_files};
use crate::target::{Ports, Target, Transport};
use crate::{RunError, TestSettings};

/// The nodes' addresses and the network between them.
pub(crate) struct ClusterNetwork {
    /// Where each node listens for clients.
    pub addresses: BTreeMap<NodeId, SocketAddr>,
    /// Where each node reaches its neighbours.
    pub peers: BTreeMap<NodeId, BTreeMap<NodeId, SocketAddr>>,
    pub network: Arc<dyn Network>,
}

impl ClusterNetwork {
    /// Reserves the addresses and opens the network that the target needs. With `--direct`, there are no proxies.
    pub fn open(
        target: &dyn Target,
        settings: &TestSettings,
        placement: &mut dyn Placement,
    ) -> Result<Self, RunError> {
        let wiring = target.info().wiring;
        let nodes = NodeId::all(settings.schedule.nodes);
        let has_router = has_router(target, settings);

        // In network namespaces, each node has its own IP address, so no port needs to be reserved.
        let address = |&node: &NodeId| match wiring.ports {
            ports if !has_router => Ok((node, placement.reserve_address(node, ports, nodes.len())?)),
            Ports::Fixed(port) => Ok((node, (namespaces::address(node), port).into())),
            _ => Ok((node, (namespaces::address(node), Ports::DEFAULT).into())),
        };
        let addresses: io::Result<BTreeMap<NodeId, SocketAddr>> = nodes.iter().map(address).collect();
        let addresses = addresses.map_err(RunError::system("no port is available for a node"))?;
        let for_peers = |first| for_peers(target, first);
        let mut peers = Self::direct_peers(target, &addresses);
        let listening = addresses.iter().map(|(node, first)| (*node, for_peers(*first))).collect();

        // For packet-level faults, prefer the placement's network if it provides one.
        if wiring.transport == Transport::Packets
            && let Some(network) = placement.network(&listening, settings.seed())
        {
            return Ok(Self { addresses, peers, network });
        }

        if has_router && settings.plan.is_deterministic() {
            let network = EmulatedNetwork::open(&nodes)
                .map_err(RunError::system("cannot reach the deterministic engine"))?;
            return Ok(Self { addresses, peers, network: Arc::new(network) });
        }

        if has_relays(wiring.transport, settings) {
            let network = EmulatedNetwork::open_relays(&mut peers, wiring.transport)
                .map_err(RunError::system("cannot reach the deterministic engine"))?;
            return Ok(Self { addresses, peers, network: Arc::new(network) });
        }

        // Otherwise, packets pass through a router that connects the network namespaces.
        if has_router {
            let failed = RunError::system("cannot create the network namespaces; see `ordalia doctor`");
            let network = NamespaceNetwork::enter(&nodes).map_err(failed)?;
            return Ok(Self { addresses, peers, network: Arc::new(network) });
        }

        // In all other cases, each link gets a proxy, whose address the node uses instead of its peer's.
        allow_many_files();
        let has_proxy = |from: NodeId, to: NodeId| !settings.plan.direct && peers[&from].contains_key(&to);
        let proxies = Proxies::start_where(&nodes, settings.seed(), has_proxy)?;
        for (from, to) in proxies.links() {
            proxies.set_upstream(to, for_peers(addresses[&to]))?;
            peers.entry(from).or_default().insert(to, proxies.address(from, to)?);
        }
        Ok(Self { addresses, peers, network: Arc::new(ProxyNetwork::new(proxies, wiring)) })
    }

    /// Opens a client proxy in front of each node, if this test needs them or a later one on its cluster may.
    pub fn open_client_proxies(
        &self,
        target: &dyn Target,
        settings: &TestSettings,
    ) -> Result<Option<ClientProxies>, RunError> {
        if settings.cluster.is_none() && !needs_client_proxies(target, settings) {
            return Ok(None);
        }
        allow_many_files();
        Ok(Some(ClientProxies::open(&self.addresses, settings.seed())?))
    }

    /// Where each node reaches its neighbours without proxies.
    pub fn direct_peers(
        target: &dyn Target,
        addresses: &BTreeMap<NodeId, SocketAddr>,
    ) -> BTreeMap<NodeId, BTreeMap<NodeId, SocketAddr>> {
        let nodes = Vec::from_iter(addresses.keys().copied());
        let reached = |peer: NodeId| Some((peer, for_peers(target, *addresses.get(&peer)?)));
        let neighbours = |node| target.layout().neighbours(node, &nodes).into_iter().filter_map(reached);
        nodes.iter().map(|&node| (node, neighbours(node).collect())).collect()
    }
}

/// Whether a scheduled fault or the traffic capture needs the clients to connect through proxies.
pub(super) fn needs_client_proxies(target: &dyn Target, settings: &TestSettings) -> bool {
    let has_router = has_router(target, settings);
    let needs_proxies = |timed: &TimedFault| match &timed.fault {
        Fault::ClientCut(cut) => !cut.is_block() || !has_router,
        _ => false,
    };
    settings.plan.capture || settings.schedule.faults.iter().any(needs_proxies)
}

/// Returns a node's peer address, given the address of its first port.
fn for_peers(target: &dyn Target, first: SocketAddr) -> SocketAddr {
    let default_address =
        SocketAddr::new(first.ip(), first.port().saturating_add(target.info().wiring.has_peer_port.into()));
    target.layout().address_for_peers(first).unwrap_or(default_address)
}

/// Returns whether to use the deterministic engine's built-in relays instead of proxies. Relays cannot drop, duplicate
/// or reorder individual messages, so they are used only if no scheduled fault does that.
fn has_relays(transport: Transport, settings: &TestSettings) -> bool {
    let mut kinds = settings.schedule.faults.iter().map(|timed| timed.fault.kind());
    settings.plan.is_deterministic()
        && !settings.plan.direct
        && matches!(transport, Transport::Lines | Transport::Streams)
        && kinds.all(|kind| !kind.is_of_links() || Injector::StreamProxy.supports(kind))
}

/// Whether the nodes of a test run in network namespaces.
pub(crate) fn has_router(target: &dyn Target, settings: &TestSettings) -> bool {
    let info = target.info();
    info.wiring.transport == Transport::Packets && info.site.is_here() && !settings.plan.direct
}
