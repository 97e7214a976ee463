//! The interface between the runner and a system under test: a [`Target`] and its [`Client`]s.
//!
//! Workloads, schedules, checkers and reports are the same for all targets. The built-in targets share one
//! implementation, `BuiltIn` of `ordalia-runner`. An external system needs its own launch spec and its own client.

mod canonical;
mod client_kind;
mod system;
mod wiring;

use std::any::Any;
use std::collections::BTreeMap;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::time::Duration;

pub use canonical::canonical;
pub use client_kind::ClientKind;
use ordalia_generator::Reply;
use ordalia_nemesis::FaultKind;
use ordalia_node::{Body, ExternalService, FaultModel, Group, NodeId, Status};
use ordalia_store::record::{Finding, TargetSettings, Traffic};
pub use system::{Expected, Sample, Samples, System};
pub use wiring::{Ports, Transport, Wiring};

use crate::placement::LaunchSpec;

/// A boxed future, so that traits with asynchronous methods can be trait objects.
pub type Async<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The addresses and files of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodePlace {
    /// The node.
    pub node: NodeId,
    /// All nodes, in order.
    pub nodes: Vec<NodeId>,
    /// The address at which it must listen for peers and clients. The port is reserved for it.
    pub listen: SocketAddr,
    /// The address at which it reaches each neighbour: the proxy of that link, or the peer itself.
    pub peers: BTreeMap<NodeId, SocketAddr>,
    /// The address at which each node listens. Traffic to it passes no proxy.
    pub addresses: BTreeMap<NodeId, SocketAddr>,
    /// Its data directory.
    pub data: PathBuf,
    /// Its log file.
    pub log: PathBuf,
    /// The file to which it writes its node events.
    pub events: PathBuf,
    /// The URL of the external service, if the target has one.
    pub service_url: Option<String>,
    /// The token of the run, with which our own nodes show each other that they belong to it.
    pub token: String,
    /// The seed of the run.
    pub seed: u64,
    /// The file for the messages of all nodes, if the target sees them.
    pub trace: PathBuf,
}

impl NodePlace {
    /// The file from which one of our own nodes reads an order for Byzantine behaviour.
    pub fn order_file(&self) -> PathBuf {
        self.log.with_file_name(ordalia_node::byzantine::ORDER_FILE)
    }
}

/// A function that makes the client of a node at an address.
pub type MakeClient = fn(SocketAddr) -> Box<dyn Client>;

/// The response of a node to a status request.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeReport {
    /// The id of the process that responded, if the system reports it.
    pub pid: Option<u32>,
    /// The number of fsync calls of that process, if the system reports it.
    pub fsyncs: Option<u64>,
    /// The status.
    pub status: Status,
}

/// Something that runs until it is dropped.
pub type Companion = Box<dyn Any + Send + Sync>;

/// How long the nodes of a target may take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    /// From the start of a node until it is ready.
    pub start: Duration,
    /// A wait before the final reads of a workload that expects replicas to converge.
    pub settle: Duration,
}

impl Default for Timing {
    fn default() -> Self {
        Self { start: Duration::from_secs(20), settle: Duration::ZERO }
    }
}

/// Puts an installed store behind an external service. The store has its files in the directory.
pub type Backing =
    for<'a> fn(Box<dyn ExternalService>, &'a Path) -> Async<'a, io::Result<Box<dyn ExternalService>>>;

/// A system under test, for one run. The runner calls `build`, `start_companion`, `launch_spec` and `reset`, starts the
/// nodes, and calls `set_up`. Errors that are texts are for the user.
pub trait Target: Send + Sync {
    /// Its name and options for `run.json`.
    fn settings(&self) -> TargetSettings;

