//! Runs a built-in target with ZooKeeper as its ensemble. The first nodes are ZooKeeper servers behind a
//! [`bridge`](crate::bridge), in place of the built-in ensemble members. The other nodes are unchanged.

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, SocketAddrV4};
use std::path::Path;
use std::sync::{Mutex, PoisonError, Weak};
use std::time::Duration;

use ordalia_nemesis::FaultKind;
use ordalia_node::{ExternalService, NodeGroup, NodeId};
use ordalia_runner::placement::{LaunchSpec, Placement, Site};
use ordalia_runner::target::{
    BoxedFuture, Client, CompanionHandle, Layout, NodeEnvironment, NodeReport, Setup, Target, TargetError,
    TargetInfo,
};
use ordalia_store::plan::TestPlan;
use ordalia_store::record::TargetSettings;
use ordalia_vocabulary::coordination::CoordinationRequest;

use crate::bridge::{Bridge, EndpointConfig};
use crate::containers::Containers;
use crate::target::{Zookeeper, client_address};

/// A target with ZooKeeper as its ensemble.
pub struct ZookeeperBackedTarget {
    /// The target as it runs with its own ensemble instead of ZooKeeper.
    own: Box<dyn Target>,
    servers: Zookeeper,
    /// The settings for the record of a run.
    settings: TargetSettings,
    /// Present if the servers are services of a Compose file.
    containers: Option<Containers>,
    /// The address of the server behind each endpoint, once they are known.
    endpoints: Mutex<BTreeMap<SocketAddr, SocketAddrV4>>,
}

impl ZookeeperBackedTarget {
    /// The number of servers, which are the first nodes of the cluster.
    pub const SERVERS: u16 = 3;

    /// Creates the target, provided that ZooKeeper is installed or the `ensemble` option specifies a Compose
    /// file. `own` is the target with its built-in ensemble of [`ZookeeperBackedTarget::SERVERS`] nodes, and
    /// `settings` is stored in the run record.
    ///
    /// # Errors
    /// Fails if ZooKeeper is not installed. The error describes what is missing.
    pub fn installed(own: Box<dyn Target>, settings: TargetSettings) -> Result<Self, TargetError> {
        let file = settings.options.get("ensemble").filter(|ensemble| TestPlan::is_compose_file(ensemble));
        let has_sink = settings.options.get("sink").is_some_and(|sink| sink == "redis");
        let containers = file.map(|file| Containers::new(Path::new(file), has_sink)).transpose()?;
        let servers = if containers.is_some() { Zookeeper::default() } else { Zookeeper::installed()? };
        Ok(Self { own, servers, containers, settings, endpoints: Mutex::default() })
    }

    fn is_server(node: NodeId) -> bool {
        node.number() <= Self::SERVERS
    }
}

impl Layout for ZookeeperBackedTarget {
    fn groups(&self, nodes: u16) -> Vec<NodeGroup> {
        self.own.layout().groups(nodes)
    }

    /// The servers connect to each other directly, not through proxies.
    fn neighbours(&self, node: NodeId, nodes: &[NodeId]) -> Vec<NodeId> {
        let mut neighbours = self.own.layout().neighbours(node, nodes);
        neighbours.retain(|peer| !(Self::is_server(node) && Self::is_server(*peer)));
        neighbours
    }
}

impl Setup for ZookeeperBackedTarget {
    fn external_service<'a>(
        &'a self,
        seed: u64,
        directory: &'a Path,
    ) -> BoxedFuture<'a, io::Result<Option<Box<dyn ExternalService>>>> {
        Box::pin(async move {
            let service = self.own.setup().external_service(seed, directory).await?;
            match (service, self.containers.as_ref().and_then(|containers| containers.sink)) {
                (Some(service), Some(redis)) => ordalia_external::behind_redis_at(service, redis).map(Some),
                (service, _) => Ok(service),
            }
        })
    }

    fn start_companion(
        &self,
        environments: &[NodeEnvironment],
        _: Option<Weak<dyn Placement>>,
    ) -> io::Result<Option<CompanionHandle>> {
        let environments: Vec<EndpointConfig> = environments
            .iter()
            .filter(|place| Self::is_server(place.node))
            .map(|place| EndpointConfig {
                node: place.node,
                listen: place.listen,
                server: self.containers.as_ref().map_or(client_address(place.listen), |containers| {
                    containers.servers[place.node.index()]
                }),
                peers: place.peers.clone(),
                token: place.token.clone(),
            })
            .collect();
        let endpoints = environments.iter().map(|place| (place.listen, place.server)).collect();
        *self.endpoints.lock().unwrap_or_else(PoisonError::into_inner) = endpoints;
        let sync_reads = self.settings.options.get("reads").is_none_or(|reads| reads != "local");
        Ok(Some(Box::new(Bridge::start(&environments, sync_reads)?)))
    }
}

impl Target for ZookeeperBackedTarget {
    fn info(&self) -> TargetInfo {
        // The servers have no host that could change their clock or end a step, and nobody has said which files are their data.
        let mut faults = self.own.info().faults;
        faults.retain(|kind| !kind.is_of_disks() && ![FaultKind::Clock, FaultKind::Crash].contains(kind));
        TargetInfo {
            settings: self.settings.clone(),
            supports: CoordinationRequest::TYPES.iter().map(ToString::to_string).collect(),
            faults,
            site: self
                .containers
                .as_ref()
                .map(|containers| Site::Containers(containers.project.clone()))
                .unwrap_or_default(),
            ..TargetInfo::default()
        }
    }

    fn layout(&self) -> &dyn Layout {
        self
    }

    fn setup(&self) -> &dyn Setup {
        self
    }

    fn launch_spec(&self, environment: &NodeEnvironment) -> LaunchSpec {
        if !Self::is_server(environment.node) {
            return self.own.launch_spec(environment);
        }
        let mut servers = environment.addresses.clone();
        servers.retain(|node, _| Self::is_server(*node));
        self.servers.server(environment, &servers)
    }

    fn status(
        &self,
        address: SocketAddr,
        timeout: Duration,
    ) -> BoxedFuture<'_, Result<NodeReport, TargetError>> {
        let endpoints = self.endpoints.lock().unwrap_or_else(PoisonError::into_inner);
        match endpoints.get(&address) {
            Some(server) => self.servers.status(*server, timeout),
            None => self.own.status(address, timeout),
        }
    }

    /// Clients send this project's own requests to the endpoints.
    fn client(&self, node: NodeId, address: SocketAddr, name: &str) -> Box<dyn Client> {
        self.own.client(node, address, name)
    }
}
