//! The optional parts of a [`Target`](crate::target::Target).
//!
//! `()` implements `Layout`, `Setup` and `ProtocolMonitor`, for targets that need only the defaults.

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Weak;

use ordalia_node::{ExternalService, NodeGroup, NodeId};
use ordalia_store::record::{Finding, StateHash, Traffic};

use crate::placement::{LaunchSpec, Pipes, Placement};
use crate::target::{BoxedFuture, ClientKind, CompanionHandle, NodeEnvironment, TargetError};

/// The layout of a cluster whose nodes are not all equivalent.
pub trait Layout: Sync {
    /// Returns the node groups for a cluster of this size. See [`Node::groups`](ordalia_node::Node::groups).
    fn groups(&self, nodes: u16) -> Vec<NodeGroup> {
        NodeGroup::all_electing(nodes)
    }

    /// Returns the subset of `nodes` that a node exchanges messages with.
    fn neighbours(&self, node: NodeId, nodes: &[NodeId]) -> Vec<NodeId> {
        nodes.iter().copied().filter(|peer| *peer != node).collect()
    }

    /// Maps a node's listen address to its peer address, or returns `None` to let the
    /// [`Wiring`](crate::target::Wiring) determine it.
    fn address_for_peers(&self, _listen: SocketAddr) -> Option<SocketAddr> {
        None
    }

    /// Groups the nodes into startup stages. Each stage starts once the previous stage is ready.
    fn start_order(&self, nodes: u16) -> Vec<Vec<NodeId>> {
        vec![NodeId::all(nodes)]
    }
}

/// Steps that run before and after the nodes first start. The runner calls `external_service`, `build`,
/// `start_companion`, `reset` and `set_up` once each, in that order. Error messages are shown to the user.
pub trait Setup: Sync {
    /// Creates the external service that the nodes call over HTTP, if any. The service may store files in
    /// `directory`.
    fn external_service<'a>(
        &'a self,
        _seed: u64,
        _directory: &'a Path,
    ) -> BoxedFuture<'a, io::Result<Option<Box<dyn ExternalService>>>> {
        Box::pin(async { Ok(None) })
    }

    /// Builds the target's programs. The host network is still reachable at this point.
    fn build<'a>(&'a self, _run_directory: &'a Path) -> BoxedFuture<'a, Result<(), TargetError>> {
        Box::pin(async { Ok(()) })
    }

    /// Starts a *companion*: a helper inside the controller's process, for nodes that do not speak Ordalia's wire
    /// protocol themselves. The companion is unaffected by process faults and is dropped after the nodes stop. It can
    /// run commands through the placement until the run ends. In a dry run there is no placement, and the addresses and
    /// files do not exist.
    ///
    /// # Errors
    /// Fails if the operating system cannot provide a resource that the companion requires.
    fn start_companion(
        &self,
        _environments: &[NodeEnvironment],
        _placement: Option<Weak<dyn Placement>>,
    ) -> io::Result<Option<CompanionHandle>> {
        Ok(None)
    }

    /// Returns the auxiliary commands that may run on a node's machine, each with its purpose, for display in
    /// a dry run.
    fn commands(&self, _node: NodeId) -> Vec<(String, LaunchSpec)> {
        Vec::new()
    }

    /// Returns the nodes of a cluster of this size whose data directory the user has chosen.
    fn custom_data(&self, _nodes: u16) -> Vec<CustomData> {
        Vec::new()
    }

    /// Removes state left by earlier runs. Called before any node starts.
    fn reset(&self) -> BoxedFuture<'_, Result<(), TargetError>> {
        Box::pin(async { Ok(()) })
    }

    /// Takes the standard input and output of a node whose launch is [`piped`](crate::placement::LaunchSpec::piped).
    /// Unlike the other steps, it is called after every start of every such node.
    fn attach(&self, _node: NodeId, _pipes: Pipes) {}

    /// Forms the cluster once all nodes first become ready.
    fn set_up(&self) -> BoxedFuture<'_, Result<(), TargetError>> {
        Box::pin(async { Ok(()) })
    }
}

/// A node's data directory that the user has chosen, and that may therefore contain their own data.
#[derive(Clone, Debug)]
pub struct CustomData {
    /// The node that uses the directory.
    pub node: NodeId,
    /// The directory, if it is on this machine and its path is known before the test starts.
    pub local_path: Option<std::path::PathBuf>,
    /// Whether [`Setup::reset`] runs a command, which may erase the directory.
    pub is_reset: bool,
}

/// Health checks for a target whose node status does not show whether it is working.
pub trait Probes: Sync {
    /// Checks that a node has finished starting. The error describes what was observed instead.
    fn ready(&self, node: NodeId) -> BoxedFuture<'_, Result<(), TargetError>>;

