//! Configurations: which nodes vote, and so what a majority is (thesis §4.1).
//!
//! A configuration is an entry of the log. A node uses the latest one in its log, committed or not, and returns to the one
//! before if that entry is removed. Until the first such entry, all nodes vote.

use std::collections::BTreeSet;

use ordalia_node::NodeId;
use serde::{Deserialize, Serialize};

/// The members of the cluster from an index of the log on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Configuration {
    /// The index of its entry. A snapshot that covers the entry keeps it.
    pub index: u64,
    /// The number of the requested change of which this is a step.
    pub number: u64,
    /// The nodes that vote, and whose logs count for a commit. There is at least one.
    pub voters: BTreeSet<NodeId>,
}

/// The names of some nodes: `n1 n2 n4`.
pub(crate) fn names(nodes: &BTreeSet<NodeId>) -> String {
    nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(" ")
}
