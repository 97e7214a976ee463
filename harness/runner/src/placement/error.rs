//! Errors of processes.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use ordalia_node::NodeId;
use ordalia_supervisor::SupervisorError;
use thiserror::Error;

use crate::placement::Exit;
use crate::target::TargetError;

/// An error of a process.
#[derive(Debug, Error)]
pub enum PlacementError {
    /// The thread that starts processes could not be started, or the controller cannot adopt orphans.
    #[error("the controller cannot manage processes: {0}")]
    Controller(io::Error),
    /// The data directory cannot be created or written.
    #[error("{node}: expected a data directory that can be written at {}: {source}", path.display())]
    DataDirectory {
        /// The node whose process could not be controlled.
        node: NodeId,
        /// The directory, as the launch names it.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The working directory does not exist.
    #[error("{node}: expected a working directory at {}: {source}", path.display())]
    WorkingDirectory {
        /// The node whose process could not be controlled.
        node: NodeId,
        /// The directory, as the launch names it.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The log cannot be opened or written.
    #[error("{node}: expected a log that can be appended to at {}: {source}", path.display())]
    Log {
        /// The node whose process could not be controlled.
        node: NodeId,
        /// The log file, as the launch names it.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The program did not start.
    #[error("{node}: expected to start {}: {source}", program.display())]
    Spawn {
        /// The node whose process could not be controlled.
        node: NodeId,
        /// The program, as the launch names it.
        program: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The node cannot have the supervisor that the faults need.
    #[error("{node} cannot have these faults: {source}")]
    Supervisor {
        /// The node whose process could not be controlled.
        node: NodeId,
        /// The reason.
        source: SupervisorError,
    },
    /// A host, a container engine or a running system does not allow this test. No fault has been injected because of it.
    #[error("{place}: {why}")]
    Unusable {
        /// The host, the service, the file or the address.
        place: String,
        /// What is wrong, and what may help.
        #[source]
        why: TargetError,
    },
    /// One of them has failed during the test.
    #[error("{place}: {why}")]
    Failed {
        /// The host, the service or the address.
        place: String,
        /// What has happened.
        #[source]
        why: TargetError,
    },
    /// The node is already running.
    #[error("{node}: expected it not to run, found it running as process {pid}")]
    Running {
        /// The node whose process could not be controlled.
        node: NodeId,
        /// The id of the node's process.
        pid: i32,
    },
    /// The node does not run.
    #[error("{node}: expected it to run, but it {}", match exit {
        Some(exit) => exit.to_string(),
        None => "was never started".to_owned(),
    })]
    NotRunning {
        /// The node whose process could not be controlled.
        node: NodeId,
        /// How the node's last process ended; `None` if it was never started.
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
        /// The error of the operating system.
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
        /// How long the controller has waited for the effect.
        within: Duration,
        /// The state at the end of the time limit.
        found: String,
    },
}
