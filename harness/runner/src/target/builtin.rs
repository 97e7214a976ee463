//! Built-in targets, whose nodes run in this executable and whose clients use the `ordalia-host` wire protocol.

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use ordalia_generator::Reply;
use ordalia_history::OpError;
use ordalia_host::HostSettings;
use ordalia_host::client::{self, ClientError, WireClient};
use ordalia_nemesis::{FaultCapabilities, FaultKind, Injector, UpgradeSupport, Version};
use ordalia_node::{
    Body, ExternalService, NodeConfig, NodeGroup, NodeId, NodeInfo, ReconfigureRequest, Topology,
};
use ordalia_store::record::{ReportedStatusField, TargetSettings};

use crate::placement::{HostsPlan, LaunchSpec, Site, Upload};
use crate::target::{
    BackingStoreFactory, BoxedFuture, CachedConnection, Client, CustomTransport, Layout, NodeEnvironment,
    NodeReport, Setup, Target, TargetError, TargetInfo, Transport, Wiring,
};

/// A target whose nodes this executable runs as `ordalia node TARGET …`.
#[derive(Clone, Debug)]
pub struct BuiltInTarget {
    /// The executable, usually the running one.
    pub executable: PathBuf,
    /// The executable that the `upgrade` fault switches nodes to, if any.
    pub new_executable: Option<PathBuf>,
    /// Each node's host, as in [`HostsPlan::hosts`]. Empty if the nodes run locally.
    pub hosts: Vec<String>,
    /// The description of the target.
    pub info: NodeInfo,
    /// The groups, links and fault model of the target's clusters.
    pub topology: Topology,
    /// The name, options and bugs with which the nodes run.
    pub settings: TargetSettings,
    /// The transport that clients and peers use instead of the wire protocol, if any.
    pub own_transport: Option<CustomTransport>,
    /// The installed data store that backs the target's external service.
    pub backing: Option<BackingStoreFactory>,
    /// The name of the test function that runs a node, if the executable is a test binary. The function reads
    /// its settings from [`HostSettings::VARIABLE`], because test binaries do not accept custom arguments.
    pub test_function: Option<String>,
}

/// The file name of the other build when it is uploaded to a remote host.
const OTHER_BUILD: &str = "other-build";

impl BuiltInTarget {
    fn site(&self) -> Site {
        let other = || Upload { name: OTHER_BUILD.into(), source: self.executable.clone() };
        let uploads = self.new_executable.iter().map(|_| other()).collect();
        match self.hosts.clone() {
            hosts if hosts.is_empty() => Site::Here,
            hosts => Site::Hosts(HostsPlan { hosts, uploads, ..HostsPlan::default() }),
        }
    }

    /// Returns a node's executable. In an upgrade test, the controller itself runs the new version.
    fn program(&self, environment: &NodeEnvironment) -> PathBuf {
        match (&environment.host_directory, &self.new_executable, environment.version) {
            (Some(directory), Some(_), Version::Old) => directory.uploads().join(OTHER_BUILD),
            (Some(directory), ..) => directory.executable(),
            (None, Some(new), Version::New) => new.clone(),
            (None, ..) => self.executable.clone(),
        }
    }

    /// Modifies a launch spec to run the node inside a test function.
    fn in_test_function(
        &self,
        name: &str,
        environment: &NodeEnvironment,
        mut launch: LaunchSpec,
    ) -> LaunchSpec {
        let TargetSettings { mut options, bugs, .. } = self.settings.clone();
        if let Some(url) = &environment.service_url {
            options.entry(NodeConfig::API_URL.to_owned()).or_insert_with(|| url.clone());
        }
        let settings = HostSettings {
            config: NodeConfig {
                id: environment.node,
                nodes: environment.nodes.clone(),
                options,
                bugs: bugs.into_iter().collect(),
            },
            listen: environment.listen,
            peers: environment.peers.clone(),
            data: environment.data.clone(),
            events: Some(environment.events.clone()),
            token: environment.token.clone(),
            seed: 0,
            reuse_port: true,
            exit_on_stdin_eof: true,
        };
        // Serialization fails on a non-UTF-8 path. The node then exits and logs that its settings are missing.
        let settings = serde_json::to_string(&settings).unwrap_or_default();
        launch.env.extend([(HostSettings::VARIABLE.to_owned(), settings)]);
        launch.args = [name, "--exact", "--include-ignored", "--nocapture"].map(str::to_owned).into();
        launch
    }
}

