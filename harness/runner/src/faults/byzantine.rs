//! Byzantine faults. If two overlap on the same node, the later fault replaces the earlier one.

use std::path::PathBuf;

use ordalia_node::NodeId;
use ordalia_node::byzantine::{ByzantineDirective, ORDER_FILE, ORDER_VARIABLE};
use serde_json::json;

use super::supervised::{confirmed, send_to_all};
use crate::placement::{self, LaunchHook};
use crate::world::World;
use ordalia_nemesis::{AffectedNodes, Outcome};

/// Returns a launch hook that tells each node where to find its directive file.
pub(super) fn launch_hook(world: &World<'_>) -> LaunchHook {
    let directories = world.directories.clone();
    Box::new(move |node, launch| {
        launch
            .env
            .insert(ORDER_VARIABLE.to_owned(), directories[&node].join(ORDER_FILE).display().to_string());
    })
}

fn file(world: &World<'_>, node: NodeId) -> PathBuf {
    world.directories[&node].join(ORDER_FILE)
}

pub(super) async fn begin(world: &World<'_>, nodes: &[NodeId], directive: ByzantineDirective) -> Outcome {
    let write = |node| placement::MachineRequest::Write(file(world, node), json!(directive).to_string());
    send_to_all(world, nodes, write).await.err().unwrap_or_default()
}

pub(super) async fn end(world: &World<'_>, nodes: &[NodeId], directive: ByzantineDirective) -> Outcome {
    let withdraw =
        |node| placement::MachineRequest::Withdraw(file(world, node), json!(directive).to_string());
    if let Err(failure) = send_to_all(world, nodes, withdraw).await {
        return failure;
    }
    let confirmed =
        confirmed(world, nodes, |node| file(world, node).with_extension(directive.fault.to_string())).await;
    Outcome::on(&confirmed, AffectedNodes::Byzantine)
}
