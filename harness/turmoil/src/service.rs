//! The interface between a service and the simulator.

use std::time::Duration;

use ordalia::node::{FaultModel, NodeConfig, NodeGroup, NodeId, NodeInfo, Status};
use serde::Serialize;
use serde::de::DeserializeOwned;
use turmoil::Result;

/// The data directory of each node, in the [simulated file system](crate::turmoil::fs). It exists when the
/// node starts.
pub const DATA: &str = "/data";

/// An async service and its client.
///
/// Each node is a turmoil host named after its id: `n1`, `n2` and so on. The clients run on a separate host,
/// which faults never affect.
#[expect(async_fn_in_trait, reason = "the simulation has one thread, so the futures need not be `Send`")]
pub trait Service: 'static {
    /// The target's name, request types, options and planted bugs.
    const INFO: NodeInfo = NodeInfo { name: "service", about: "an async service", ..NodeInfo::UNDECLARED };

    /// The names of the workloads that test the service. A sweep cycles through them.
    const WORKLOADS: &'static [&'static str] = &["register"];

    /// The cluster sizes that each seed samples from. The service must support every size from the smallest
    /// one upwards.
    const SIZES: &'static [u16] = &[3, 3, 4, 5, 5];

    /// The minimum election timeout, if the nodes elect a leader. If set, [`status`](Self::status) must
    /// report the `leader` role for that node. Faults target the leader, and a cluster is not considered
    /// recovered until it has one.
    const ELECTION_TIMEOUT: Option<Duration> = None;

    /// Whether a node may reject requests that another node serves. If false, every node must serve every
    /// operation at the end of the run.
    const FOLLOWERS_REFUSE: bool = false;

    /// The maximum wall-clock time for one 2 ms simulation step. If it is exceeded, the run aborts and
    /// reports where the nodes are blocked.
    const STEP_LIMIT: Duration = Duration::from_secs(10);

    /// A connection from one client to one node.
    type Client: 'static;

    /// A request, deserialized from a JSON object such as `{"type": "read", "key": "k1"}`. See
    /// `harness/docs/reference/wire.md` for all request types.
    type Request: DeserializeOwned + 'static;

    /// A response, serialized as a JSON object such as `{"type": "read_ok", "value": 3}`.
    type Reply: Serialize;

    /// Runs one node. This is called again after each kill, and must recover from the node's files under
    /// [`DATA`].
    ///
    /// # Errors
    /// If this function ever returns, or one of its tasks panics, the unexpected exit is reported as a
    /// finding.
    async fn node(config: NodeConfig) -> Result;

    /// Connects a client to a node, without performing any operation.
    ///
    /// # Errors
    /// Any error is definite: the operation is recorded as having had no effect.
    async fn connect(node: NodeId) -> Result<Self::Client>;

    /// Performs one operation. Ordalia drops the future and the client when the client timeout expires.
    ///
    /// # Errors
    /// [`Refusal`](ordalia::node::Refusal) represents an error response from the node, and its code
    /// determines whether the error is definite. Any other error makes the outcome indeterminate and drops
    /// the client.
    async fn invoke(client: &mut Self::Client, request: Self::Request) -> Result<Self::Reply>;

    /// Queries a node for its role and, if applicable, its term and leader. This is called 20 times per
    /// second.
    ///
    /// # Errors
    /// An error marks the node as unresponsive and drops the client.
    async fn status(client: &mut Self::Client) -> Result<Status> {
        let _ = client;
        Ok(Status::new("node"))
    }
}

pub(crate) fn groups<S: Service>(nodes: u16) -> Vec<NodeGroup> {
    let elects = S::ELECTION_TIMEOUT.is_some();
    let followers_refuse = S::FOLLOWERS_REFUSE;
    NodeGroup::all_electing(nodes)
        .into_iter()
        .map(|group| NodeGroup { elects, followers_refuse, ..group })
        .collect()
}

pub(crate) fn fault_model<S: Service>() -> FaultModel {
    FaultModel { election_timeout: S::ELECTION_TIMEOUT, ..FaultModel::default() }
}
