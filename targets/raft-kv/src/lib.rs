//! A key-value store replicated by Raft, implemented as an I/O-free node.
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.
//!
//! [`ordalia_raft`] is the consensus protocol, [`kv`] is the state machine, and [`RaftKv`] combines them into
//! an Ordalia [`Node`](ordalia_node::Node). Options and planted bugs are defined in
//! [`ordalia_raft::options`], [`ordalia_raft::bugs`], [`txn`] and [`scan`].

pub mod kv;
mod node;
mod request;
pub mod scan;
pub mod txn;

pub use node::RaftKv;
pub use request::{RaftKvResponse, ReconfigureOk, Request};
