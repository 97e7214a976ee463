//! A key-value server on [openraft](https://docs.rs/openraft), with three bugs that can be planted.
//!
//! It is ordinary async code on tokio. Only [`io`] and `simulated` know of the simulator.

mod disk;
pub mod io;
pub mod kv;
mod log;
mod peers;
pub mod server;
#[cfg(feature = "sim")]
pub mod simulated;
mod state;
mod wire;

use std::io::Cursor;

openraft::declare_raft_types!(
    /// The types that openraft replicates. The addresses of the nodes are not among them: each node has its own way to its peers.
    pub Types: D = kv::Request, R = kv::Reply, Node = openraft::EmptyNode,
);

/// A mistake that a server on a correct Raft library can still make.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// A node that believes to be the leader answers reads without asking a quorum.
    LocalRead,
    /// Entries are reported as durable at once, but only every 32nd append syncs them.
    LateSync,
    /// A snapshot from the leader only adds the keys that the node does not have.
    MergedSnapshot,
}

impl Bug {
    /// The bug of this name, such as `local-read`.
    pub fn named(name: &str) -> Option<Self> {
        match name {
            "local-read" => Some(Self::LocalRead),
            "late-sync" => Some(Self::LateSync),
            "merged-snapshot" => Some(Self::MergedSnapshot),
            _ => None,
        }
    }
}
