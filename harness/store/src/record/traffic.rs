//! The messages of a run whose network is in the harness, counted as in the `:net` results of Maelstrom.

use ordalia_history::verdict::{Metric, MetricUnit};
use serde::{Deserialize, Serialize};

/// Counts of the messages sent over the nodes' lifetime, including lost messages. A request and its response
/// count as two messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Traffic {
    /// Messages from a node to a node, which may be the sender itself.
    pub between_nodes: u64,
    /// Messages from nodes to services, and back.
    pub with_services: u64,
    /// Messages from clients to nodes, and back.
    pub with_clients: u64,
    /// The operations that clients invoked, whatever their outcome. Requests that only set up a node are not included.
    pub operations: u64,
}

impl Traffic {
    /// Returns the number of node and service messages per operation, or `None` if there were no operations.
    pub fn server_messages_per_op(&self) -> Option<f64> {
        self.per_op(self.between_nodes.saturating_add(self.with_services))
    }

    fn per_op(&self, messages: u64) -> Option<f64> {
        (self.operations > 0).then(|| messages as f64 / self.operations as f64)
    }

    /// Returns messages per operation, both excluding and including client messages. Empty if there were no
    /// operations.
    pub fn metrics(&self) -> Vec<Metric> {
        let Some((servers, clients)) = self.server_messages_per_op().zip(self.per_op(self.with_clients))
        else {
            return Vec::new();
        };
        let metric = |name, title, value| Metric::cost(name, title, MetricUnit::PerOperation, value);
        vec![
            metric("server_messages_per_op", "inter-node messages per operation", servers),
            metric(
                "all_messages_per_op",
                "messages per operation, including client messages",
                servers + clients,
            ),
        ]
    }
}
