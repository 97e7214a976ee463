//! Process management errors.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use ordalia_node::NodeId;
use ordalia_supervisor::SupervisorError;
use thiserror::Error;

use crate::placement::Exit;
use crate::target::TargetError;

/// An error that occurred while managing a node's process.
#[derive(Debug, Error)]
pub enum PlacementError {
    /// The spawner thread could not be started, or the controller cannot adopt orphans.
    #[error("the controller cannot manage processes: {0}")]
    Controller(io::Error),
    /// The data directory cannot be created or written.
    #[error("{node}: expected a writable data directory at {}: {source}", path.display())]
    DataDirectory {
        /// The node whose process could not be controlled.
        node: NodeId,
        /// The directory specified in the launch spec.
        path: PathBuf,
        /// The underlying OS error.
        source: io::Error,
    },
    /// The working directory does not exist.
    #[error("{node}: expected a working directory at {}: {source}", path.display())]
    WorkingDirectory {
        /// The node whose process could not be controlled.
        node: NodeId,
        /// The directory specified in the launch spec.
        path: PathBuf,
        /// The underlying OS error.
        source: io::Error,
    },
    /// The log cannot be opened or written.
    #[error("{node}: cannot append to the log at {}: {source}", path.display())]
    Log {
        /// The node whose process could not be controlled.
        node: NodeId,
        /// The log file specified in the launch spec.
        path: PathBuf,
        /// The underlying OS error.
        source: io::Error,
    },
    /// The program did not start.
    #[error("{node}: cannot start {}: {source}", program.display())]
    Spawn {
        /// The node whose process could not be controlled.
        node: NodeId,
        /// The program specified in the launch spec.
        program: PathBuf,
        /// The underlying OS error.
        source: io::Error,
    },
    /// The node cannot run under the supervisor that the faults require.
    #[error("cannot inject these faults into {node}: {source}")]
    Supervisor {
        /// The node whose process could not be controlled.
        node: NodeId,
        /// The reason.
        source: SupervisorError,
    },
    /// A host, container engine or running system cannot be used for this test, so no faults were injected.
    #[error("{place}: {why}")]
    Unusable {
        /// The host, the service, the file or the address.
        place: String,
        /// The problem and a possible fix.
        #[source]
        why: TargetError,
    },
    /// A host, container engine or running system failed during the test.
    #[error("{place}: {why}")]
    Failed {
        /// The host, the service or the address.
        place: String,
        /// A description of the failure.
        #[source]
        why: TargetError,
    },
    /// The node is already running.
    #[error("{node}: already running as process {pid}")]
    Running {
        /// The node whose process could not be controlled.
        node: NodeId,
        /// The id of the node's process.
        pid: i32,
    },
    /// The node is not running.
    #[error("{node}: expected it to be running, but it {}", match exit {
        Some(exit) => exit.to_string(),
        None => "was never started".to_owned(),
    })]
    NotRunning {
        /// The node whose process could not be controlled.
        node: NodeId,
        /// How the node's last process exited; `None` if it was never started.
        exit: Option<Exit>,
    },
    /// A signal could not be sent.
    #[error("{node}: cannot send {signal} to process {pid}: {source}")]
    Signal {
        /// The node whose process could not be controlled.
        node: NodeId,
        /// The id of the node's process.
        pid: i32,
        /// The signal's name.
        signal: &'static str,
        /// The underlying OS error.
        source: io::Error,
    },
    /// A signal did not have the expected effect.
    #[error("{node}: expected process {pid} to be {expected} within {within:?}, found {found}")]
    NoEffect {
        /// The node whose process could not be controlled.
        node: NodeId,
        /// The id of the node's process.
        pid: i32,
        /// The expected state.
        expected: &'static str,
        /// How long the controller waited for the signal to take effect.
        within: Duration,
        /// The process state when the timeout expired.
        found: String,
    },
}
