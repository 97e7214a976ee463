//! Algorithms that disseminate updates to all nodes. Both support Maelstrom's broadcast, set and counter
//! workloads.

pub mod causal;
pub mod gossip;

use std::collections::BTreeMap;

pub use causal::CausalBroadcast;
pub use gossip::Gossip;
use ordalia_node::{CrashModel, Key, NodeEvent, NodeEventKind, NodeId, OptionInfo, Value};
use ordalia_vocabulary::replicated::LEARN;

/// An update's identifier: its originating node and a per-node sequence number that starts at 1.
pub type Dot = (NodeId, u32);

const STORAGE: OptionInfo = OptionInfo::one_of(
    "storage",
    &["disk", "memory"],
    "where updates are stored; memory assumes that no node crashes",
);

fn crashes(options: &BTreeMap<String, String>) -> CrashModel {
    if STORAGE.text(options) == "disk" { CrashModel::Recovery } else { CrashModel::None }
}

/// The event by which a node reports an update. Only a few are reported, because each has an event at every node.
fn learned((origin, number): Dot, round_ms: Value) -> Option<NodeEvent> {
    let is_sampled = origin.number() <= 4 && number.is_power_of_two();
    is_sampled
        .then(|| NodeEvent::new(0, NodeEventKind::Ok, LEARN, round_ms).on(Key(format!("{origin}:{number}"))))
}
