//! A cluster without a workload or a schedule: the caller sends the requests and injects the faults.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use ordalia_generator::Reply;
use ordalia_node::{Body, NodeId};
use ordalia_store::record::{RunDirectory, StateHash};

use crate::blame::stopped::GRACE;
use crate::target::{Client, Target};
use crate::world::World;
use crate::{RunError, TestSettings};

/// A running cluster. Dropping it kills the nodes. Every error identifies the process that could not be
/// controlled, and why.
pub struct LiveCluster<'t>(World<'t>);

impl<'t> LiveCluster<'t> {
    /// Starts the nodes with their files in this directory, and waits until they are ready.
    pub async fn start(
        target: &'t dyn Target,
        settings: &TestSettings,
        directory: &RunDirectory,
    ) -> Result<Self, RunError> {
        let world = World::new(target, settings, directory, None).await?;
        world.reset().await?;
        world.start().await?;
        Ok(Self(world))
    }

    /// Stops the nodes and removes any external resources created for them.
    pub async fn end(&self) -> Result<(), RunError> {
        Ok(self.0.placement.release().await?)
    }

    /// Returns each node and its client address.
    pub fn nodes(&self) -> impl Iterator<Item = (NodeId, SocketAddr)> {
        self.0.addresses.iter().map(|(node, address)| (*node, *address))
    }

    /// Returns the current leader.
    pub async fn leader(&self) -> Option<NodeId> {
        self.0.cluster_view().await.leader().map(|(node, _)| node)
    }

    /// Collects the replicas' state hashes as at the end of a test, along with an error if a node did not
    /// provide one.
    pub async fn states(&self) -> (Vec<StateHash>, Option<String>) {
        self.0.states().await
    }

    /// Creates a client for each node that serves clients.
    pub fn clients(&self) -> Vec<(NodeId, Box<dyn Client>)> {
        let serving = self.nodes().filter(|(node, _)| self.0.for_clients.contains(node));
        serving.map(|(node, address)| (node, self.0.target.client(node, address, "c0"))).collect()
    }

    /// Returns the number of bytes that the proxies have forwarded, or `None` if there are no proxies.
    pub fn proxied_bytes(&self) -> Option<u64> {
        self.0.network.totals().iter().map(|link| link.bytes).reduce(u64::saturating_add)
    }

    /// Pauses a node.
    pub async fn pause(&self, node: NodeId) -> Result<(), RunError> {
        Ok(self.0.placement.pause(node).await.map(drop)?)
    }

    /// Sends a request to a paused or killed node. Returns the reply and whether the node itself still
    /// responds, which would mean that the fault had no effect.
    pub async fn call_stopped(
        &self,
        node: NodeId,
        client: &mut dyn Client,
        request: &Body,
        timeout: Duration,
    ) -> (Reply, bool) {
        self.0.stopped.begin(node);
        tokio::time::sleep(GRACE).await;
        let sent = Instant::now();
        let (reply, is_probed) = tokio::join!(client.call(request, timeout), self.0.responds_to_probes(node));
        if reply.is_handled() {
            self.0.stopped.note_response(node, request, sent);
        }
        (reply, self.0.end_stop(node).await > 0 || is_probed)
    }

    /// Resumes a paused node.
    pub async fn resume(&self, node: NodeId) -> Result<(), RunError> {
        Ok(self.0.placement.resume(node).await.map(drop)?)
    }

    /// Kills a node.
    pub async fn kill(&self, node: NodeId) -> Result<(), RunError> {
        Ok(self.0.placement.kill(node).await.map(drop)?)
    }

    /// Restarts a killed node and waits until it is ready.
    pub async fn restart(&self, node: NodeId) -> Result<(), RunError> {
        self.0.start_node(node).await?;
        self.0.wait_ready(node).await
    }
}
