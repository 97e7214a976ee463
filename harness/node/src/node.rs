//! The trait of nodes, and their inputs.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use serde::Serialize;
use serde::de::DeserializeOwned;
use thiserror::Error;

use crate::byzantine::Behaviour;
use crate::{
    Body, BodyError, Claim, Effects, Env, ExternalService, FaultModel, Group, HttpCallError, Inspection,
    Invariant, NodeId, NodeInfo, Purpose, Status, Theory,
};

/// A program under test, as a state machine.
///
/// The behaviour of a node depends on its arguments only, so collections that it iterates over must be ordered.
/// Invalid input is rejected; it never causes a panic.
///
/// A node needs its five types, [`start`](Self::start) and [`step`](Self::step). Everything else has a default. Use `()`
/// for messages, records or timers that it does not have.
pub trait Node: Sized + Debug + 'static {
    /// A message between nodes. Serialized as a JSON object with a `type`.
    type Message: Clone + Debug + Send + Serialize + DeserializeOwned + 'static;
    /// A record in durable storage.
    type Record: Clone + Debug + Send + Serialize + DeserializeOwned + 'static;
    /// The name of a timer, usually an enum. At most one timer of each name is set at a time.
    type Timer: Copy + Ord + Debug + Send + 'static;
    /// A request of a client. Read from a [`Body`](crate::Body), so tagged by `type`. Drivers refuse requests that are
    /// malformed or not supported according to [`INFO`](Self::INFO).
    type Request: Clone + Debug + Send + DeserializeOwned + 'static;
    /// A reply to a request. Converted into a [`Body`](crate::Body), so tagged by `type` as well.
    type Reply: Clone + Debug + Send + Serialize + 'static;

    /// The name, requests, options and bugs of the target. A target on the command line needs a name of its own.
    const INFO: NodeInfo = NodeInfo::UNDECLARED;

    /// The names of the workloads that test the node. The first is the default; the seeds of a sweep take turns with all.
    const WORKLOADS: &'static [&'static str] = &[];

    /// The names of bugs that only certain workloads can find, each with the names of these workloads.
    const SHOWN_BY: &'static [(&'static str, &'static [&'static str])] = &[];

    /// The workloads in [`SHOWN_BY`](Self::SHOWN_BY) that get no seeds of a sweep, unless one of their bugs is planted. Any other
    /// new workload there takes its turn, and so changes the tests of existing seeds.
    const ON_REQUEST: &'static [&'static str] = &[];

    /// The names of bugs that the faults of a plain sweep cannot find, each with the faults that do, as for `--faults`. A
    /// simulated test with such a bug has these faults, unless others are given.
    const SHOWN_UNDER: &'static [(&'static str, &'static str)] = &[];

    /// The coverage points, which some run must reach: the messages of [`Env::reachable`], [`Env::sometimes`] and
    /// [`Env::always`].
    const POINTS: &'static [&'static str] = &[];

    /// The guarantees of the target, which `ordalia list claims` lists and tests.
    const CLAIMS: &'static [Claim] = &[];

    /// The default number of nodes of a real test.
    const NODES: u16 = 5;

    /// Starts the node, or restarts it from its durable state.
    ///
    /// # Errors
    /// Fails if the configuration is invalid, or if the durable state is damaged. Never treat damaged storage as empty.
    fn start(
        config: &NodeConfig,
        disk: Recovered<Self::Record>,
        env: &mut Env,
        out: &mut Effects<Self>,
    ) -> Result<Self, StartError>;

    /// Handles one input, and writes the resulting effects to `out`. It must not block or do any I/O.
    fn step(&mut self, input: Input<Self>, env: &mut Env, out: &mut Effects<Self>);

    /// Parses a client's request. If the type of requests has `#[serde(try_from = "Body")]`, override this method to save
    /// a copy of each body.
    ///
    /// # Errors
    /// Fails if the body does not have the form of a request.
    fn parse_request(body: &Body) -> Result<Self::Request, BodyError> {
        body.read()
    }

    /// The role, term and leader that the node reports. Faults that aim at the leader need them. It is read several times
    /// per second, so it should be small. By default the role is `node`, and there is no leader.
    fn status(&self) -> Status {
        Status::new("node")
    }

    /// The role, term and leader of [`status`](Self::status). The simulator reads them hundreds of times per second, so
    /// override this method if the other fields of the status are expensive.
    fn brief_status(&self) -> Status {
        self.status()
    }

    /// Returns the state machine and the length of the log, for `GET /status` of `ordalia cluster up --http`. Tests never ask for
    /// it. `None` if the node does not show them.
    fn inspect(&self) -> Option<Inspection> {
        None
    }

    /// Returns the messages to send instead of `message` while the node is [Byzantine](crate::byzantine). With `None` the
    /// harness falsifies the message, without knowing the node's keys or which change does the most harm.
    fn falsify(&self, behaviour: Behaviour, message: &Self::Message) -> Option<Vec<Self::Message>> {
        let _ = (behaviour, message);
        None
    }

    /// The groups of a cluster of this size. Each node is in exactly one group, and at least one group takes
    /// clients.
    fn groups(nodes: u16, options: &BTreeMap<String, String>) -> Vec<Group> {
        let _ = options;
        Group::all_electing(nodes)
    }

    /// The peers that this node sends messages to. There are no links to others, and no link faults.
    fn neighbours(config: &NodeConfig) -> Vec<NodeId> {
        config.peers().collect()
    }

    /// What the algorithm assumes with these options, and its trigger points for faults. By default it is an asynchronous
    /// algorithm whose nodes recover from their disks.
    fn fault_model(options: &BTreeMap<String, String>) -> FaultModel {
        let _ = options;
        FaultModel::default()
    }

    /// The external service that the nodes call; `None` for targets that call none.
    ///
    /// Nodes find its address in the option [`NodeConfig::API_URL`]. `seed` is for random values that the service
    /// needs before its first call.
    fn external_service(
        options: &BTreeMap<String, String>,
        bugs: &BTreeSet<String>,
        seed: u64,
    ) -> Option<Box<dyn ExternalService>> {
        let _ = (options, bugs, seed);
        None
    }

    /// Checks that a cluster of this size is possible with these options.
    ///
    /// # Errors
    /// Fails if it is not possible. The message is shown to the user, and should say what is expected.
    fn check_size(nodes: u16, options: &BTreeMap<String, String>) -> Result<(), SizeError> {
        let _ = (nodes, options);
        Ok(())
    }

    /// Invariants over the states of all nodes. The simulator checks them after every step. A violation ends the run
    /// and is reported under the name of the invariant.
    fn invariants() -> Vec<Invariant<Self>> {
        Vec::new()
    }

    /// Classifies a message, so that the simulator can count messages by their purpose.
    fn purpose(message: &Self::Message) -> Purpose {
        let _ = message;
        Purpose::Operation
    }

    /// The metrics that theory predicts for a cluster of `n` nodes with these options.
    fn theory(n: f64, options: &BTreeMap<String, String>) -> Vec<Theory> {
        let _ = (n, options);
        Vec::new()
    }

    /// The cluster sizes that a sweep of the simulator draws from; repeat a size to draw it more often. Never
    /// empty. Large clusters are rare by default, because they are slow.
    fn sizes() -> &'static [u16] {
        &[1, 2, 3, 3, 3, 3, 4, 4, 5, 5, 5, 5, 6, 7, 8, 9]
    }
}

