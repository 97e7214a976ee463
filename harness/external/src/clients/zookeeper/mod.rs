//! An Apache ZooKeeper client for register workloads.
//!
//! The client is implemented here because the existing ZooKeeper crate reconnects automatically, and its errors do not
//! indicate whether a request was sent. Access control and read-only servers are not supported.

mod connection;
pub mod jute;
mod register;

pub use connection::{Code, Connection, ConnectionError, Op, Outcome};
pub use register::client;

use super::spec::{ClientKey, Connector, Credentials, ProtocolSpec, Requests};

pub(super) const SPEC: ProtocolSpec = ProtocolSpec {
    requests: Requests::Fixed(&["read", "write", "cas", "delete"]),
    keys: &[ClientKey::LocalReads],
    credentials: Credentials::Unsupported,
    connector: Connector::Standalone(|server, settings| client(server, !settings.local_reads)),
    status: None,
    set_up: None,
};
