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

/// Why a test could not be completed. Everything that was recorded before is kept.
#[derive(Debug, Error)]
pub enum RunError {
    /// A file of the run could not be read or written.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// A recording file could not be written.
    #[error("{}: {source}; everything that was recorded before is kept", path.display())]
    Recording {
        /// The file of the run that could not be written.
        path: PathBuf,
        /// The error of the operating system.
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
        /// What became of its process.
        why: NotReady,
        /// The last lines of the node's log.
        log_tail: Vec<String>,
    },
    /// A node panicked during its start, so it cannot be tested.
    #[error("node {node} panicked as it started{}", log_lines(log_tail))]
    Panicked {
        /// The node that was being started.
        node: NodeId,
        /// The last lines of its log, with the message of the panic.
        log_tail: Vec<String>,
    },
    /// Nodes run and listen, but their probes get no answer. Logs with a traceback come first.
    #[error("{}\n{}", NodeLog::UNRESPONSIVE, NodeLog::describe_all(.0))]
    Unresponsive(Vec<NodeLog>),
    /// The operating system refused something that the test needs.
    #[error("{what}: {source}")]
    System {
        /// What the test lacks, as the beginning of a sentence.
        what: &'static str,
        /// The error of the operating system.
        source: io::Error,
    },

    /// The programs of the target do not fit their description or their protocol.
    #[error("{0}")]
    Target(#[source] TargetError),
    /// The settings are invalid.
    #[error("{0}")]
    Settings(String),
}

impl RunError {
    /// Converts an error of the operating system. `what` says what the test lacks because of it.
    pub(crate) fn system(what: &'static str) -> impl Fn(io::Error) -> Self + Copy {
        move |source| Self::System { what, source }
    }
}

/// Why a node did not come up. The text continues the sentence of [`RunError::NotReady`].
#[derive(Debug, Error)]
pub enum NotReady {
    /// The node's process ended.
    #[error(": its process {0}{hint}", hint = if .0.code == Some(0) { "; a node must stay in the foreground" } else { "" })]
    Exited(Exit),
    /// The node's process still runs, but was not ready in time.
    #[error(" within {limit:?}: {last_seen}")]
    TimedOut {
        /// The time that a node may take.
        limit: Duration,
        /// Why it did not count as ready at the last look.
        last_seen: String,
    },
}

/// The last lines of a log, to be printed below an error.
fn log_lines(tail: &[String]) -> String {
    if tail.is_empty() {
        return "; its log is empty".to_owned();
    }
    let lines = Vec::from_iter(tail.iter().map(|line| ordalia_history::verdict::text::abridge(line, 400)));
    format!("; the last lines of its log:\n    {}", lines.join("\n    "))
}
