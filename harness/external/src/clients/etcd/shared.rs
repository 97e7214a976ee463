//! The state that outlives a connection: the locks that are held, and what watches have reported.

use std::collections::BTreeMap;
use std::sync::Mutex;

use ordalia_node::{Key, Value};

/// What all clients of a run know. A later request of an owner may go over another connection, or to another node.
#[derive(Debug, Default)]
pub(crate) struct Shared {
    pub(super) locks: HeldLocks,
    pub(super) logs: WatchLogs,
}

/// The key that stands for each held lock, by the name of the lock and its owner.
#[derive(Debug, Default)]
pub(super) struct HeldLocks(pub Mutex<BTreeMap<(Key, String), Value>>);

/// What the watch of one owner has reported about one key.
#[derive(Clone, Debug)]
pub(super) struct Log {
    /// The revision from which the watch is resumed.
    pub next: u64,
    pub versions: Vec<u64>,
}

/// The logs by key and owner.
#[derive(Debug, Default)]
pub(super) struct WatchLogs(pub Mutex<BTreeMap<(Key, String), Log>>);
