//! The status that a node reports.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::NodeId;

/// A node's self-reported state. It is shown on the progress line, logged, and used to select fault targets
/// by role.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Status {
    /// The role: `leader`, `follower`, `candidate`, …
    pub role: String,
    /// The term, epoch or ballot, in algorithms that have one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub term: Option<u64>,
    /// The leader according to this node, or `None` if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<NodeId>,
    /// Everything else worth showing: `commit_index`, `applied_index`, …
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub fields: BTreeMap<String, Value>,
}

/// A dump of a replica's data, for comparing replicas manually. It can be large, so it is read only on
/// demand.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaDump {
    /// The state that results from all entries that this node has applied, such as a map from keys to values.
    pub state_machine: Value,
    /// The number of entries appended to the node's log, including uncommitted entries and those compacted
    /// into a snapshot.
    pub log_length: u64,
}

impl Status {
    /// The name of the field that holds the highest log index that the node knows to be committed.
    pub const COMMIT_INDEX: &str = "commit_index";

    /// Creates a status that has only a role.
    pub fn new(role: &str) -> Self {
        Self { role: role.to_owned(), ..Self::default() }
    }

    /// Adds a field to [`fields`](Self::fields).
    #[must_use]
    pub fn with(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.fields.insert(name.to_owned(), value.into());
        self
    }

    /// Returns true if the node claims to be the leader.
    pub fn is_leader(&self) -> bool {
        self.role == "leader"
    }
}