/// For [`Node::check_size`]: checks that a cluster has at least `min_nodes` nodes.
///
/// # Errors
/// Fails if `nodes` is less than `min_nodes`. The message ends with the reason `why`.
pub fn at_least(min_nodes: u16, nodes: u16, why: &str) -> Result<(), SizeError> {
    if nodes < min_nodes { Err(SizeError::TooFew { min_nodes, nodes, why: why.to_owned() }) } else { Ok(()) }
}

/// An input of a node.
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
        ticket: Ticket,
        /// The parsed request, of a type that the node supports.
        request: N::Request,
    },
    /// A timer fired.
    Timer(N::Timer),
    /// The outcome of an [`Effect::HttpCall`](crate::Effect::HttpCall).
    HttpReply {
        /// The number that the node gave to the call.
        call: u64,
        /// The HTTP status of the reply, or why there is none.
        outcome: Result<u16, HttpCallError>,
    },
}

/// Identifies a client's request until it is answered. Unique within one incarnation of the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ticket(pub u64);

/// The configuration of a node.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct NodeConfig {
    /// The id of the node that is configured.
    pub id: NodeId,
    /// All nodes of the cluster, including this one, in order.
    pub nodes: Vec<NodeId>,
    /// The options of the target by name; absent ones have their default.
    pub options: BTreeMap<String, String>,
    /// The names of the planted bugs.
    pub bugs: BTreeSet<String>,
}

impl NodeConfig {
    /// The option with the address of the external service. The driver sets it if [`Node::external_service`] returns
    /// one: `http://api.sim` in the simulator. The node chooses the path of its calls.
    pub const API_URL: &'static str = "api-url";

    /// The nodes other than this one, in order.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.nodes.iter().copied().filter(|node| *node != self.id)
    }

    /// Whether the bug with this name is planted.
    pub fn has_bug(&self, name: &str) -> bool {
        self.bugs.contains(name)
    }
}

/// The durable state that a node starts from: the last snapshot, and the records after it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recovered<R> {
    /// The state of the last [`Effect::Snapshot`](crate::Effect::Snapshot).
    pub snapshot: Option<Vec<u8>>,
    /// The records after the snapshot, or all records if there is none, in the order in which they were written.
    pub records: Vec<R>,
}

impl<R> Default for Recovered<R> {
    fn default() -> Self {
        Self { snapshot: None, records: Vec::new() }
    }
}

/// Why a node could not start.
#[derive(Debug, Error)]
pub enum StartError {
    /// The durable state is damaged.
    #[error("the stored state is damaged: {0}")]
    Corrupt(String),
    /// The configuration is invalid.
    #[error("{0}")]
    Config(String),
}

/// Why a cluster cannot have the requested number of nodes.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum SizeError {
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

impl From<SizeError> for StartError {
    fn from(error: SizeError) -> Self {
        match error {
            SizeError::Options(error) => error,
            error => Self::Config(error.to_string()),
        }
    }
}
