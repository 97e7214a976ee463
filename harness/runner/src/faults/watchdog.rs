//! Detects nodes that exit on their own, and restarts them if the target relies on a service manager.

use std::convert::Infallible;
use std::time::Duration;

use futures_util::future::select_all;
use ordalia_node::NodeId;
use tokio::time::sleep;

use super::processes::Processes;
use crate::world::World;
use crate::world::holds::WATCHDOG;

/// How often to check each node. This also throttles restarts of a node that keeps exiting.
const PERIOD: Duration = Duration::from_millis(100);

/// Watches all nodes until the future is dropped.
pub(crate) async fn watchdog(world: &World<'_>) -> Infallible {
    select_all(world.nodes.iter().map(|node| Box::pin(watch(world, *node)))).await.0
}

async fn watch(world: &World<'_>, node: NodeId) -> Infallible {
    loop {
        sleep(PERIOD).await;
        world.note_death(node).await;
        if world.needs_watchdog_restart(node) {
            // If the restart fails, the next check tries again.
            Processes::new(world).restart_now(WATCHDOG, &[node]).await;
        }
    }
}
