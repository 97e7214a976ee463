//! Reports the progress of a test.

use std::path::Path;
use std::time::Duration;

use ordalia_history::verdict::Verdict;
use ordalia_nemesis::{Injection, Schedule};
use ordalia_node::NodeId;
use serde::{Deserialize, Serialize};

use crate::{LiveCheck, NodeState, Orders};

/// The progress of a test.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Progress {
    /// The time since the start of the load.
    pub elapsed: Duration,
    /// The length of the load.
    pub total: Duration,
    /// The state of the system in the words of the workload, if it has any.
    pub headline: Option<String>,
    /// Operations that ended `ok` so far.
    pub ok: u64,
    /// Operations that ended `fail` so far.
    pub fail: u64,
    /// Operations that ended `info` so far.
    pub info: u64,
    /// Operations completed in the last second.
    pub ops_per_s: f64,
    /// The latency of the slowest ok operation since the last report; 0 if there was none.
    pub slowest: Duration,
    /// The labels of the current faults.
    pub faults: Vec<String>,
    /// What each current fault does, in the order of `faults`.
    pub injections: Vec<Injection>,
    /// The latest state of each node.
    pub nodes: Vec<NodeState>,
    /// The leader with its term, if one is known.
    pub leader: Option<(NodeId, Option<u64>)>,
    /// How far the history is checked; `None` if it is checked only at the end.
    #[serde(skip)]
    pub check: Option<LiveCheck>,
}

/// Receives the progress of a test.
pub trait Observer: Send + Sync {
    /// The directory of the run was created.
    fn directory(&self, _root: &Path) {}

    /// Receives the passwords and tokens of the clients before any node starts, so that it can keep them out of its own records.
    fn secrets(&self, _secrets: Vec<String>) {}

    /// A phase begins. The name describes it in a few words.
    fn phase(&self, _name: &str) {}

    /// Called several times per second during the load.
    fn progress(&self, _progress: &Progress) {}

    /// Whether the history is to be checked while it grows, for [`Progress::check`]. This takes some processor time.
    fn shows_live_check(&self) -> bool {
        false
    }

    /// A message for the user.
    fn note(&self, _text: &str) {}

    /// Receives the schedule of faults when the load begins, and again after each interactive change.
    fn schedule(&self, _schedule: &Schedule) {}

    /// One of several tests is done.
    fn tested(&self, _name: &str, _verdict: Verdict, _done: u64, _total: u64) {}

    /// Returns the source of the user's interactive orders, if there is one. Called once, when the load begins.
    fn orders(&self) -> Option<Orders> {
        None
    }
}

/// An observer that does nothing.
#[derive(Clone, Copy, Debug, Default)]
pub struct Silent;

impl Observer for Silent {}
