//! Samples and totals that are recorded in addition to the history.

use ordalia_node::{NodeId, Status};
use serde::{Deserialize, Serialize};

use ordalia_history::numbers::bounded;

/// The status that a node reported at one time: a line of `status.jsonl`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StatusSample {
    /// Nanoseconds since the start of the load.
    #[serde(deserialize_with = "bounded")]
    pub time: u64,
    /// The node whose status was sampled.
    pub node: NodeId,
    /// The status, or `None` if the node did not respond.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<Status>,
    /// The id of the node's process, if it is known and was the same before and after the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pid: Option<i32>,
}

/// A status value that a target's nodes report, and whose invariants they claim to uphold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReportedStatusField {
    /// The [term](Status::term), which has at most one leader and never decreases.
    Term,
    /// The [commit index](Status::COMMIT_INDEX), which never decreases while a node is running.
    CommitIndex,
    /// A [`StateHash`], which is the same for all nodes at one index.
    State,
}

/// The state of a replica at the end of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateHash {
    /// The node that holds the replica.
    pub node: NodeId,
    /// The position in the log up to which it has applied entries, as the node writes it.
    pub index: String,
    /// Any text that differs if the states do.
    pub hash: String,
}

/// The totals of one directed link over a run: an element of `links.json`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkTotals {
    /// The sender, by name.
    pub from: String,
    /// The receiver, by name.
    pub to: String,
    /// The number of messages that were forwarded.
    #[serde(deserialize_with = "bounded")]
    pub messages: u64,
    /// The number of bytes that were forwarded.
    #[serde(deserialize_with = "bounded")]
    pub bytes: u64,
    /// The number of messages that faults dropped.
    pub dropped: u64,
    /// The number of messages that faults duplicated.
    pub duplicated: u64,
    /// The number of connections through the link.
    pub connections: u64,
}

impl LinkTotals {
    /// Leaves only what the link has carried since an earlier reading.
    pub fn subtract(&mut self, earlier: &Self) {
        self.messages -= earlier.messages;
        self.bytes -= earlier.bytes;
        self.dropped -= earlier.dropped;
        self.duplicated -= earlier.duplicated;
        self.connections -= earlier.connections;
    }
}

/// The number of fsync calls of a node: an element of `disks.json`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskTotals {
    /// The node, by name.
    pub node: String,
    /// The fsync calls of all its incarnations. A real run counts each call, also for directories; a simulated run counts
    /// commits.
    #[serde(deserialize_with = "bounded")]
    pub fsyncs: u64,
    /// Whether there may have been more, because a process was killed after it last reported the number.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub at_least: bool,
}

/// The length of a node's log at a point in time, recorded whenever the log grows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogSizeSample {
    /// Nanoseconds since the start of the load.
    pub time: u64,
    /// The node that writes the log.
    pub node: NodeId,
    /// The length of the log at that time, in bytes.
    pub bytes: u64,
}

impl LogSizeSample {
    /// The name of the file with the log marks, in the directory of a run.
    pub const FILE: &str = "logs.jsonl";
    /// The log polling interval, in nanoseconds.
    pub const PERIOD_NS: u64 = 100_000_000;
}
