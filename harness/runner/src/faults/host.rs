//! Faults that a built-in node injects into itself: clock skew, and a crash between two side effects, such as a disk
//! write and a send.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Mutex;

use ordalia_host::HostFault;
use ordalia_nemesis::Outcome;
use ordalia_node::NodeId;
use serde_json::json;

use super::supervised::{confirmed, send_to_all};
use crate::lock;
use crate::placement::{LaunchHook, MachineRequest};
use crate::world::World;

const FILE: &str = "faults.json";

/// Returns a launch hook that tells each node where to find its fault file.
pub(super) fn launch_hook(world: &World<'_>) -> LaunchHook {
    let files = BTreeMap::from_iter(world.nodes.iter().map(|node| (*node, file(world, *node))));
    Box::new(move |node, launch| {
        launch.env.insert(HostFault::VARIABLE.to_owned(), files[&node].display().to_string());
    })
}

fn file(world: &World<'_>, node: NodeId) -> PathBuf {
    world.directories[&node].join(FILE)
}

/// Each node's active faults, keyed by fault number.
#[derive(Debug, Default)]
pub(super) struct HostFaults(Mutex<BTreeMap<NodeId, BTreeMap<u64, HostFault>>>);

impl HostFaults {
    pub(super) async fn begin(
        &self,
        world: &World<'_>,
        fault: u64,
        nodes: &[NodeId],
        what: HostFault,
    ) -> Outcome {
        self.change(world, nodes, |faults| _ = faults.insert(fault, what)).await.err().unwrap_or_default()
    }

    /// Ends a fault and returns the nodes on which it took effect.
    pub(super) async fn end(
        &self,
        world: &World<'_>,
        fault: u64,
        nodes: &[NodeId],
    ) -> Result<Vec<NodeId>, Outcome> {
        self.change(world, nodes, |faults| _ = faults.remove(&fault)).await?;
        Ok(confirmed(world, nodes, |node| HostFault::confirmation(&file(world, node), fault)).await)
    }

    async fn change(
        &self,
        world: &World<'_>,
        nodes: &[NodeId],
        change: impl Fn(&mut BTreeMap<u64, HostFault>),
    ) -> Result<(), Outcome> {
        let write = |node| {
            let mut faults_by_node = lock(&self.0);
            let faults = faults_by_node.entry(node).or_default();
            change(faults);
            MachineRequest::Write(file(world, node), json!(faults).to_string())
        };
        send_to_all(world, nodes, write).await
    }
}
