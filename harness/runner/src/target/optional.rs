//! The optional parts of a [`Target`](crate::target::Target). `()` stands for a part that a target does not have.

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Weak;

use ordalia_node::{ExternalService, Group, NodeId};
use ordalia_store::record::{Finding, StateHash, Traffic};

use crate::placement::{LaunchSpec, Pipes, Placement};
use crate::target::{Async, ClientKind, Companion, NodePlace, TargetError};

/// The structure of a cluster whose nodes are not all equal.
pub trait Layout: Sync {
    /// The groups of a cluster of this size. See [`Node::groups`](ordalia_node::Node::groups).
    fn groups(&self, nodes: u16) -> Vec<Group> {
        Group::all_electing(nodes)
    }

    /// The peers with which a node exchanges messages, out of all nodes of its cluster.
    fn neighbours(&self, node: NodeId, nodes: &[NodeId]) -> Vec<NodeId> {
        nodes.iter().copied().filter(|peer| *peer != node).collect()
    }

    /// The address at which peers reach the node that listens on this one, unless the [`Wiring`](crate::target::Wiring) says it.
    fn address_for_peers(&self, _listen: SocketAddr) -> Option<SocketAddr> {
        None
    }

    /// All nodes in stages. Each stage starts when the one before it is ready.
    fn start_order(&self, nodes: u16) -> Vec<Vec<NodeId>> {
        vec![NodeId::all(nodes)]
    }
}

/// The steps before and after the first start of the nodes. The runner calls each once, in the order of this list.
/// Errors that are texts are shown to the user.
pub trait Setup: Sync {
    /// Makes the external service that the nodes call over HTTP, if there is one. It may keep files in `directory`.
    fn external_service<'a>(
        &'a self,
        _seed: u64,
        _directory: &'a Path,
    ) -> Async<'a, io::Result<Option<Box<dyn ExternalService>>>> {
        Box::pin(async { Ok(None) })
    }

    /// Builds the target's programs. The machine's network can still be reached at that time.
    fn build<'a>(&'a self, _run_directory: &'a Path) -> Async<'a, Result<(), TargetError>> {
        Box::pin(async { Ok(()) })
    }

    /// Starts a companion in this process, for nodes that do not speak the wire protocol themselves. It is dropped when
    /// the nodes have stopped. Process faults do not affect it. It can run commands through the placement until the run ends.
    /// A dry run has no placement, and its addresses and files do not exist.
    ///
    /// # Errors
    /// Fails if the operating system refuses something that the companion needs.
    fn start_companion(
        &self,
        _places: &[NodePlace],
        _placement: Option<Weak<dyn Placement>>,
    ) -> io::Result<Option<Companion>> {
        Ok(None)
    }

    /// The commands that may run on the machine of a node beside the node itself, each with its purpose, for a dry run.
    fn commands(&self, _node: NodeId) -> Vec<(String, LaunchSpec)> {
        Vec::new()
    }

    /// Removes what earlier runs have left. No node runs yet.
    fn reset(&self) -> Async<'_, Result<(), TargetError>> {
        Box::pin(async { Ok(()) })
    }

    /// Takes the standard input and output of a node whose launch is [`piped`](crate::placement::LaunchSpec::piped).
    /// Unlike the other steps, it is called after every start of every such node.
    fn attach(&self, _node: NodeId, _pipes: Pipes) {}

    /// Joins the nodes to a cluster, when all of them are ready for the first time.
    fn set_up(&self) -> Async<'_, Result<(), TargetError>> {
        Box::pin(async { Ok(()) })
    }
}

/// Tests of whether the nodes work, for a target whose status does not show that.
pub trait Probes: Sync {
    /// Checks that a node has finished its start. The error says what was seen instead.
    fn ready(&self, node: NodeId) -> Async<'_, Result<(), TargetError>>;

    /// Checks that the whole cluster works. The error says what was seen instead.
    fn health(&self) -> Async<'_, Result<(), TargetError>>;

    /// Whether any node has a `healthy` probe, in addition to its readiness.
    fn has_health_probe(&self) -> bool;

