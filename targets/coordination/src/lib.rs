//! A ZooKeeper-like coordination service, built on the shared Raft core.
//!
//! This crate is internal to Ordalia, and its API may change in any release. Depend on `ordalia` instead.
//!
//! The first nodes in the cluster form the *ensemble*, which runs the whole [`tree`], including its sessions
//! and watches, as a replicated state machine. The remaining nodes are *agents*, which serve clients by
//! sending requests to the ensemble. [`Ensemble`] is a single member, which any node can [`embed`].
//! [`Coordination`] is the Ordalia node, which acts as either a member or an agent. A [`client`] maintains
//! sessions with the ensemble, and [`recipes`] such as locks, elections and barriers are built on those
//! sessions.
//!
//! Source: Hunt, Konar, Junqueira and Reed, *ZooKeeper: Wait-free coordination for Internet-scale systems*,
//! USENIX ATC 2010. Differences from the paper: every member serves linearizable reads unless local reads are
//! enabled; watches survive when a session moves to another member; and heartbeats are not written to the
//! log.

pub mod agent;
pub mod bugs;
pub mod client;
pub mod embed;
pub mod ensemble;
mod invariants;
pub mod message;
mod node;
pub mod options;
pub mod points;
pub mod recipes;
mod request;
pub mod tree;

pub use ensemble::Ensemble;
pub use invariants::invariants;
pub use message::Message;
pub use node::{Coordination, Timer};
pub use request::{Request, ServiceResponse};
pub use tree::Tree;
