//! Evidence of what happened to a process.

use std::fmt;

use ordalia_node::NodeId;
use serde::{Deserialize, Serialize};

/// How a process terminated: with an exit status or by a signal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exit {
    /// The exit status, or `None` if the process was killed by a signal.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub code: Option<i32>,
    /// The signal name, such as `SIGKILL`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub signal: Option<String>,
    /// Whether the harness killed or terminated the process. False if it exited on its own.
    pub asked: bool,
}

impl Exit {
    /// Returns whether the exit status is one that shells use to report a missing or non-executable program.
    pub fn is_missing_program(&self) -> bool {
        matches!(self.code, Some(126 | 127))
    }
}

impl fmt::Display for Exit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.signal, self.code) {
            (Some(signal), _) => write!(f, "was killed by {signal}"),
            (None, Some(code)) => write!(f, "exited with status {code}"),
            (None, None) => write!(f, "exited for an unknown reason"),
        }
    }
}

/// Evidence that a process was started.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StartEvidence {
    /// The node that the process belongs to.
    pub node: NodeId,
    /// The id of the process on the node's machine; 0 for a system that was already running.
    pub pid: i32,
    /// The number of times the node has been started, including this time.
    pub incarnation: u32,
}

/// Evidence that a process and all its descendants have exited.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StopEvidence {
    /// The node that the process belongs to.
    pub node: NodeId,
    /// The ID of the exited process.
    pub pid: i32,
    /// How the process exited.
    pub exit: Exit,
    /// Whether SIGKILL was sent. A kill always sends it, whereas a graceful stop sends it only after the
    /// grace period.
    pub forced: bool,
    /// The time from the first signal until the last process exited, in microseconds.
    pub took_us: u64,
}

/// Evidence that a process was paused or resumed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PauseEvidence {
    /// The node that the process belongs to.
    pub node: NodeId,
    /// The id of the process on the node's machine.
    pub pid: i32,
    /// The final state from /proc/PID/stat: `T` for a paused process, or `F` for a frozen container.
    pub state: char,
    /// The process's thread count. A pause stops all threads.
    pub threads: usize,
    /// The time from the signal until the process reached its final state, in microseconds.
    pub took_us: u64,
}
