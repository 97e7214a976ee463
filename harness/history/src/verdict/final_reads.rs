//! The results of the final reads, which each serving node must respond to.

use serde::{Deserialize, Serialize};

use crate::OpError;

/// The outcome of a run's final reads. The reads themselves are in the history.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FinalReadResults {
    /// The nodes that had to be read, in order.
    pub nodes: Vec<NodeFinalReads>,
    /// Whether the reads were stopped while still making progress, in which case missing data is not
    /// necessarily lost.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_cut_off: bool,
    /// Present only if the replicas were required to converge and still differed after the liveness limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub divergence: Option<ReplicaDivergence>,
    /// The longest wait without progress, in nanoseconds. Absent if that was the liveness limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub patience_ns: Option<u64>,
}

/// The final reads on one node. A retried read is counted once.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeFinalReads {
    /// The node name, such as `n2`.
    pub name: String,
    /// The number of reads that the node served.
    pub served: u64,
    /// The number of served reads that still lacked acknowledged data, or differed from another node, at the end.
    pub behind: u64,
    /// The number of reads that the node rejected, as its target permits, and that another node served.
    pub refused: u64,
    /// The number of reads that failed, or that were never sent.
    pub unread: u64,
    /// The error from the last failed read; absent if none failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_error: Option<OpError>,
}

/// Replicas that kept returning different results for the same read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaDivergence {
    /// The number of final reads with different results.
    pub reads: u64,
    /// A description of the first divergent read, such as `read of "k3"`.
    pub example: String,
    /// The names of the nodes that served the example, grouped by result. The smallest group comes first.
    pub groups: Vec<Vec<String>>,
}