impl Layout for BuiltInTarget {
    fn groups(&self, nodes: u16) -> Vec<NodeGroup> {
        (self.topology.groups)(nodes, &self.settings.options)
    }

    fn address_for_peers(&self, listen: SocketAddr) -> Option<SocketAddr> {
        self.own_transport.map(|transport| (transport.address)(listen))
    }

    fn neighbours(&self, node: NodeId, nodes: &[NodeId]) -> Vec<NodeId> {
        let TargetSettings { options, bugs, .. } = &self.settings;
        let bugs = bugs.iter().cloned().collect();
        let config = NodeConfig { id: node, nodes: nodes.to_vec(), options: options.clone(), bugs };
        (self.topology.neighbours)(&config).into_iter().filter(|peer| *peer != node).collect()
    }
}

impl Setup for BuiltInTarget {
    fn external_service<'a>(
        &'a self,
        seed: u64,
        directory: &'a Path,
    ) -> BoxedFuture<'a, io::Result<Option<Box<dyn ExternalService>>>> {
        let bugs = self.settings.bugs.iter().cloned().collect();
        let service = (self.topology.external_service)(&self.settings.options, &bugs, seed);
        Box::pin(async move {
            match (service, self.backing) {
                (Some(service), Some(back)) => back(service, directory).await.map(Some),
                (service, _) => Ok(service),
            }
        })
    }
}

impl Target for BuiltInTarget {
    fn info(&self) -> TargetInfo {
        let has_members = self.info.supports.contains(&ReconfigureRequest::TYPE);
        let injectors =
            [Injector::BUILT_IN, if has_members { &[Injector::Administrator] } else { &[] }].concat();
        let mut faults = Injector::kinds(&injectors);
        faults.retain(|kind| self.topology.has_records || !kind.is_of_disks());
        // Choose how link faults are injected. A custom transport needs stream proxies, because its message boundaries
        // are unknown.
        let (transport, injectors): (_, &[Injector]) = match (self.hosts.is_empty(), self.own_transport) {
            (false, _) => (Transport::Packets, &[Injector::PacketFilter, Injector::PacketQueue]),
            (true, Some(_)) => (Transport::Streams, &[Injector::StreamProxy]),
            (true, None) => (Transport::Lines, &[Injector::MessageProxy]),
        };
        faults
            .retain(|kind| !kind.is_of_links() || injectors.iter().any(|injector| injector.supports(*kind)));
        // Client cuts need a client proxy, which a custom transport cannot use: its clients derive their port from the
        // node's.
        faults.retain(|kind| *kind != FaultKind::ClientCut || self.own_transport.is_none());
        let support = match self.new_executable {
            // Declare no extra fault kinds, because the other build may not support them.
            Some(_) => {
                FaultCapabilities { versions: UpgradeSupport::UpAndDown, ..FaultCapabilities::default() }
            }
            None => FaultCapabilities {
                declared: Vec::from_iter(has_members.then_some(FaultKind::Membership)),
                ..FaultCapabilities::default()
            },
        };
        let fault_model = (self.topology.fault_model)(&self.settings.options);
        TargetInfo {
            support,
            reported: if fault_model.has_terms {
                vec![ReportedStatusField::Term, ReportedStatusField::CommitIndex]
            } else {
                Vec::new()
            },
            settings: self.settings.clone(),
            supports: self.info.supports.iter().map(ToString::to_string).collect(),
            faults,
            fault_model,
            site: self.site(),
            wiring: Wiring { transport, sends_when_idle: true, ..Wiring::default() },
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
        let mut args = vec!["node".to_owned(), self.info.name.to_owned(), "--until-eof".to_owned()];
        let mut pair = |name: &str, value: String| args.extend([format!("--{name}"), value]);
        pair("id", environment.node.to_string());
        pair("listen", environment.listen.to_string());
        for (peer, address) in &environment.peers {
            pair("peer", format!("{peer}={address}"));
        }
        if environment.peers.len() + 1 < environment.nodes.len() {
            pair("cluster", environment.nodes.len().to_string());
        }
        pair("data", environment.data.display().to_string());
        pair("events", environment.events.display().to_string());
        if let Some(url) = &environment.service_url {
            pair("external-service", url.clone());
        }
        for bug in &self.settings.bugs {
            pair("bug", bug.clone());
        }
        for (name, value) in &self.settings.options {
            pair(name, value.clone());
        }
        let env = [("RUST_BACKTRACE", "1".to_owned()), (HostSettings::TOKEN, environment.token.clone())];
        let launch = LaunchSpec {
            program: self.program(environment),
            args,
            env: env.map(|(name, value)| (name.to_owned(), value)).into(),
            data_directory: environment.data.clone(),
            log_file: environment.log.clone(),
            ..LaunchSpec::default()
        };
        match &self.test_function {
            Some(name) => self.in_test_function(name, environment, launch),
            None => launch,
        }
    }

    fn status(
        &self,
        address: SocketAddr,
        timeout: Duration,
    ) -> BoxedFuture<'_, Result<NodeReport, TargetError>> {
        Box::pin(async move { self.poll_status(&mut CachedConnection::default(), address, timeout).await })
    }

