//! Errors of a test run.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use ordalia_node::NodeId;
use ordalia_store::record::{NodeLog, RecordError};
use thiserror::Error;

use crate::network::proxy::ProxyError;
use crate::placement::{Exit, PlacementError};
use crate::target::TargetError;

/// The reason a test could not be completed. Everything recorded before the error is kept.
#[derive(Debug, Error)]
pub enum RunError {
    /// A file in the run directory could not be read or written.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// A recording file could not be written.
    #[error("{}: {source}; everything recorded so far has been kept", path.display())]
    Recording {
        /// The file that could not be written.
        path: PathBuf,
        /// The underlying OS error.
        source: io::Error,
    },
    /// A process could not be controlled.
    #[error(transparent)]
    Placement(#[from] PlacementError),
    /// A proxy could not be created.
    #[error(transparent)]
    Proxy(#[from] ProxyError),
    /// A node did not start.
    #[error("node {node} did not come up{why}{}", log_lines(log_tail))]
    NotReady {
        /// The node that was being started.
        node: NodeId,
        /// What happened to the node's process.
        why: NotReadyReason,
        /// The last lines of the node's log.
        log_tail: Vec<String>,
    },
    /// A node panicked during startup, so it cannot be tested.
    #[error("node {node} panicked during startup{}", log_lines(log_tail))]
    Panicked {
        /// The node that was being started.
        node: NodeId,
        /// The last lines of the node's log, including the panic message.
        log_tail: Vec<String>,
    },
    /// The nodes are running and listening, but do not respond to probes. Logs that contain a traceback are
    /// listed first.
    #[error("{}\n{}", NodeLog::UNRESPONSIVE, NodeLog::describe_all(.0))]
    Unresponsive(Vec<NodeLog>),
    /// An operating system operation that the test requires failed.
    #[error("{what}: {source}")]
    System {
        /// What failed, phrased as the start of the error message.
        what: &'static str,
        /// The underlying OS error.
        source: io::Error,
    },

    /// The target's programs do not match the target file or violate their protocol.
    #[error("{0}")]
    Target(#[source] TargetError),
    /// The settings are invalid.
    #[error("{0}")]
    Settings(String),
    /// The harness itself panicked. [`run_test`](crate::run_test) resumes the panic instead of returning this error.
    #[error("internal error: {0}")]
    Internal(String),
}

impl RunError {
    /// Returns a function that wraps an OS error in [`Self::System`]. `what` describes the operation that failed.
    pub(crate) fn system(what: &'static str) -> impl Fn(io::Error) -> Self + Copy {
        move |source| Self::System { what, source }
    }
}

/// The reason a node did not start. Its message is appended to the [`RunError::NotReady`] message.
#[derive(Debug, Error)]
pub enum NotReadyReason {
    /// The node's process exited.
    #[error(": its process {0}{hint}", hint = if .0.code == Some(0) { "; a node must stay in the foreground" } else { "" })]
    Exited(Exit),
    /// The node's process is still running, but did not become ready in time.
    #[error(" within {limit:?}: {last_seen}")]
    TimedOut {
        /// The startup timeout.
        limit: Duration,
        /// Why the last readiness check failed.
        last_seen: String,
    },
}

/// Formats a log tail for appending to an error message.
fn log_lines(tail: &[String]) -> String {
    if tail.is_empty() {
        return "; its log is empty".to_owned();
    }
    let lines = Vec::from_iter(tail.iter().map(|line| ordalia_history::verdict::text::abridge(line, 400)));
    format!("; the last lines of its log:\n    {}", lines.join("\n    "))
}
