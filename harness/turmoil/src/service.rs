//! The interface between a service and the simulator.

use std::time::Duration;

use ordalia::node::{FaultModel, Group, NodeConfig, NodeId, NodeInfo, Status};
use serde::Serialize;
use serde::de::DeserializeOwned;
use turmoil::Result;

/// The data directory of each node, in [turmoil's file system](turmoil::fs). It exists when the node starts.
pub const DATA: &str = "/data";

/// An async service with its client.
///
/// Each node is a host of turmoil whose name is its id: `n1`, `n2` and so on. The clients are on one more host, which no fault hits.
#[expect(async_fn_in_trait, reason = "the simulation has one thread, so the futures need not be `Send`")]
pub trait Service: 'static {
    /// The name of the target, its types of request, its options and its planted bugs.
    const INFO: NodeInfo = NodeInfo { name: "service", about: "an async service", ..NodeInfo::UNDECLARED };

    /// The names of the workloads that test the service. The seeds of a sweep take turns with them.
    const WORKLOADS: &'static [&'static str] = &["register"];

    /// The numbers of nodes from which each seed draws. The service must also run with the smallest of them and all sizes above it.
    const SIZES: &'static [u16] = &[3, 3, 4, 5, 5];

    /// The shortest election timeout, if the nodes elect a leader. Then [`status`](Self::status) must name the role `leader`.
    /// Faults aim at that node, and a cluster without one has not recovered.
    const ELECTION_TIMEOUT: Option<Duration> = None;

    /// Whether a node may refuse requests that another one serves. Otherwise each node must serve each operation at the end.
    const FOLLOWERS_REFUSE: bool = false;

    /// How much real time the nodes may take for one step of 2 ms, before the run ends with the place at which they block.
    const STEP_LIMIT: Duration = Duration::from_secs(10);

    /// The connection of one client to one node.
    type Client: 'static;

    /// A request, read from a JSON object such as `{"type": "read", "key": "k1"}`. `harness/docs/reference/wire.md` lists them.
    type Request: DeserializeOwned + 'static;

    /// An answer, written as a JSON object such as `{"type": "read_ok", "value": 3}`.
    type Reply: Serialize;

    /// Runs one node. It is called again after each kill, and must then recover from its files below [`DATA`].
    ///
    /// # Errors
    /// If it returns at all, or if one of its tasks panics, the node has ended by itself. That is a finding.
    async fn node(config: NodeConfig) -> Result;

    /// Connects a client to a node. It must not perform an operation.
    ///
    /// # Errors
    /// After an error the operation has certainly had no effect.
    async fn connect(node: NodeId) -> Result<Self::Client>;

    /// Performs one operation. Ordalia drops the future and the client when the timeout of the test is over.
    ///
    /// # Errors
    /// A [`Refusal`](ordalia::node::Refusal) is an answer of the node, and its code says whether it is definite. After any other
    /// error the outcome is unknown, and the client is dropped.
    async fn invoke(client: &mut Self::Client, request: Self::Request) -> Result<Self::Reply>;

    /// Asks a node for its role, and for its term and its leader if it has them. It is called 20 times a second.
    ///
    /// # Errors
    /// After an error the node counts as not responding, and the client is dropped.
    async fn status(client: &mut Self::Client) -> Result<Status> {
        let _ = client;
        Ok(Status::new("node"))
    }
}

pub(crate) fn groups<S: Service>(nodes: u16) -> Vec<Group> {
    let elects = S::ELECTION_TIMEOUT.is_some();
    let followers_refuse = S::FOLLOWERS_REFUSE;
    Group::all_electing(nodes).into_iter().map(|group| Group { elects, followers_refuse, ..group }).collect()
}

pub(crate) fn fault_model<S: Service>() -> FaultModel {
    FaultModel { election_timeout: S::ELECTION_TIMEOUT, ..FaultModel::default() }
}
