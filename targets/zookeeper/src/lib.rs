//! A client of Apache ZooKeeper, and its servers as the ensemble of our own targets. The target `zookeeper` itself is a file
//! in `targets/external/systems`.
//!
//! The client is part of this project, and uses the same runtime as all other clients. So benchmarks compare the
//! servers, not the clients, and an operation is a `fail` only if nothing was sent or the server refused it.
//!
//! With the [`bridge`], one of this project's own targets can use these servers as its ensemble ([`WithZookeeper`]).
//! The bridge has its own client with watches, and with sessions that move between servers. The client of the
//! registers does not need these.
//!
//! Not supported: access control, read-only servers.

pub mod bridge;
mod connection;
mod ensemble;
mod jute;
mod register;
mod target;

pub use connection::{Code, Connection, ConnectionError, Op, Outcome};
pub use ensemble::WithZookeeper;
pub use jute::Malformed;
pub use register::client;
