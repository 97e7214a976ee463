//! Fatal node errors.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use ordalia_node::{NodeId, StartError};
use thiserror::Error;

use crate::storage::StorageError;

/// The reason a node could not start or continue. The process exits with a non-zero status.
#[derive(Debug, Error)]
pub enum HostError {
    /// The address is in use, or does not belong to this machine.
    #[error("cannot listen on {address}: {source}")]
    Listen {
        /// The address on which the node tried to listen.
        address: SocketAddr,
        /// The error that the operating system reported.
        source: io::Error,
    },
    /// Threads or the network runtime could not be set up.
    #[error("cannot set up the node's {what}: {source}")]
    SetUp {
        /// What could not be set up.
        what: &'static str,
        /// The error that the operating system reported.
        source: io::Error,
    },
    /// The durable state is damaged, or can no longer be written.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The node's events could not be written.
    #[error("cannot write the node's events to {}: {source}", path.display())]
    NodeEvents {
        /// The path of the file for node events.
        path: PathBuf,
        /// The error that the operating system reported.
        source: io::Error,
    },
    /// The node returned an error during startup.
    #[error("{node} failed to start: {source}")]
    Start {
        /// The node that did not start.
        node: NodeId,
        /// The error that the node returned.
        source: StartError,
    },
    /// The node's own code panicked.
    #[error("{node} panicked; see the panic message earlier in the log")]
    Panicked {
        /// The node whose code panicked.
        node: NodeId,
    },
}
