//! A key-value store replicated by Raft, as a node without I/O.
//!
//! [`ordalia_raft`] is the consensus protocol, [`kv`] the state machine, and [`RaftKv`] makes them a
//! [`Node`](ordalia_node::Node) of the harness. Options and defects are those of the protocol:
//! [`ordalia_raft::options`], [`ordalia_raft::bugs`], and those of [`txn`] and [`scan`].

pub mod kv;
mod node;
mod request;
pub mod scan;
pub mod txn;

pub use node::RaftKv;
pub use request::{Answer, ReconfigureOk, Request};
