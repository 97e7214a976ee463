//! An Apache ZooKeeper client, and registers on top of it.
//!
//! The client is implemented here because the existing ZooKeeper crate reconnects automatically, and its errors do not
//! indicate whether a request was sent. Access control and read-only servers are not supported.

pub mod jute;
pub mod protocol;
mod register;
mod session;

pub use register::client;
pub use session::{MAX_REQUEST, ZkError, ZkSession};

use super::spec::{ClientKey, Connector, Credentials, ProtocolSpec, Requests};

pub(super) const SPEC: ProtocolSpec = ProtocolSpec {
    requests: Requests::Fixed(&["read", "write", "cas", "delete"]),
    keys: &[ClientKey::LocalReads],
    credentials: Credentials::Unsupported,
    connector: Connector::Standalone(|server, settings| client(server, !settings.local_reads)),
    status: None,
    set_up: None,
};
