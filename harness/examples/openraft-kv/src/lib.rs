//! A key-value server built on [openraft](https://docs.rs/openraft), with three optional planted bugs.
//!
//! It is ordinary async tokio code. Only [`io`] and `simulated` are aware of the simulator.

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
    /// The types that openraft replicates. Node addresses are excluded, because each node has its own route
    /// to its peers.
    pub Types: D = kv::Request, R = kv::Reply, Node = openraft::EmptyNode,
);

/// A mistake that a server can make even with a correct Raft library.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// A node that believes it is the leader serves reads without contacting a quorum.
    LocalRead,
    /// Entries are reported as durable immediately, but only every 32nd append syncs them.
    LateSync,
    /// A snapshot from the leader only adds the keys that the node does not have.
    MergedSnapshot,
}

impl Bug {
    /// Looks up a bug by name, such as `local-read`.
    pub fn named(name: &str) -> Option<Self> {
        match name {
            "local-read" => Some(Self::LocalRead),
            "late-sync" => Some(Self::LateSync),
            "merged-snapshot" => Some(Self::MergedSnapshot),
            _ => None,
        }
    }
}
