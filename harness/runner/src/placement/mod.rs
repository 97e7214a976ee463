//! Where nodes run. A [`Placement`] starts, kills and pauses node processes, and returns evidence that each action took
//! effect.
//!
//! [`LocalPlacement`] runs nodes as children of the controller, the process that runs the test. A [`Site`] selects one
//! of the alternatives: `hosts/` for remote hosts over ssh, `containers/` for a Compose file, or `running/` for a
//! system that was started externally. This module knows nothing about the programs that the nodes run.
//!
//! # No local process outlives the controller
//! - Dropping [`LocalPlacement`], even during a panic, kills all processes and waits for them to exit.
//! - A guard process sits between the controller and each node. It adopts the node's orphans, regardless of
//!   their session or process group, and kills them when the node exits or the controller is killed. If the
//!   controller dies before the guard is ready, the node's program is never executed.
//! - If the guard is also killed, the kernel kills the node, along with all its descendants if the node has a
//!   [PID namespace](LaunchSpec::pid_namespace).
//! - Each node's standard input is a pipe from the controller, so a program that reads it sees EOF when the
//!   controller dies.
//! - Each node has its own session, so Ctrl-C in the terminal reaches only the controller, which then stops
//!   the nodes.
//!
//! Without a PID namespace, processes owned by another user can escape, because the controller is not
//! permitted to kill them.
//!
//! # Logs
//! A long log is trimmed to its first 4 MiB, its last 8 MiB and the lines around each restart; see
//! [`copy_log`].
//!
//! # Ports
//! [`reserve_port`] reserves a port for all incarnations of a node. Programs that cannot bind a reserved port
//! use a [dedicated address](own_address) or a [`PortBlock`] instead.
//!
//! # The runner controls processes only through a `Placement`
//! A placement reserves node addresses, starts and signals processes, runs commands alongside them, and
//! fetches logs for error messages. A `LaunchSpec` is plain data that is passed in on every start, so it can be sent to
//! another machine. Before each start, the fault injectors and the network may add environment variables, a wrapper
//! command or a network namespace to the spec.

mod assertion_files;
mod containers;
mod data_claim;
mod error;
mod guard;
mod hosts;
pub(crate) mod janitor;
mod launch_spec;
mod local;
mod log;
mod log_cap;
mod loopback;
mod machine_request;
mod pid_namespace;
mod port;
mod port_block;
pub(crate) mod proc_stat;
mod process;
mod process_tree;
mod reaper;
mod running;
mod shell;
mod site;
mod spawner;
mod staging;
mod traceback;
mod working_copy;

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

pub use containers::{
    Compose, EngineChoice, NodeService, Project, ProjectSettings, ResolvedProject, replica_names,
};
pub(crate) use data_claim::belongs_to_tests;
pub use error::PlacementError;
pub(crate) use hosts::split as split_host;
pub use hosts::{HostDirectory, HostsPlan, LEASE, Upload, serve_agent};
pub use launch_spec::{LaunchHook, LaunchSpec, Pipes, StopSignal};
pub use local::LocalPlacement;
pub use log::RESTART_MARK;
pub(crate) use log::{SHOWN_LINES, tail as log_tail};
pub use log_cap::{LogGaps, copy_log, is_capped};
pub(crate) use loopback::bound_ports;
pub use loopback::{ListenerLookup, installed_program, own_address};
pub use ordalia_nemesis::{Exit, PauseEvidence, StartEvidence, StopEvidence};
pub use proc_stat::SHELLS;
pub use shell::uses_shell;

pub use machine_request::{MachineRequest, MachineResponse};
use ordalia_node::NodeId;
pub use port::{PortReservation, allow_many_files, reserve_port};
pub use port_block::PortBlock;

pub use running::{ExistingClusterPlan, ExistingNode, LinkCommands};
pub use site::Site;
pub(crate) use staging::{MIN_BYTES_IN_JSON, redact_logs};
pub use staging::{ScratchDirectory, Staging, copy_redacted_logs};
pub(crate) use traceback::first_traceback;

use crate::network::Network;
use crate::target::{BoxedFuture, Ports};

/// Runs and controls a test's node processes. Dropping a placement terminates all of them.
///
/// Methods may be called concurrently. A signal sent to a node that is still starting is delivered to the new
/// process.
pub trait Placement: Send + Sync {
    /// Reserves the address that a node listens on across all its incarnations. `nodes` is the cluster size.
    ///
    /// # Errors
    /// Fails if no port is free or a fixed port is already in use.
    fn reserve_address(&mut self, node: NodeId, ports: Ports, nodes: usize) -> io::Result<SocketAddr>;

