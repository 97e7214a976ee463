//! Starts, kills, pauses and restarts the processes of a cluster, with evidence. No process outlives its controller.
//!
//! A [`Cluster`] has a [`LaunchSpec`] and a process for each node. This crate knows nothing about the programs and the
//! network between them.
//!
//! # No process outlives the controller
//! - Dropping a [`Cluster`], also in a panic, kills all processes and waits for their end.
//! - Between the controller and each node is a guard process. It adopts what the node leaves behind, in whatever
//!   session or process group, and kills all of it when the node ends, or when the controller is killed. A node whose
//!   controller died before the guard was ready does not run its program.
//! - If the guard is killed too, the kernel kills the node. It also kills all that the node has started if the node has a
//!   [PID namespace](LaunchSpec::pid_namespace).
//! - The standard input of each node is a pipe from the controller. A program that reads it sees the end of the pipe
//!   when the controller dies.
//! - Each node has its own session, so Ctrl-C in the terminal reaches only the controller, which then stops the nodes.
//!
//! Without a PID namespace, processes of another user escape, which the controller may not kill.
//!
//! # Logs
//! Of a long log the first 4 MiB, the last 8 MiB and the lines around each restart are kept; see [`copy_log`].
//!
//! # Ports
//! [`reserve_port`] reserves a port for all incarnations of a node. Programs that cannot bind a reserved port listen
//! on an [address of their own](own_address) instead, or get a [`PortBlock`].

mod cluster;
mod error;
mod evidence;
mod guard;
mod launch_spec;
mod log;
mod log_cap;
mod loopback;
mod pid_namespace;
mod port;
mod port_block;
mod proc_stat;
mod process;
mod reaper;
mod spawner;
mod traceback;

pub use cluster::Cluster;
pub use error::ClusterError;
pub use evidence::{Exit, PauseEvidence, StartEvidence, StopEvidence};
pub use launch_spec::{LaunchSpec, Pipes};
pub use log::{RESTART_MARK, tail as log_tail};
pub use log_cap::{LogGaps, copy_log, is_capped};
pub use loopback::{Listeners, has_running_listener, installed_program, listening_process, own_address};
pub use port::{PortReservation, allow_many_files, reserve_port};
pub use port_block::PortBlock;
pub use process::ExitNotice;
pub use traceback::first_traceback;
