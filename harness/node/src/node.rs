//! The `Node` trait and its inputs.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use serde::Serialize;
use serde::de::DeserializeOwned;
use thiserror::Error;

use crate::byzantine::Behaviour;
use crate::{
    Body, BodyError, Claim, Effects, Env, ExternalService, FaultModel, HttpCallError, Invariant,
    MessagePurpose, NodeGroup, NodeId, NodeInfo, ReplicaDump, Status, TheoreticalCost,
};

/// A program under test, written as a state machine.
///
/// A node's behaviour must depend only on its arguments, so any collection that it iterates over must be
/// ordered. It must reject invalid input rather than panic.
///
/// Only the five associated types, [`start`](Self::start) and [`step`](Self::step) are required; everything
/// else has a default. Use `()` if the node has no messages, records or timers.
pub trait Node: Sized + Debug + 'static {
    /// A message between nodes. Serialized as a JSON object with a `type`.
    type Message: Clone + Debug + Send + Serialize + DeserializeOwned + 'static;
    /// A record in durable storage.
    type Record: Clone + Debug + Send + Serialize + DeserializeOwned + 'static;
    /// The name of a timer, usually an enum. At most one timer of each name is set at a time.
    type Timer: Copy + Ord + Debug + Send + 'static;
    /// A client request. It is deserialized from a [`Body`](crate::Body), so it must be tagged by `type`.
    /// Drivers reject requests that are malformed or that [`INFO`](Self::INFO) does not list as supported.
    type Request: Clone + Debug + Send + DeserializeOwned + 'static;
    /// A reply to a request. It is serialized to a [`Body`](crate::Body), so it must be tagged by `type`.
    type Reply: Clone + Debug + Send + Serialize + 'static;

    /// The target's name, requests, options and bugs. To be used from the command line, a target needs a
    /// unique name.
    const INFO: NodeInfo = NodeInfo::UNDECLARED;

    /// The names of the workloads that test the node. The first is the default, and a sweep cycles through
    /// all of them.
    const WORKLOADS: &'static [&'static str] = &[];

    /// Bugs that only certain workloads can expose, each paired with the names of those workloads.
    const SHOWN_BY: &'static [(&'static str, &'static [&'static str])] = &[];

    /// The workloads in [`SHOWN_BY`](Self::SHOWN_BY) that sweeps skip unless one of their bugs is planted.
    /// Any other workload added there joins the rotation, which changes the tests that existing seeds
    /// generate.
    const ON_REQUEST: &'static [&'static str] = &[];

    /// Bugs that a default sweep's faults cannot expose, each paired with faults that can, in `--faults`
    /// syntax. Simulated tests default to these faults when the bug is planted.
    const SHOWN_UNDER: &'static [(&'static str, &'static str)] = &[];

    /// The coverage points that at least one run must reach: the messages passed to [`Env::reachable`],
    /// [`Env::sometimes`] and [`Env::always`].
    const POINTS: &'static [&'static str] = &[];

    /// The target's guarantees, which `ordalia list claims` lists and `ordalia-detection claims` tests.
    const CLAIMS: &'static [Claim] = &[];

    /// The default cluster size for tests with real processes.
    const NODES: u16 = 5;

    /// Starts the node, or restarts it from its durable state.
    ///
    /// # Errors
    /// Fails if the configuration is invalid or the durable state is corrupt. Never treat corrupt storage as
    /// empty.
    fn start(
        config: &NodeConfig,
        disk: RecoveredState<Self::Record>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError>;

    /// Handles one input, and writes the resulting effects to `out`. It must not block or do any I/O.
    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Effects<Self>);

    /// Parses a client's request. If the request type uses `#[serde(try_from = "Body")]`, override this
    /// method to avoid copying each body.
    ///
    /// # Errors
    /// Fails if the body is not a valid request.
    fn parse_request(body: &Body) -> Result<Self::Request, BodyError> {
        body.read()
    }

    /// Returns the node's role, term and known leader, which faults need in order to target the leader. The
    /// status is polled several times per second, so keep it small. The default has the `node` role and no
    /// leader.
    fn status(&self) -> Status {
        Status::new("node")
    }

    /// Returns just the role, term and leader from [`status`](Self::status). The simulator polls them
    /// hundreds of times per second, so override this method if the other status fields are expensive to
    /// compute.
    fn brief_status(&self) -> Status {
        self.status()
    }

    /// Returns the state machine and log length, or `None` if the node does not expose them. Used by `GET
    /// /status` in `ordalia cluster up --http`, and never by tests.
    fn inspect(&self) -> Option<ReplicaDump> {
        None
    }

    /// Returns the messages to send instead of `message` while the node is [Byzantine](crate::byzantine). If
    /// this returns `None`, the harness corrupts the message generically, without knowing the node's keys or
    /// which change would do the most harm.
    fn falsify(&self, behaviour: Behaviour, message: &Self::Message) -> Option<Vec<Self::Message>> {
        let _ = (behaviour, message);
        None
    }

    /// Returns the node groups for a cluster of this size. Each node must be in exactly one group, and at
    /// least one group must accept clients.
    fn groups(nodes: u16, options: &BTreeMap<String, String>) -> Vec<NodeGroup> {
        let _ = options;
        NodeGroup::all_electing(nodes)
    }

    /// Returns the peers that this node sends messages to. Links, and therefore link faults, exist only for
    /// these peers.
    fn neighbours(config: &NodeConfig) -> Vec<NodeId> {
        config.peers().collect()
    }

    /// Returns the algorithm's assumptions and fault triggers for these options. The default is the
    /// asynchronous crash-recovery model.
    fn fault_model(options: &BTreeMap<String, String>) -> FaultModel {
        let _ = options;
        FaultModel::default()
    }

    /// Creates the external service that the nodes call, if any.
    ///
    /// Nodes read its address from the [`NodeConfig::API_URL`] option. Use `seed` for any random values that
    /// the service needs before its first call.
    fn external_service(
        options: &BTreeMap<String, String>,
        bugs: &BTreeSet<String>,
        seed: u64,
    ) -> Option<Box<dyn ExternalService>> {
        let _ = (options, bugs, seed);
        None
    }

    /// Checks that this cluster size is valid with these options.
    ///
    /// # Errors
    /// Fails if the size is invalid. The message is shown to the user, and should describe what is expected.
    fn check_size(nodes: u16, options: &BTreeMap<String, String>) -> Result<(), ClusterSizeError> {
        let _ = (nodes, options);
        Ok(())
    }

    /// Returns invariants over the state of all nodes, which the simulator checks after every step. A
    /// violation ends the run and is reported under the invariant's name.
    fn invariants() -> Vec<Invariant<Self>> {
        Vec::new()
    }

    /// Classifies a message, so that the simulator can count messages by their purpose.
    fn purpose(message: &Self::Message) -> MessagePurpose {
        let _ = message;
        MessagePurpose::Operation
    }

    /// Returns the theoretically predicted metrics for a cluster of `n` nodes with these options.
    fn theory(n: f64, options: &BTreeMap<String, String>) -> Vec<TheoreticalCost> {
        let _ = (n, options);
        Vec::new()
    }

    /// Returns the cluster sizes that simulator sweeps sample from. The list must not be empty; include a
    /// size several times to increase its weight. Large clusters are slow, so they are rare by default.
    fn sizes() -> &'static [u16] {
        &[1, 2, 3, 3, 3, 3, 4, 4, 5, 5, 5, 5, 6, 7, 8, 9]
    }
}