    /// Whether the node itself answers a probe over the network. An open port is not enough.
    fn is_answering(&self, node: NodeId) -> Async<'_, bool>;

    /// Whether a probe of the node times out, as opposed to being answered or refused.
    fn is_hanging(&self, node: NodeId) -> Async<'_, bool>;

    /// The version that a node says it runs. `None` if the target cannot ask for it.
    fn version(&self, node: NodeId) -> Async<'_, Option<Result<String, TargetError>>>;

    /// The hash of a node's replica. `None` if the target cannot ask this node for it.
    fn state(&self, node: NodeId) -> Async<'_, Option<Result<StateHash, TargetError>>>;

    /// Waits until a node fires one of the target's [own triggers](crate::target::TargetInfo::own_triggers), and returns it.
    fn wait_for_trigger<'a>(&'a self, name: &'a str) -> Async<'a, NodeId>;
}

/// Changes the members of a cluster. Each call asks the member `via`, and must end within a few seconds. It is repeated with
/// other members until it succeeds. Errors are shown to the user.
///
/// A node that was removed is killed. It joins again with an empty data directory, and with [`NodePlace::joined`].
pub trait Administrator: Sync {
    /// Removes a node.
    fn remove(&self, node: NodeId, via: NodeId) -> Async<'_, Result<(), TargetError>>;

    /// Adds a node.
    fn add(&self, node: NodeId, via: NodeId) -> Async<'_, Result<(), TargetError>>;

    /// Whether `via` lists the node as a member. It may not know of the latest change yet.
    fn is_member(&self, node: NodeId, via: NodeId) -> Async<'_, Result<bool, TargetError>>;

    /// Whether a node must run when it is added. Otherwise it is started afterwards.
    fn starts_first(&self) -> bool;
}

/// The faults that a target defines, by their names. Each call must end within a few seconds. Errors are shown to the user.
pub trait CustomFaults: Sync {
    /// Starts a fault for one node.
    fn start<'a>(&'a self, name: &'a str, node: NodeId) -> Async<'a, Result<(), TargetError>>;

    /// What the fault leaves behind after its start.
    fn shape(&self, name: &str) -> Shape;

    /// Stops a fault, if it has a command for that.
    fn stop<'a>(&'a self, name: &'a str, node: NodeId) -> Async<'a, Result<(), TargetError>>;

    /// Looks for the effect of a fault. Fails if the node does not answer in time.
    fn prove<'a>(&'a self, name: &'a str, node: NodeId) -> Async<'a, Result<Proof, TargetError>>;
}

/// What the start of a custom fault causes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// A single event, such as a compaction.
    Event,
    /// A state that lasts until it is stopped.
    State,
    /// The node ends by itself, at once or later.
    Exit,
}

/// What a node shows of a custom fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proof {
    /// Whether the answer is one that the fault causes.
    pub passes: bool,
    /// The answer of the node.
    pub answer: String,
}

/// What a target observes of the protocol of nodes that were not built with their clients.
pub trait Inspector: Sync {
    /// How clients talk to a node. It is called only after [`Setup::start_companion`].
    fn client_kind(&self, _node: NodeId) -> ClientKind {
        ClientKind::BuiltIn
    }

    /// A line of a node's log without the passwords of its clients, so that it can be shown and stored.
    fn hide_secrets(&self, _node: NodeId, line: String) -> String {
        line
    }

    /// The passwords and tokens of the clients. It is called only after [`Setup::start_companion`].
    fn secrets(&self) -> Vec<String> {
        Vec::new()
    }

    /// Why the run cannot go on: a node breaks its protocol, or does not fit its description.
    fn protocol_error(&self) -> Option<String> {
        None
    }

    /// The violations that the target has seen itself. They are read at the end of the run.
    fn findings(&self) -> Vec<Finding> {
        Vec::new()
    }

    /// The messages of the run so far, if all of them pass through this process.
    fn traffic(&self) -> Option<Traffic> {
        None
    }
}

impl Layout for () {}
impl Setup for () {}
impl Inspector for () {}
