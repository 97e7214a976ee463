//! What the nodes answer to a request for their status.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use ordalia_node::NodeId;

use crate::target::{NodeReport, Target};

/// Requests the status of all nodes at once, with this timeout for each.
pub(crate) async fn ask_all(
    target: &dyn Target,
    addresses: &BTreeMap<NodeId, SocketAddr>,
    timeout: Duration,
) -> Vec<(NodeId, Option<NodeReport>)> {
    let requests = addresses.iter().map(|(node, address)| {
        let request = target.status(*address, timeout);
        async move { (*node, request.await.ok()) }
    });
    join_all(requests).await
}
