//! A client of Apache ZooKeeper for registers.
//!
//! It is our own, because the existing crate reconnects by itself, and its errors do not say whether a request was sent. It does
//! not support access control or read-only servers.

mod connection;
pub mod jute;
mod register;

pub use connection::{Code, Connection, ConnectionError, Op, Outcome};
pub use register::client;