    /// The types of request that it supports.
    fn supports(&self) -> &[&'static str];

    /// The kinds of fault that can be injected.
    fn supported_faults(&self) -> &[FaultKind];

    /// Its assumptions, and its triggers for faults. See [`Node::fault_model`](ordalia_node::Node::fault_model).
    fn fault_model(&self) -> FaultModel {
        FaultModel::default()
    }

    /// The groups of its nodes. See [`Node::groups`](ordalia_node::Node::groups).
    fn groups(&self, nodes: u16) -> Vec<Group> {
        Group::of_all(nodes)
    }

    /// The peers with which a node exchanges messages, out of all nodes of its cluster.
    fn neighbours(&self, node: NodeId, nodes: &[NodeId]) -> Vec<NodeId> {
        nodes.iter().copied().filter(|peer| *peer != node).collect()
    }

    /// Whether peers send messages on every link several times per second even if they are idle. Then a link without
    /// messages has not recovered. Otherwise a test connection is made over it.
    fn sends_when_idle(&self) -> bool {
        false
    }

    /// The external service, which the nodes call over HTTP.
    fn external_service(&self, seed: u64) -> Option<Box<dyn ExternalService>> {
        let _ = seed;
        None
    }

    /// The store behind the external service, if it is not the service's own memory.
    fn backing(&self) -> Option<Backing> {
        None
    }

    /// What the user should know before the run.
    fn note(&self) -> Option<&str> {
        None
    }

    /// How its nodes are connected.
    fn wiring(&self) -> Wiring {
        Wiring::default()
    }

    /// How long its nodes may take.
    fn timing(&self) -> Timing {
        Timing::default()
    }

    /// All nodes in stages. Each stage starts when the one before it is ready.
    fn start_order(&self, nodes: u16) -> Vec<Vec<NodeId>> {
        vec![NodeId::all(nodes)]
    }

    /// Makes its programs, while the network of the machine can still be reached.
    fn build<'a>(&'a self, _run_directory: &'a Path) -> Async<'a, Result<(), String>> {
        Box::pin(async { Ok(()) })
    }

    /// Removes what earlier runs have left.
    fn reset(&self) -> Async<'_, Result<(), String>> {
        Box::pin(async { Ok(()) })
    }

    /// Makes a cluster of the nodes, when all are ready for the first time.
    fn set_up(&self) -> Async<'_, Result<(), String>> {
        Box::pin(async { Ok(()) })
    }

    /// Whether a node has started, with the id of its process if it reports one.
    fn ready(&self, address: SocketAddr, timeout: Duration) -> Async<'_, Result<Option<u32>, String>> {
        Box::pin(async move { self.status(address, timeout).await.map(|report| report.pid) })
    }

    /// Whether the cluster works, as far as the statuses do not show that.
    fn health(&self) -> Async<'_, Result<(), String>> {
        Box::pin(async { Ok(()) })
    }

    /// Whether the node itself answers a probe over the network. An open port is not enough.
    fn answers_probes(&self, _node: NodeId) -> Async<'_, bool> {
        Box::pin(async { false })
    }

    /// Whether a probe of the node waits in vain for an answer.
    fn ignores_probes(&self, _node: NodeId) -> Async<'_, bool> {
        Box::pin(async { false })
    }

    /// How its clients talk to a node. It may be called after `start_companion`.
    fn client_kind(&self, _node: NodeId) -> ClientKind {
        ClientKind::BuiltIn
    }

    /// Why the run cannot go on: a node breaks its protocol, or does not fit its description.
    fn protocol_error(&self) -> Option<String> {
        None
    }

    /// Violations that it has seen itself, at the end of the run.
    fn findings(&self) -> Vec<Finding> {
        Vec::new()
    }

    /// The messages of the run so far, if all of them pass through this process.
    fn traffic(&self) -> Option<Traffic> {
        None
    }

    /// Starts a companion in this process, for nodes that do not speak the wire protocol themselves. It is called
    /// once before the nodes are started. The companion is dropped when they have stopped. Process faults do not
    /// affect it.
    ///
    /// # Errors
    /// The operating system reports an error.
    fn start_companion(&self, places: &[NodePlace]) -> io::Result<Option<Companion>> {
        let _ = places;
        Ok(None)
    }

    /// How to start a node, and to restart it with the same data.
    fn launch_spec(&self, place: &NodePlace) -> LaunchSpec;

    /// Requests the status of a node. The error is a text for the user.
    fn status(&self, address: SocketAddr, timeout: Duration) -> Async<'_, Result<NodeReport, String>>;

    /// A client for one node. It connects when it is first called.
    fn client(&self, node: NodeId, address: SocketAddr, name: &str) -> Box<dyn Client>;
}

/// A client of one node.
pub trait Client: Send {
    /// Sends a request and waits for its reply.
    fn call<'a>(&'a mut self, request: &'a Body, timeout: Duration) -> Async<'a, Reply>;

    /// The node that gave the last reply, if the request was redirected to another one.
    fn redirected_to(&self) -> Option<NodeId> {
        None
    }

    /// Requests the state machine and the log length of the node. `None` if it does not show them. The error is a text
    /// for the user.
    fn inspect(&self, timeout: Duration) -> Async<'static, Result<Option<ordalia_node::Inspection>, String>> {
        let _ = timeout;
        Box::pin(async { Ok(None) })
    }
}
