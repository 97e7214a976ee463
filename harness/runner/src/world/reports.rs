//! Queries the nodes' statuses.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use ordalia_node::NodeId;

use super::World;
use crate::lock;
use crate::target::NodeReport;

impl World<'_> {
    /// Requests the given nodes' statuses concurrently. A report is `None` if its request failed or timed out.
    pub(crate) async fn reports(
        &self,
        addresses: &BTreeMap<NodeId, SocketAddr>,
        timeout: Duration,
    ) -> Vec<(NodeId, Option<NodeReport>)> {
        let requests = addresses.iter().map(|(&node, &address)| async move {
            let mut cached = lock(&self.status_connections).remove(&node).unwrap_or_default();
            let report = self.target.poll_status(&mut cached, address, timeout).await;
            lock(&self.status_connections).insert(node, cached);
            (node, report.ok())
        });
        join_all(requests).await
    }
}
