//! The settings of a host.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;

use ordalia_node::{NodeConfig, NodeId};

/// How to run one real node.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
pub struct HostSettings {
    /// The configuration of the node.
    pub config: NodeConfig,
    /// The address to listen on, for peers and clients. With port 0 the system chooses the port.
    pub listen: SocketAddr,
    /// The address of each peer, usually of a proxy. Messages to peers that are not listed are dropped.
    pub peers: BTreeMap<NodeId, SocketAddr>,
    /// The directory of the durable state; created if needed.
    pub data: PathBuf,
    /// The file for events that the node adds to the history, created on the first event. If unset, events
    /// are only logged.
    pub events: Option<PathBuf>,
    /// The run's token, which nodes include in every message. Peer messages with a different token are
    /// rejected. Empty if the nodes are started without a controller.
    pub token: String,
    /// The seed for the node's random number generator.
    pub seed: u64,
    /// Bind with `SO_REUSEPORT`, because the controller keeps the port reserved with a bound socket.
    pub reuse_port: bool,
    /// Whether to exit when standard input is closed, which happens if the controller dies.
    pub exit_on_stdin_eof: bool,
}

impl HostSettings {
    /// The environment variable that passes these settings as JSON to a node started by a test function.
    pub const VARIABLE: &str = "ORDALIA_NODE";

    /// The environment variable for the [token](HostSettings::token). Unlike arguments, other users cannot read it.
    pub const TOKEN: &str = "ORDALIA_TOKEN";
}