    /// Returns the run's directory on a node's remote host, or `None` if the node's files are in the local
    /// run directory.
    fn host_directory(&self, _node: NodeId) -> Option<HostDirectory> {
        None
    }

    /// Returns the network between this placement's machines, if any. `for_peers` maps each node to the
    /// address on which it listens for peers.
    fn network(&self, _for_peers: &BTreeMap<NodeId, SocketAddr>, _seed: u64) -> Option<Arc<dyn Network>> {
        None
    }

    /// Starts the next incarnation of a node. Success means that its program was executed, not that the node is ready.
    /// The pipes are present if the launch is [`piped`](LaunchSpec::piped).
    fn start<'a>(
        &'a self,
        node: NodeId,
        spec: &'a LaunchSpec,
    ) -> BoxedFuture<'a, Result<(StartEvidence, Option<Pipes>), PlacementError>>;

    /// Runs a command to completion on a node's machine, and returns its exit status and the first MiB of its
    /// standard output. Standard error goes to the command's log. Dropping the future kills the command.
    fn exec(
        &self,
        node: NodeId,
        command: LaunchSpec,
    ) -> BoxedFuture<'_, Result<(Exit, String), PlacementError>>;

    /// Kills a node and all its descendants with SIGKILL, and waits for them to exit.
    fn kill(&self, node: NodeId) -> BoxedFuture<'_, Result<StopEvidence, PlacementError>>;

    /// Sends a node its stop signal, followed by SIGKILL if it is still running after the grace period. Waits for
    /// all its processes to exit.
    fn stop(&self, node: NodeId, grace: Duration) -> BoxedFuture<'_, Result<StopEvidence, PlacementError>>;

    /// Pauses a node with SIGSTOP, and waits until all its threads are stopped.
    fn pause(&self, node: NodeId) -> BoxedFuture<'_, Result<PauseEvidence, PlacementError>>;

    /// Resumes a node with SIGCONT, and waits until none of its threads is stopped. A running node is not affected.
    fn resume(&self, node: NodeId) -> BoxedFuture<'_, Result<PauseEvidence, PlacementError>>;

    /// Sends all running nodes their stop signals, followed by SIGKILL to any that are still running after the grace
    /// period. All nodes are processed before the first error is returned.
    fn stop_all(&self, grace: Duration) -> BoxedFuture<'_, Result<Vec<StopEvidence>, PlacementError>>;

    /// Removes all external resources that the placement created, and waits for the cleanup to finish. The
    /// placement cannot be used afterwards.
    fn release(&self) -> BoxedFuture<'_, Result<(), PlacementError>> {
        Box::pin(async { Ok(()) })
    }

    /// Returns an error if the placement has lost control of a node, for example because its host is unreachable. Later
    /// failures must then not be blamed on the system under test.
    fn failure(&self) -> Option<PlacementError> {
        None
    }

    /// Returns a node's process ID, even if it is paused, or `None` while the node is down.
    fn pid(&self, node: NodeId) -> Option<i32>;

    /// Returns how a node's last incarnation exited, or `None` if it is running or has never been started.
    fn try_exit(&self, node: NodeId) -> Option<Exit>;

    /// Returns whether an unpaused process is listening on a node's address. Returns false if this cannot be
    /// determined.
    fn has_running_listener(&self, node: NodeId, address: SocketAddr) -> BoxedFuture<'_, bool>;

    /// Executes a request on a node's machine. The default implementation fails, so faults that depend on it
    /// have no effect.
    fn send_request(
        &self,
        _node: NodeId,
        _request: MachineRequest,
    ) -> BoxedFuture<'_, io::Result<MachineResponse>> {
        Box::pin(async { Err(io::Error::other("cannot access its files")) })
    }

    /// Returns a local path from which the controller can read the current contents of a node's file.
    fn fetch<'a>(&'a self, node: NodeId, file: &'a Path) -> BoxedFuture<'a, io::Result<PathBuf>>;
}

impl dyn Placement {
    /// Returns the last lines of a node's log, oldest first, for use in error messages. If the log cannot be
    /// read, returns one line describing the error.
    pub async fn log_tail(&self, node: NodeId, log: &Path) -> Vec<String> {
        let lines = self.fetch(node, log).await.and_then(|copy| log::tail(&copy, SHOWN_LINES));
        lines.unwrap_or_else(|error| vec![format!("(cannot read the log {}: {error})", log.display())])
    }
}
