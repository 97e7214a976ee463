//! Configurations determine which nodes vote, and therefore what constitutes a majority (Ongaro's dissertation §4.1).
//!
//! A configuration is a log entry. A node uses the latest one in its log, committed or not, and reverts to the
//! previous one if that entry is removed. Before the first configuration entry, every node is a voter.

use std::collections::BTreeSet;

use ordalia_node::NodeId;
use serde::{Deserialize, Serialize};

/// The cluster's membership, effective from a given log index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Configuration {
    /// The index of the configuration's log entry. It stays the same after that entry is compacted.
    pub index: u64,
    /// The sequence number of the membership change request that produced this configuration.
    pub number: u64,
    /// The nodes that vote and count towards commit quorums. Never empty.
    pub voters: BTreeSet<NodeId>,
}

/// Formats a set of nodes as a space-separated list, such as `n1 n2 n4`.
pub(crate) fn names(nodes: &BTreeSet<NodeId>) -> String {
    nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(" ")
}
