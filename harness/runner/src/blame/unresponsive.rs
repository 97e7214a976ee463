//! Finds nodes that accept connections but never respond, for example because of a deadlock.

use std::time::Duration;

use futures_util::future::join_all;
use ordalia_node::NodeId;
use ordalia_store::record::{NodeLog, Retry};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use crate::RunError;
use crate::placement::first_traceback;
use crate::world::{POLL_INTERVAL, World};

const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);

impl World<'_> {
    pub(crate) async fn accepts_connections(&self, node: NodeId) -> bool {
        matches!(timeout(CONNECT_TIMEOUT, TcpStream::connect(self.addresses[&node])).await, Ok(Ok(_)))
    }

    /// Returns whether anything is listening on the node's address. A timeout implies a listener: when a hung node's
    /// accept queue is full, new connections are neither accepted nor refused.
    async fn listens(&self, node: NodeId) -> bool {
        !matches!(timeout(CONNECT_TIMEOUT, TcpStream::connect(self.addresses[&node])).await, Ok(Err(_)))
    }

    /// Fails if clients would connect through TCP proxies, but no node accepts TCP connections. Every request would then be
    /// refused, which would look like an outage.
    pub(crate) async fn check_client_proxies(&self) -> Result<(), RunError> {
        if self.client_proxies().is_none() {
            return Ok(());
        }
        // A readiness probe may succeed before the node listens.
        let wait_for_listener = async {
            while !join_all(self.for_clients.iter().map(|node| self.listens(*node))).await.contains(&true) {
                sleep(POLL_INTERVAL).await;
            }
        };
        let why = "client-cut and --capture proxy the clients' TCP connections, but no node accepts any; if the clients use \
             another transport, list the other faults in the target file's `faults` key";
        timeout(self.info.timing.start, wait_for_listener)
            .await
            .map_err(|_| RunError::Settings(why.to_owned()))
    }

    /// Replaces a startup error with [`RunError::Unresponsive`] if any node is listening but its probes hang.
    pub(crate) async fn explain(&self, error: RunError) -> RunError {
        let Some(probes) = self.target.probes() else { return error };
        let hangs = async |node: &NodeId| {
            (self.placement.pid(*node).is_some() && probes.is_hanging(*node).await).then_some(*node)
        };
        let hanging = join_all(self.nodes.iter().map(&hangs)).await.into_iter().flatten().collect();
        match self.logs_of_listening(hanging).await {
            logs if logs.is_empty() => error,
            logs => RunError::Unresponsive(logs),
        }
    }

    /// Returns the logs of the nodes that are listening but responded to none of their retries.
    pub(crate) async fn unresponsive_to(&self, retries: &[Retry]) -> Vec<NodeLog> {
        let hangs = |node: &NodeId| {
            let mut node_retries = retries.iter().filter(|retry| retry.node == node.to_string()).peekable();
            node_retries.peek().is_some() && node_retries.all(|retry| !retry.answered)
        };
        self.logs_of_listening(self.nodes.iter().copied().filter(hangs).collect()).await
    }

    /// Returns the logs of whichever of these nodes are listening. Logs with a traceback come first.
    async fn logs_of_listening(&self, nodes: Vec<NodeId>) -> Vec<NodeLog> {
        let listening = join_all(nodes.iter().map(|node| self.listens(*node))).await;
        let mut logs = Vec::new();
        for (node, _) in nodes.into_iter().zip(listening).filter(|(_, is_listening)| *is_listening) {
            let log = self.placement.fetch(node, &self.launches[&node].log_file).await;
            let traceback = self.without_secrets(log.map(|log| first_traceback(&log)).unwrap_or_default());
            logs.push(NodeLog { node: node.to_string(), traceback, tail: self.log_tail(node).await });
        }
        logs.sort_by_key(|log| log.traceback.is_empty());
        logs
    }
}
