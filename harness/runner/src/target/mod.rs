//! The interface between the runner and a system under test: a [`Target`] and its [`Client`]s.
//!
//! Workloads, schedules, checkers and reports are shared by all targets. A target must describe itself and
//! define how to start a node, query its status and connect a client to it. Everything else is an optional
//! trait, as in Jepsen's `db.clj`:
//!
//! | trait | implement it if |
//! |---|---|
//! | [`Layout`] | the nodes form groups, are not fully connected, or start in stages |
//! | [`Setup`] | the target requires a build, a reset or an additional service |
//! | [`Probes`] | a node's status does not show whether it is healthy |
//! | [`ProtocolMonitor`] | the nodes are built separately from their clients and may violate the protocol |
//! | [`MembershipAdmin`] | membership is changed by running commands |
//! | [`CustomFaults`] | the target defines its own faults |
//!
//! All built-in targets share one implementation, [`BuiltInTarget`](crate::BuiltInTarget).

pub(crate) mod builtin;
mod canonical;
mod client_kind;
mod error;
mod future;
mod info;
mod optional;
mod system;
mod wiring;

use std::any::Any;
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

pub use canonical::canonical;
pub use client_kind::{ClientKind, STATELESS_REQUESTS};
pub use error::TargetError;
pub use future::BoxedFuture;
pub use info::{DataFaultPolicy, StartupTimeout, TargetInfo};
pub use optional::{
    CustomData, CustomFaultEffect, CustomFaults, FaultProbeResult, Layout, MembershipAdmin, Probes,
    ProtocolMonitor, Setup,
};
use ordalia_generator::Reply;
use ordalia_nemesis::Version;
use ordalia_node::{Body, ExternalService, NodeId, Status};
pub use system::{ExpectedResponse, SampleRequest, SampleRequests, System};
pub use wiring::{Ports, Transport, Wiring};

use crate::placement::{HostDirectory, LaunchSpec, LocalPlacement, Placement, PlacementError};

/// The addresses and files of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeEnvironment {
    /// The node's ID.
    pub node: NodeId,
    /// All nodes, in order.
    pub nodes: Vec<NodeId>,
    /// The reserved address at which the node must listen for peers and clients.
    pub listen: SocketAddr,
    /// The proxy through which the workload's clients reach the node, if the test uses client proxies.
    pub client_proxy: Option<SocketAddr>,
    /// The address that the node uses for each neighbour: either the link's proxy or the peer itself.
    pub peers: BTreeMap<NodeId, SocketAddr>,
    /// Each node's listen address. Traffic sent to these addresses bypasses the proxies.
    pub addresses: BTreeMap<NodeId, SocketAddr>,
    /// The absolute path of the node's directory in the run, on the controller's machine.
    pub records: PathBuf,
    /// The run's directory on the node's remote host, if any. When set, it contains the node's data, log and
    /// events.
    pub host_directory: Option<HostDirectory>,
    /// The absolute path of the node's data directory.
    pub data: PathBuf,
    /// The absolute path of the node's log.
    pub log: PathBuf,
    /// The file to which the node writes its node events.
    pub events: PathBuf,
    /// The URL of the external service, if the target has one.
    pub service_url: Option<String>,
    /// The run's token, which built-in nodes use to prove that they belong to the same run.
    pub token: String,
    /// Whether the user has consented to changes to their own data.
    pub allows_hazards: bool,
    /// The seed of the run.
    pub seed: u64,
    /// The file that records all nodes' messages, if the target can observe them.
    pub trace: PathBuf,
    /// The version of the program that the node runs.
    pub version: Version,
    /// The cluster's members, including this node, at the time it rejoined. `None` unless the node was
    /// removed and added back.
    pub joined: Option<Vec<NodeId>>,
}

impl NodeEnvironment {
    /// Creates the environment for a node's first start. The caller fills in the run-wide fields, such as the token.
    pub(crate) fn new(
        node: NodeId,
        addresses: &BTreeMap<NodeId, SocketAddr>,
        peers: &BTreeMap<NodeId, BTreeMap<NodeId, SocketAddr>>,
        records: PathBuf,
        host_directory: Option<HostDirectory>,
    ) -> Self {
        let files = host_directory.as_ref().map_or_else(|| records.clone(), HostDirectory::node);
        Self {
            node,
            nodes: addresses.keys().copied().collect(),
            listen: addresses[&node],
            client_proxy: None,
            peers: peers[&node].clone(),
            addresses: addresses.clone(),
            data: files.join("data"),
            log: files.join("log"),
            events: files.join(Self::EVENTS),
            service_url: None,
            token: String::new(),
            allows_hazards: false,
            seed: 0,
            trace: records.join("trace"),
            version: Version::Old,
            joined: None,
            records,
            host_directory,
        }
    }

    /// The name of the node event file.
    pub(crate) const EVENTS: &str = "events.jsonl";

    /// Returns the directory that contains the target's files on the node's remote host, if any.
    pub fn uploads(&self) -> Option<PathBuf> {
        self.host_directory.as_ref().map(HostDirectory::uploads)
    }
}

/// A transport that a built-in target uses in place of the wire protocol, such as gRPC.
#[derive(Clone, Copy, Debug)]
pub struct CustomTransport {
    /// Maps a node's listen address to the address on which it serves this transport.
    pub address: fn(SocketAddr) -> SocketAddr,
    /// Creates a client for the node that serves this transport at the given address.
    pub client: fn(SocketAddr) -> Box<dyn Client>,
}

