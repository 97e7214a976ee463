//! Node state, as shown to the user.

use ordalia_nemesis::Injection;
use ordalia_node::{NodeId, Status};
use serde::{Deserialize, Serialize};

/// A node's health. If several faults affect a node, the variant that is declared first is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Health {
    /// The node is responding.
    Up,
    /// A fault is keeping the node down.
    Killed,
    /// A fault has stopped the node's process.
    Paused,
    /// A fault makes the node Byzantine.
    Byzantine,
    /// The node is not responding, and no active fault explains why.
    Silent,
}

/// The state of a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NodeState {
    /// The node's ID.
    pub node: NodeId,
    /// Whether the node is up and, if not, which fault is responsible.
    pub health: Health,
    /// The node's self-reported status, or `None` if it is not responding.
    pub status: Option<Status>,
}

impl NodeState {
    /// The column headings for [`cells`](Self::cells).
    pub const HEADS: [&str; 5] = ["node", "health", "role", "term", "state"];

    /// Derives each node's state from its latest status and the active faults.
    pub(crate) fn all(
        statuses: impl IntoIterator<Item = (NodeId, Option<Status>)>,
        injections: &[Injection],
    ) -> Vec<Self> {
        let mut states = Vec::new();
        for (node, status) in statuses {
            let injections_on_node = injections
                .iter()
                .filter(|injection| injection.nodes().is_some_and(|nodes| nodes.contains(&node)));
            let by_fault = injections_on_node.filter_map(|injection| match injection {
                Injection::Kill(_) | Injection::PowerLoss { .. } => Some(Health::Killed),
                Injection::Pause(_) => Some(Health::Paused),
                Injection::Byzantine { .. } => Some(Health::Byzantine),
                _ => None,
            });
            let without_fault = if status.is_some() { Health::Up } else { Health::Silent };
            let health = by_fault.min().unwrap_or(without_fault);
            states.push(Self { node, health, status });
        }
        states
    }

    /// Returns the node's table row, with one cell for each of the [`HEADS`](Self::HEADS).
    pub fn cells(&self) -> [String; 5] {
        let node = self.node.to_string();
        let health = format!("{:?}", self.health).to_lowercase();
        let Some(Status { role, term, fields, .. }) = &self.status else {
            return [node, health, String::new(), String::new(), String::new()];
        };
        let fields: Vec<String> =
            fields.iter().map(|(name, value)| format!("{name} {value}").replace('"', "")).collect();
        [node, health, role.clone(), term.map(|term| term.to_string()).unwrap_or_default(), fields.join(", ")]
    }
}