    fn poll_status<'a>(
        &'a self,
        cached: &'a mut CachedConnection,
        address: SocketAddr,
        timeout: Duration,
    ) -> BoxedFuture<'a, Result<NodeReport, TargetError>> {
        Box::pin(async move {
            let mut report = request_status(cached, address, timeout).await;
            // The cached connection may predate a restart, so retry with a new one.
            if matches!(report, Err(ClientError::Closed | ClientError::Io(_))) {
                report = request_status(cached, address, timeout).await;
            }
            report.map_err(TargetError::other)
        })
    }

    fn client(&self, node: NodeId, address: SocketAddr, name: &str) -> Box<dyn Client> {
        match self.own_transport {
            Some(transport) => (transport.client)((transport.address)(address)),
            None => Box::new(BuiltInClient { node, address, name: name.to_owned(), connection: None }),
        }
    }
}

async fn request_status(
    cached: &mut CachedConnection,
    address: SocketAddr,
    timeout: Duration,
) -> Result<NodeReport, ClientError> {
    let mut connection = match cached.take() {
        Some(connection) => connection,
        None => WireClient::to_any_node(address, timeout).await?,
    };
    let body = connection.status(timeout).await?;
    cached.put(connection);
    Ok(NodeReport { pid: Some(body.pid), status: body.status, fsyncs: body.fsyncs })
}

/// A client that connects on its first call and reconnects after every failure.
struct BuiltInClient {
    node: NodeId,
    address: SocketAddr,
    name: String,
    connection: Option<WireClient>,
}

impl BuiltInClient {
    async fn try_call(&mut self, request: &Body, timeout: Duration) -> Result<Reply, ClientError> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => WireClient::connect(self.address, self.node, self.name.clone(), timeout).await?,
        };
        let result = connection.call(request, timeout).await;
        // Reuse the connection only if the node replied. Otherwise, a late reply could still arrive on it.
        if matches!(result, Ok(_) | Err(ClientError::Refused(_))) {
            self.connection = Some(connection);
        }
        result.map(Reply::Response)
    }
}

impl Client for BuiltInClient {
    fn inspect(
        &self,
        timeout: Duration,
    ) -> BoxedFuture<'static, Result<Option<ordalia_node::ReplicaDump>, TargetError>> {
        let address = self.address;
        Box::pin(async move { client::inspect(address, timeout).await.map_err(TargetError::other) })
    }
    fn call<'a>(&'a mut self, request: &'a Body, timeout: Duration) -> BoxedFuture<'a, Reply> {
        Box::pin(async move {
            match self.try_call(request, timeout).await {
                Ok(reply) => reply,
                Err(ClientError::Refused(refusal)) => Reply::Refused(refusal),
                Err(error) => {
                    let reason = OpError::with_text(error.kind(), error.to_string());
                    if error.is_definite() { Reply::NotSent(reason) } else { Reply::Lost(reason) }
                }
            }
        })
    }
}