    /// Checks that the whole cluster is healthy. The error describes what was observed instead.
    fn health(&self) -> BoxedFuture<'_, Result<(), TargetError>>;

    /// Returns whether any node has a `healthy` probe in addition to its readiness probe.
    fn has_health_probe(&self) -> bool;

    /// Returns whether the node itself responds to a network probe. An open port is not enough.
    fn is_responding(&self, node: NodeId) -> BoxedFuture<'_, bool>;

    /// Returns whether probing the node times out, rather than receiving a response or being refused.
    fn is_hanging(&self, node: NodeId) -> BoxedFuture<'_, bool>;

    /// Returns the version that a node reports, or `None` if the target cannot query it.
    fn version(&self, node: NodeId) -> BoxedFuture<'_, Option<Result<String, TargetError>>>;

    /// Returns a node's state hash, or `None` if the target cannot query it on this node.
    fn state(&self, node: NodeId) -> BoxedFuture<'_, Option<Result<StateHash, TargetError>>>;

    /// Waits until a node fires one of the target's [custom
    /// triggers](crate::target::TargetInfo::own_triggers), and returns that node.
    fn wait_for_trigger<'a>(&'a self, name: &'a str) -> BoxedFuture<'a, NodeId>;
}

/// Changes a cluster's membership. Each call is sent to the `via` member and must finish within a few
/// seconds. Failed calls are retried on other members until one succeeds. Errors are shown to the user.
///
/// A removed node is killed. It later rejoins with an empty data directory and with [`NodeEnvironment::joined`]
/// set.
pub trait MembershipAdmin: Sync {
    /// Removes a node.
    fn remove(&self, node: NodeId, via: NodeId) -> BoxedFuture<'_, Result<(), TargetError>>;

    /// Adds a node.
    fn add(&self, node: NodeId, via: NodeId) -> BoxedFuture<'_, Result<(), TargetError>>;

    /// Returns whether `via` lists the node as a member. Its view may not include the latest change yet.
    fn is_member(&self, node: NodeId, via: NodeId) -> BoxedFuture<'_, Result<bool, TargetError>>;

    /// Returns whether a node must already be running when it is added. If not, it is started afterwards.
    fn starts_first(&self) -> bool;
}

/// A target's custom faults, identified by name. Each call must finish within a few seconds. Errors are shown
/// to the user.
pub trait CustomFaults: Sync {
    /// Starts a fault on one node.
    fn start<'a>(&'a self, name: &'a str, node: NodeId) -> BoxedFuture<'a, Result<(), TargetError>>;

    /// Returns whether the fault is a one-off event, a lasting state or a node exit.
    fn shape(&self, name: &str) -> CustomFaultEffect;

    /// Stops a fault, if it defines a stop command.
    fn stop<'a>(&'a self, name: &'a str, node: NodeId) -> BoxedFuture<'a, Result<(), TargetError>>;

    /// Probes a node for a fault's effect. Fails if the node does not respond in time.
    fn prove<'a>(
        &'a self,
        name: &'a str,
        node: NodeId,
    ) -> BoxedFuture<'a, Result<FaultProbeResult, TargetError>>;
}

/// How a custom fault affects a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CustomFaultEffect {
    /// A single event, such as a compaction.
    Event,
    /// A state that lasts until it is stopped.
    State,
    /// The node exits on its own, either immediately or later.
    Exit,
}

/// The result of probing a node for a custom fault's effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultProbeResult {
    /// Whether the response shows that the fault took effect.
    pub passes: bool,
    /// The node's response.
    pub response: String,
}

/// Hooks for external targets: how clients connect, which secrets to redact, and any protocol violations observed.
pub trait ProtocolMonitor: Sync {
    /// Returns how clients talk to a node. Called only after [`Setup::start_companion`].
    fn client_kind(&self, _node: NodeId) -> ClientKind {
        ClientKind::BuiltIn
    }

    /// Returns whether the clients use a password or a token, even if it cannot be read yet.
    fn has_secrets(&self) -> bool {
        false
    }

    /// Returns the clients' passwords and tokens. The list may be incomplete before [`Setup::start_companion`].
    fn secrets(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns an error if the run cannot continue because a node violates its protocol or does not match its
    /// description.
    fn protocol_error(&self) -> Option<String> {
        None
    }

    /// Returns the violations that the target detected itself. Called at the end of the run.
    fn findings(&self) -> Vec<Finding> {
        Vec::new()
    }

    /// Returns the run's message traffic so far, if all messages pass through this process.
    fn traffic(&self) -> Option<Traffic> {
        None
    }
}

impl Layout for () {}
impl Setup for () {}
impl ProtocolMonitor for () {}
