//! Leases that expire unless they are kept alive, as in etcd. The workload chooses the lease IDs and grants
//! each only once.

use serde::{Deserialize, Serialize};

/// A lease request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum LeaseRequest {
    /// Creates a lease, along with data that expires with it.
    GrantLease {
        /// The lease ID, starting at 1.
        lease: u64,
        /// The lease's TTL in milliseconds.
        ttl_ms: u64,
    },
    /// Resets the lease's TTL. Fails with `key-does-not-exist` if the lease has expired.
    KeepAlive {
        /// The lease ID.
        lease: u64,
    },
    /// Checks whether a lease's data still exists. The read must be linearizable.
    ReadLease {
        /// The lease ID.
        lease: u64,
    },
}

impl LeaseRequest {
    /// The request types on the wire.
    pub const TYPES: &'static [&'static str] = &["grant_lease", "keep_alive", "read_lease"];
}

/// A response to a [`LeaseRequest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum LeaseResponse {
    /// The lease and its data exist.
    GrantLeaseOk,
    /// The lease was renewed for another TTL.
    KeepAliveOk,
    /// The result of the read.
    ReadLeaseOk {
        /// Whether the lease's data exists.
        exists: bool,
    },
}
