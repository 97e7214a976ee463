//! An Apache ZooKeeper client for register workloads.
//!
//! The existing crate is unsuitable because it reconnects automatically and its errors do not indicate
//! whether a request was sent. This client does not support access control or read-only servers.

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
