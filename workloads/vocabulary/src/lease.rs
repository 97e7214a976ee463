//! Leases that end unless they are kept alive, as in etcd. The workload chooses their numbers, and grants each only once.

use serde::{Deserialize, Serialize};

/// A request about a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum LeaseRequest {
    /// Creates a lease, and data that ends with it.
    GrantLease {
        /// The number of the lease, from 1 on.
        lease: u64,
        /// Its time to live, in milliseconds.
        ttl_ms: u64,
    },
    /// Lets the time to live begin anew. If the lease has ended, the error is `key-does-not-exist`.
    KeepAlive {
        /// The number of the lease.
        lease: u64,
    },
    /// Asks whether the data of a lease is still there. The read must be linearizable.
    ReadLease {
        /// The number of the lease.
        lease: u64,
    },
}

impl LeaseRequest {
    /// The request types on the wire.
    pub const TYPES: &'static [&'static str] = &["grant_lease", "keep_alive", "read_lease"];
}

/// The answer of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum LeaseAnswer {
    /// The lease and its data exist.
    GrantLeaseOk,
    /// The lease lasts for its time to live.
    KeepAliveOk,
    /// The result of the read.
    ReadLeaseOk {
        /// Whether the data of the lease is there.
        exists: bool,
    },
}
