//! State that outlives a connection: held locks, and the events that watches have reported.

use std::collections::BTreeMap;
use std::sync::Mutex;

use ordalia_node::{Key, Value};

/// State shared by all clients in a run, because an owner's next request may use a different connection or node.
#[derive(Debug, Default)]
pub(crate) struct SharedState {
    pub(super) locks: HeldLocks,
    pub(super) logs: WatchLogs,
}

/// The etcd key of each held lock, indexed by lock name and owner.
#[derive(Debug, Default)]
pub(super) struct HeldLocks(pub Mutex<BTreeMap<(Key, String), Value>>);

/// The events that one owner's watch has reported for one key.
#[derive(Clone, Debug)]
pub(super) struct WatchLog {
    /// The revision from which the watch is resumed.
    pub next: u64,
    pub versions: Vec<u64>,
}

/// Watch logs, indexed by key and owner.
#[derive(Debug, Default)]
pub(super) struct WatchLogs(pub Mutex<BTreeMap<(Key, String), WatchLog>>);
