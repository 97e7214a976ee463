//! The interface between the runner and a system under test: a [`Target`] and its [`Client`]s.
//!
//! Workloads, schedules, checkers and reports are the same for all targets. A target must say what it is, how a node is
//! started, what its status is, and how a client talks to it. Everything else is an optional trait, as in Jepsen's
//! `db.clj`:
//!
//! | trait | for a target |
//! |---|---|
//! | [`Layout`] | whose nodes have groups, are not all connected, or start in stages |
//! | [`Setup`] | that needs more than its nodes: a build, a reset, a service |
//! | [`Probes`] | whose status does not show whether it works |
//! | [`Inspector`] | whose nodes were not built with their clients, and can break the protocol |
//! | [`Administrator`] | whose members are changed by commands |
//! | [`CustomFaults`] | that defines faults of its own |
//!
//! All built-in targets share one implementation, [`BuiltIn`](crate::BuiltIn).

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
pub use client_kind::ClientKind;
pub use error::TargetError;
pub use future::Async;
pub use info::{DataInfo, TargetInfo, Timing};
pub use optional::{Administrator, CustomFaults, Inspector, Layout, Probes, Proof, Setup, Shape};
use ordalia_generator::Reply;
use ordalia_nemesis::Version;
use ordalia_node::{Body, ExternalService, NodeId, Status};
pub use system::{Expected, Sample, Samples, System};
pub use wiring::{Ports, Transport, Wiring};

use crate::placement::{HostDirectory, LaunchSpec, Local, Placement, PlacementError};

/// The addresses and files of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodePlace {
    /// The node that has these addresses and files.
    pub node: NodeId,
    /// All nodes, in order.
    pub nodes: Vec<NodeId>,
    /// The reserved address at which the node must listen for peers and clients.
    pub listen: SocketAddr,
    /// The address at which the node reaches each neighbour: the proxy of that link, or the peer itself.
    pub peers: BTreeMap<NodeId, SocketAddr>,
    /// The address at which each node listens. Traffic to it passes no proxy.
    pub addresses: BTreeMap<NodeId, SocketAddr>,
    /// The absolute path of the node's directory in the run, on the controller's machine.
    pub records: PathBuf,
    /// The directory of the run on the node's host, if it has one. Then its data, its log and its events are there.
    pub host_directory: Option<HostDirectory>,
    /// The absolute path of the node's data directory.
    pub data: PathBuf,
    /// The absolute path of the node's log.
    pub log: PathBuf,
    /// The file to which the node writes its node events.
    pub events: PathBuf,
    /// The URL of the external service, if the target has one.
    pub service_url: Option<String>,
    /// The token of the run, with which our own nodes show each other that they belong to it.
    pub token: String,
    /// The seed of the run.
    pub seed: u64,
    /// The file for the messages of all nodes, if the target sees them.
    pub trace: PathBuf,
    /// The version of the program that the node runs.
    pub version: Version,
    /// If the node was removed and has joined the running cluster: the members at that time, with this node.
    pub joined: Option<Vec<NodeId>>,
}

impl NodePlace {
    /// The place of a node at its first start, without what belongs to the whole run.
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
            peers: peers[&node].clone(),
            addresses: addresses.clone(),
            data: files.join("data"),
            log: files.join("log"),
            events: files.join(Self::EVENTS),
            service_url: None,
            token: String::new(),
            seed: 0,
            trace: records.join("trace"),
            version: Version::Old,
            joined: None,
            records,
            host_directory,
        }
    }

    /// The name of the file of its events.
    pub(crate) const EVENTS: &str = "events.jsonl";

    /// The directory with the files of the target on the node's host, if it has one.
    pub fn uploads(&self) -> Option<PathBuf> {
        self.host_directory.as_ref().map(HostDirectory::uploads)
    }
}

/// A transport that a built-in target uses in place of the wire protocol, such as gRPC.
#[derive(Clone, Copy, Debug)]
pub struct OwnTransport {
    /// The address at which a node serves it, given the address on which the node listens.
    pub address: fn(SocketAddr) -> SocketAddr,
    /// Makes a client of the node that serves it at an address.
    pub client: fn(SocketAddr) -> Box<dyn Client>,
}

/// The response of a node to a status request.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeReport {
    /// The id of the process that responded, if the system reports it.
    pub pid: Option<u32>,
    /// The number of fsync calls of that process, if the system reports it.
    pub fsyncs: Option<u64>,
    /// What the node says of itself, such as its role and term.
    pub status: Status,
}

