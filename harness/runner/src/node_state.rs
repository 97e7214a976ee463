//! A node as a person wants to see it.

use ordalia_nemesis::Injection;
use ordalia_node::{NodeId, Status};

/// Whether a node works. Of several faults, the first in this order is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Health {
    /// It answers.
    Up,
    /// A fault keeps it down.
    Killed,
    /// A fault has stopped its process.
    Paused,
    /// A fault makes it Byzantine.
    Byzantine,
    /// It does not answer, and no fault explains that.
    Silent,
}

/// The state of a node.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeState {
    /// The node.
    pub node: NodeId,
    /// Whether it works.
    pub health: Health,
    /// What it says of itself, if it answers.
    pub status: Option<Status>,
}

impl NodeState {
    /// The heads of [`cells`](Self::cells).
    pub const HEADS: [&str; 5] = ["node", "health", "role", "term", "state"];

    pub(crate) fn all(
        statuses: impl IntoIterator<Item = (NodeId, Option<Status>)>,
        injections: &[Injection],
    ) -> Vec<Self> {
        let state = |(node, status): (NodeId, Option<Status>)| {
            let hit = injections.iter().filter(|one| one.nodes().is_some_and(|nodes| nodes.contains(&node)));
            let by_fault = hit.filter_map(|injection| match injection {
                Injection::Kill(_) => Some(Health::Killed),
                Injection::Pause(_) => Some(Health::Paused),
                Injection::Byzantine { .. } => Some(Health::Byzantine),
                _ => None,
            });
            Self {
                node,
                health: by_fault.min().unwrap_or(if status.is_some() { Health::Up } else { Health::Silent }),
                status,
            }
        };
        statuses.into_iter().map(state).collect()
    }

    /// Its row in a table.
    pub fn cells(&self) -> [String; 5] {
        let (node, health) = (self.node.to_string(), format!("{:?}", self.health).to_lowercase());
        let Some(Status { role, term, fields, .. }) = &self.status else {
            return [node, health, String::new(), String::new(), String::new()];
        };
        let fields: Vec<String> =
            fields.iter().map(|(name, value)| format!("{name} {value}").replace('"', "")).collect();
        [node, health, role.clone(), term.map(|term| term.to_string()).unwrap_or_default(), fields.join(", ")]
    }
}
