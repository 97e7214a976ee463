//! A cluster without a workload or a schedule: the caller sends the requests and injects the faults.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use ordalia_generator::Reply;
use ordalia_nemesis::ConnectionResets;
use ordalia_node::{Body, NodeId};
use ordalia_store::record::{RunDirectory, StateHash};

use crate::blame::stopped::GRACE;
use crate::load::clients::helper_name;
use crate::network::ClientFault;
use crate::placement::Site;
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
        // A capture opens the client proxies, which `call_interrupted` needs. It is never stored.
        let mut settings = settings.clone();
        settings.plan.capture = !matches!(target.info().site, Site::Running(_));
        let world = World::new(target, &settings, directory, None).await?;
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
        serving.map(|(node, address)| (node, self.0.target.client(node, address, &helper_name()))).collect()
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

    /// Creates a client whose connections [`Self::call_interrupted`] can reset.
    pub fn proxied_client(&self, node: NodeId) -> Box<dyn Client> {
        self.0.target.client(node, self.0.client_address(node), &helper_name())
    }

    /// Sends a request to a paused node, and resets the client's connections after the time `wait`. The node then
    /// resumes, and finds whatever the client has sent.
    pub async fn call_interrupted(
        &self,
        node: NodeId,
        client: &mut dyn Client,
        request: &Body,
        wait: Duration,
        timeout: Duration,
    ) -> Result<Reply, RunError> {
        const FAULT: u64 = 0;
        let proxies = self.0.client_proxies();
        self.pause(node).await?;
        let reset = async {
            tokio::time::sleep(wait).await;
            proxies
                .map(|proxies| proxies.begin(FAULT, &[node], ClientFault::Reset(ConnectionResets::Anytime)))
        };
        let (reply, _) = tokio::join!(client.call(request, timeout), reset);
        if let Some(proxies) = proxies {
            proxies.end(FAULT);
        }
        self.resume(node).await.map(|()| reply)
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