/// What one [status poll](Target::poll_status) leaves for the next. Only the target knows its type.
#[derive(Debug, Default)]
pub struct KeptConnection(Option<Box<dyn Any + Send>>);

impl KeptConnection {
    /// Removes the connection. `None` unless there is one of this type.
    pub fn take<C: Any>(&mut self) -> Option<C> {
        Some(*self.0.take()?.downcast().ok()?)
    }

    /// Keeps a connection that has no request in flight.
    pub fn put<C: Any + Send>(&mut self, connection: C) {
        self.0 = Some(Box::new(connection));
    }
}

/// Something that runs until it is dropped.
pub type Companion = Box<dyn Any + Send + Sync>;

/// Puts an installed store behind an external service. The store has its files in the directory.
pub type Backing =
    for<'a> fn(Box<dyn ExternalService>, &'a Path) -> Async<'a, io::Result<Box<dyn ExternalService>>>;

/// A system under test, for one run. Errors that are texts are shown to the user.
pub trait Target: Send + Sync {
    /// The target's name and options, what it supports, and how its nodes are connected.
    fn info(&self) -> TargetInfo;

    /// How to start a node, and to restart it with the same data.
    fn launch_spec(&self, place: &NodePlace) -> LaunchSpec;

    /// Requests the status of a node. The error is a text for the user.
    fn status(&self, address: SocketAddr, timeout: Duration) -> Async<'_, Result<NodeReport, TargetError>>;

    /// Like [`status`](Self::status), for frequent polls. It may use the connection that an earlier poll of this node has left in
    /// `kept`, and leave one there. The node may have restarted since.
    fn poll_status<'a>(
        &'a self,
        _kept: &'a mut KeptConnection,
        address: SocketAddr,
        timeout: Duration,
    ) -> Async<'a, Result<NodeReport, TargetError>> {
        self.status(address, timeout)
    }

    /// A client for one node. It connects when it is first called.
    fn client(&self, node: NodeId, address: SocketAddr, name: &str) -> Box<dyn Client>;

    /// Creates the placement of nodes that run [here](crate::placement::Site::Here), once for a run. By default they are child processes of the controller.
    ///
    /// # Errors
    /// Fails if the machines of the nodes cannot be controlled.
    fn placement(&self) -> Result<Box<dyn Placement>, PlacementError> {
        Ok(Box::new(Local::new()?))
    }

    /// The structure of the cluster. By default all nodes are equal, and each is connected to all others.
    fn layout(&self) -> &dyn Layout {
        &()
    }

    /// The steps before and after the start of the nodes. By default there are none.
    fn setup(&self) -> &dyn Setup {
        &()
    }

    /// The target's own tests of whether a node works. Without them, a node works if it reports a status.
    fn probes(&self) -> Option<&dyn Probes> {
        None
    }

    /// What the target observes of the protocol of its nodes. By default nodes and clients are built from the same types.
    fn inspector(&self) -> &dyn Inspector {
        &()
    }

    /// The commands that change its members. Without them, a target that supports the fault `membership` is sent the request
    /// [`Reconfigure`](ordalia_node::Reconfigure).
    fn administrator(&self) -> Option<&dyn Administrator> {
        None
    }

    /// The faults that it defines itself, which its [`Support`](ordalia_nemesis::Support) lists.
    fn custom_faults(&self) -> Option<&dyn CustomFaults> {
        None
    }
}

/// A client of one node.
pub trait Client: Send {
    /// Sends a request and waits for its reply.
    fn call<'a>(&'a mut self, request: &'a Body, timeout: Duration) -> Async<'a, Reply>;

    /// Starts the program of a client that has one, unless it is running. So its start is not part of the next operation. If it
    /// fails, the next call says why.
    fn start(&mut self) -> Async<'_, ()> {
        Box::pin(async {})
    }

    /// The node that gave the last reply, if the request was redirected to another one.
    fn redirected_to(&self) -> Option<NodeId> {
        None
    }

    /// Requests the state machine and the log length of the node. `None` if it does not show them. The error is a text
    /// for the user.
    fn inspect(
        &self,
        timeout: Duration,
    ) -> Async<'static, Result<Option<ordalia_node::Inspection>, TargetError>> {
        let _ = timeout;
        Box::pin(async { Ok(None) })
    }
}