/// For [`Node::check_size`]: checks that a cluster has at least `min_nodes` nodes.
///
/// # Errors
/// Fails if `nodes` is less than `min_nodes`. The message ends with the reason `why`.
pub fn at_least(min_nodes: u16, nodes: u16, why: &str) -> Result<(), ClusterSizeError> {
    if nodes < min_nodes {
        Err(ClusterSizeError::TooFew { min_nodes, nodes, why: why.to_owned() })
    } else {
        Ok(())
    }
}

/// An input to a node.
#[derive(Clone, Debug)]
pub enum Input<N: Node> {
    /// A peer's message arrived.
    Message {
        /// The peer that sent the message.
        from: NodeId,
        /// The message, which may be late or a duplicate.
        message: N::Message,
    },
    /// A client's request arrived.
    Request {
        /// Identifies the request. Pass it to [`Effects::reply`].
        handle: RequestHandle,
        /// The parsed request, of a type that the node supports.
        request: N::Request,
    },
    /// A timer fired.
    Timer(N::Timer),
    /// The outcome of an [`Effect::HttpCall`](crate::Effect::HttpCall).
    HttpReply {
        /// The id that the node assigned to the call.
        call: u64,
        /// The reply's HTTP status, or the error if no reply arrived.
        outcome: Result<u16, HttpCallError>,
    },
}

/// Identifies a client's request until the node replies. Unique within one incarnation of the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestHandle(pub u64);

/// The configuration of a node.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct NodeConfig {
    /// This node's id.
    pub id: NodeId,
    /// All nodes in the cluster, including this one, in order.
    pub nodes: Vec<NodeId>,
    /// The target options, keyed by name. Unset options use their defaults.
    pub options: BTreeMap<String, String>,
    /// The names of the planted bugs.
    pub bugs: BTreeSet<String>,
}

impl NodeConfig {
    /// The option that holds the external service's address (`http://api.sim` in the simulator). The driver
    /// sets it if [`Node::external_service`] returns a service. The node chooses the URL path.
    pub const API_URL: &'static str = "api-url";

    /// Iterates over all other nodes in order.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.nodes.iter().copied().filter(|node| *node != self.id)
    }

    /// Returns true if the named bug is planted.
    pub fn has_bug(&self, name: &str) -> bool {
        self.bugs.contains(name)
    }
}

/// The durable state that a node starts from: the last snapshot, and the records after it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveredState<R> {
    /// The state saved by the last [`Effect::Snapshot`](crate::Effect::Snapshot).
    pub snapshot: Option<Vec<u8>>,
    /// The records after the snapshot, or all records if there is none, in the order in which they were written.
    pub records: Vec<R>,
}

impl<R> Default for RecoveredState<R> {
    fn default() -> Self {
        Self { snapshot: None, records: Vec::new() }
    }
}

/// Why a node could not start.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum StartError {
    /// The durable state is corrupt.
    #[error("the stored state is corrupt: {0}")]
    Corrupt(String),
    /// The configuration is invalid.
    #[error("{0}")]
    Config(String),
}

/// Why a cluster cannot have the requested number of nodes.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum ClusterSizeError {
    /// The cluster is below the minimum size. See [`at_least`].
    #[error("expected at least {min_nodes} nodes, found {nodes}: {why}")]
    TooFew {
        /// The minimum number of nodes.
        min_nodes: u16,
        /// The requested number of nodes.
        nodes: u16,
        /// The reason for the minimum.
        why: String,
    },
    /// The size violates another constraint, which the message states.
    #[error("{0}")]
    Unsupported(String),
    /// An option that determines the valid sizes is invalid.
    #[error("{0}")]
    Options(#[from] StartError),
}

impl From<ClusterSizeError> for StartError {
    fn from(error: ClusterSizeError) -> Self {
        match error {
            ClusterSizeError::Options(error) => error,
            error => Self::Config(error.to_string()),
        }
    }
}
