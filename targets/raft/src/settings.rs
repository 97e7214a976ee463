//! Settings and constants.

use std::time::Duration;

use crate::bugs::{Bugs, membership};

ordalia_node::named! {
    /// How reads are served.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Reads {
        /// The leader serves reads after a heartbeat round has confirmed its leadership (Ongaro's dissertation §6.4).
        ReadIndex = "read-index",
        /// The leader serves reads immediately while its lease is valid (Ongaro's dissertation §6.4.1).
        Lease = "lease",
        /// Any node serves reads from its applied state, which is not linearizable. Queries for which
        /// `StateMachine::needs_leader` returns true are still served as with `ReadIndex`.
        Local = "local",
    }
}

/// A node's settings, which are identical across the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The minimum election timeout. The maximum is twice this value.
    pub election_timeout: Duration,
    /// The number of entries applied between snapshots.
    pub snapshot_every: u64,
    /// The number of snapshotted entries to retain in the log for slightly lagging followers.
    pub retained: u64,
    /// The maximum size of a snapshot chunk, in bytes.
    pub chunk_bytes: usize,
    /// The maximum number of entries per AppendEntries message.
    pub max_entries: usize,
    /// The maximum size of the entries in one AppendEntries, in bytes; a single entry may exceed it.
    pub max_bytes: usize,
    /// The maximum number of in-flight AppendEntries messages per follower. The default is small so that
    /// entries are batched under load: a busy cluster is limited by fsyncs and system calls, both of which
    /// increase with the message count.
    pub max_in_flight: usize,
    /// The maximum number of pending client requests per node. Further requests are rejected.
    pub max_requests: usize,
    /// The maximum number of reads queued on the leader. Further reads must be retried.
    pub max_reads: usize,
    /// How reads are served.
    pub reads: Reads,
    /// Whether the node checks its own steps against Raft's rules for servers. Has no effect unless the driver
    /// records assertions.
    pub checks_rules: bool,
    /// The planted bugs.
    pub bugs: Bugs,
    /// The planted membership change bugs.
    pub membership_bugs: membership::Bugs,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            election_timeout: Duration::from_millis(300),
            snapshot_every: 1000,
            retained: 100,
            chunk_bytes: 64 * 1024,
            max_entries: 512,
            max_bytes: 1 << 20,
            max_in_flight: 2,
            max_requests: 20_000,
            max_reads: 50_000,
            reads: Reads::ReadIndex,
            checks_rules: true,
            bugs: Bugs::default(),
            membership_bugs: membership::Bugs::default(),
        }
    }
}

impl Settings {
    /// Returns the maximum election timeout. A leader steps down after losing contact with a majority for
    /// this long.
    pub fn longest_timeout(&self) -> Duration {
        self.election_timeout * 2
    }

    /// Returns the heartbeat interval.
    pub fn heartbeat(&self) -> Duration {
        self.election_timeout / 6
    }

    /// Returns the lease duration, measured from when the confirmed round was sent. Voters withhold their
    /// votes for the full minimum election timeout, and the lease is a quarter shorter to allow for clock
    /// drift.
    pub fn lease(&self) -> Duration {
        self.election_timeout * 3 / 4
    }
}

/// A message whose term exceeds the node's by more than this is rejected. Otherwise a single message with the
/// maximum term would prevent all further elections. A correct peer is never this far ahead: each election
/// increases the term by one, so even with the shortest timeouts, such a gap would take weeks of continuous
/// elections.
pub(crate) const MAX_TERM_STEP: u64 = 1 << 32;
/// The approximate size of an entry excluding its command, in bytes.
pub(crate) const ENTRY_BYTES: usize = 64;
/// The maximum size of a client command, in bytes.
pub const MAX_COMMAND_BYTES: usize = 1 << 20;
/// The maximum number of client sessions in the replicated state.
pub(crate) const MAX_SESSIONS: usize = 256;
/// The interval at which a node checks its pending requests.
pub(crate) const GATEWAY_TICK: Duration = Duration::from_millis(50);
/// How long to wait before resending a pending request to the leader.
pub(crate) const RETRY_AFTER: Duration = Duration::from_millis(300);
/// How long a request waits for a leader before it fails with a definite error.
pub(crate) const NO_LEADER_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a sent request waits for a response before it fails with an indeterminate error.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