/// A node's response to a status request.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeReport {
    /// The id of the process that responded, if the system reports it.
    pub pid: Option<u32>,
    /// The number of fsync calls made by the responding process, if the system reports it.
    pub fsyncs: Option<u64>,
    /// The node's self-reported status, such as its role and term.
    pub status: Status,
}

/// A connection cached between [status polls](Target::poll_status). Only the target knows its concrete type.
#[derive(Debug, Default)]
pub struct CachedConnection(Option<Box<dyn Any + Send>>);

impl CachedConnection {
    /// Takes the cached connection, or returns `None` if there is none of this type.
    pub fn take<C: Any>(&mut self) -> Option<C> {
        Some(*self.0.take()?.downcast().ok()?)
    }

    /// Caches a connection that has no request in flight.
    pub fn put<C: Any + Send>(&mut self, connection: C) {
        self.0 = Some(Box::new(connection));
    }
}

/// A handle to a helper started by [`Setup::start_companion`]. The helper runs until the handle is dropped.
pub type CompanionHandle = Box<dyn Any + Send + Sync>;

/// A function that backs an external service with an installed data store, which keeps its files in the given
/// directory.
pub type BackingStoreFactory =
    for<'a> fn(Box<dyn ExternalService>, &'a Path) -> BoxedFuture<'a, io::Result<Box<dyn ExternalService>>>;

/// A system under test, instantiated for one run. Error messages are shown to the user.
pub trait Target: Send + Sync {
    /// Returns the target's name, options, capabilities and wiring.
    fn info(&self) -> TargetInfo;

    /// Returns the launch spec that starts a node, or restarts it with the same data.
    fn launch_spec(&self, environment: &NodeEnvironment) -> LaunchSpec;

    /// Requests a node's status. The error is a user-facing message.
    fn status(
        &self,
        address: SocketAddr,
        timeout: Duration,
    ) -> BoxedFuture<'_, Result<NodeReport, TargetError>>;

    /// Like [`status`](Self::status), but intended for frequent polling. Implementations may cache a
    /// connection to this node in `cached` and reuse it in later polls. The node may restart between polls.
    fn poll_status<'a>(
        &'a self,
        _cached: &'a mut CachedConnection,
        address: SocketAddr,
        timeout: Duration,
    ) -> BoxedFuture<'a, Result<NodeReport, TargetError>> {
        self.status(address, timeout)
    }

    /// Creates a client for one node. `address` is the node's listen address, or its
    /// [client proxy](NodeEnvironment::client_proxy). The client connects on first use.
    fn client(&self, node: NodeId, address: SocketAddr, name: &str) -> Box<dyn Client>;

    /// Creates the placement for nodes that run [locally](crate::placement::Site::Here). Called once per run.
    /// By default, nodes are child processes of the controller.
    ///
    /// # Errors
    /// Fails if the nodes' machines cannot be controlled.
    fn placement(&self) -> Result<Box<dyn Placement>, PlacementError> {
        Ok(Box::new(LocalPlacement::new()?))
    }

    /// Returns the cluster layout. By default, all nodes are equivalent and fully connected.
    fn layout(&self) -> &dyn Layout {
        &()
    }

    /// Returns the setup steps that run before and after the nodes start. By default, there are none.
    fn setup(&self) -> &dyn Setup {
        &()
    }

    /// Returns the target's health probes, if any. Without them, a node is considered healthy if it reports a
    /// status.
    fn probes(&self) -> Option<&dyn Probes> {
        None
    }

    /// Returns the hooks that monitor the nodes' protocol. The default assumes that nodes and clients are
    /// built from the same types.
    fn inspector(&self) -> &dyn ProtocolMonitor {
        &()
    }

    /// Returns the commands that change cluster membership, if any. Without them, a target that supports the
    /// `membership` fault is sent a [`ReconfigureRequest`](ordalia_node::ReconfigureRequest).
    fn administrator(&self) -> Option<&dyn MembershipAdmin> {
        None
    }

    /// Returns the target's custom faults, which are listed in its
    /// [`FaultCapabilities`](ordalia_nemesis::FaultCapabilities).
    fn custom_faults(&self) -> Option<&dyn CustomFaults> {
        None
    }
}

/// A client that sends requests to one node.
pub trait Client: Send {
    /// Sends a request and waits for its reply.
    fn call<'a>(&'a mut self, request: &'a Body, timeout: Duration) -> BoxedFuture<'a, Reply>;

    /// Starts the client's program, if it has one that is not running or is stuck, so that startup time is not included
    /// in the next operation. If startup fails, the next call reports the error.
    fn start(&mut self) -> BoxedFuture<'_, ()> {
        Box::pin(async {})
    }

    /// Stops the client's program if it is still working on a request that has timed out.
    fn stop_if_stuck(&mut self) -> BoxedFuture<'_, ()> {
        Box::pin(async {})
    }

    /// Returns the node that sent the last reply, if the request was redirected.
    fn redirected_to(&self) -> Option<NodeId> {
        None
    }

    /// Requests the node's state machine and log length. Returns `None` if the node does not expose them. The
    /// error is a user-facing message.
    fn inspect(
        &self,
        timeout: Duration,
    ) -> BoxedFuture<'static, Result<Option<ordalia_node::ReplicaDump>, TargetError>> {
        let _ = timeout;
        Box::pin(async { Ok(None) })
    }
}
