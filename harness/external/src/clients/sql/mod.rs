//! Clients for SQL databases. Each is behind its own Cargo feature, but the descriptors are always compiled, so that
//! every build can validate a target file.

#[cfg(feature = "mysql")]
mod mysql;
#[cfg(feature = "postgres")]
mod postgres;
#[cfg(any(feature = "postgres", feature = "mysql"))]
mod transactions;

use super::spec::{ClientKey, Connector, Credentials, ProtocolSpec, Requests};

const REQUESTS: Requests = Requests::Fixed(&["txn", "read", "write", "delete", "scan"]);

pub(super) const POSTGRES: ProtocolSpec = ProtocolSpec {
    requests: REQUESTS,
    keys: &[ClientKey::Database],
    credentials: Credentials::Independent,
    #[cfg(feature = "postgres")]
    connector: Connector::Network(|endpoint| super::spec::boxed(postgres::connect(endpoint))),
    #[cfg(not(feature = "postgres"))]
    connector: Connector::MissingFeature("postgres"),
    status: None,
    set_up: None,
};

pub(super) const MYSQL: ProtocolSpec = ProtocolSpec {
    requests: REQUESTS,
    keys: &[ClientKey::Database],
    credentials: Credentials::Independent,
    #[cfg(feature = "mysql")]
    connector: Connector::Network(|endpoint| super::spec::boxed(mysql::connect(endpoint))),
    #[cfg(not(feature = "mysql"))]
    connector: Connector::MissingFeature("mysql"),
    status: None,
    set_up: None,
};
