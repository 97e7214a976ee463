//! The state machine. It is in memory; after a restart, openraft applies the log to the last snapshot.

use std::io::{self, Cursor};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use openraft::storage::RaftStateMachine;
use openraft::{
    EmptyNode, Entry, EntryPayload, LogId, RaftSnapshotBuilder, Snapshot, SnapshotMeta, StorageError,
    StorageIOError, StoredMembership,
};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::disk::{self, Journal};
use crate::kv::{Map, Reply};
use crate::{Bug, Types};

type Result<T> = std::result::Result<T, StorageError<u64>>;
type Members = StoredMembership<u64, EmptyNode>;

/// The state after some entry, which is also the content of a snapshot.
#[derive(Default, Serialize, Deserialize)]
struct Applied {
    last: Option<LogId<u64>>,
    members: Members,
    map: Map,
}

impl Applied {
    fn snapshot(&self) -> io::Result<Snapshot<Types>> {
        let snapshot_id = self.last.map(|last| last.to_string()).unwrap_or_default();
        let meta =
            SnapshotMeta { last_log_id: self.last, last_membership: self.members.clone(), snapshot_id };
        Ok(Snapshot { meta, snapshot: Box::new(Cursor::new(serde_json::to_vec(self)?)) })
    }
}

#[derive(Clone)]
pub struct State {
    applied: Arc<Mutex<Applied>>,
    /// The file that holds the latest snapshot.
    path: PathBuf,
    bug: Option<Bug>,
}

impl State {
    pub fn open(path: &Path, bug: Option<Bug>) -> io::Result<Self> {
        let applied = disk::read(path)?.pop().unwrap_or_default();
        Ok(Self { applied: Arc::new(Mutex::new(applied)), path: path.to_owned(), bug })
    }

    /// Reads the local state, which may be stale.
    pub fn read(&self, key: &Value) -> Reply {
        self.applied().map.read(key)
    }

    fn applied(&self) -> MutexGuard<'_, Applied> {
        self.applied.lock().expect("no task panics with the lock")
    }

    fn store(&self) -> io::Result<Snapshot<Types>> {
        let applied = self.applied();
        Journal::create(&self.path, [&*applied])?;
        applied.snapshot()
    }
}

fn failed(error: impl Into<io::Error>) -> StorageError<u64> {
    StorageIOError::write_snapshot(None, &error.into()).into()
}

impl RaftSnapshotBuilder<Types> for State {
    async fn build_snapshot(&mut self) -> Result<Snapshot<Types>> {
        self.store().map_err(failed)
    }
}

impl RaftStateMachine<Types> for State {
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> Result<(Option<LogId<u64>>, Members)> {
        let applied = self.applied();
        Ok((applied.last, applied.members.clone()))
    }

    async fn apply<I: IntoIterator<Item = Entry<Types>> + Send>(&mut self, entries: I) -> Result<Vec<Reply>> {
        let mut applied = self.applied();
        let apply = |entry: Entry<Types>| {
            applied.last = Some(entry.log_id);
            match entry.payload {
                EntryPayload::Normal(request) => return applied.map.apply(request),
                EntryPayload::Membership(members) => {
                    applied.members = Members::new(Some(entry.log_id), members)
                }
                EntryPayload::Blank => {}
            }
            Reply::WriteOk
        };
        Ok(entries.into_iter().map(apply).collect())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<Cursor<Vec<u8>>>> {
        Ok(Box::default())
    }

    async fn install_snapshot(
        &mut self,
        _: &SnapshotMeta<u64, EmptyNode>,
        snapshot: Box<Cursor<Vec<u8>>>,
    ) -> Result<()> {
        let mut received: Applied = serde_json::from_slice(snapshot.get_ref()).map_err(failed)?;
        if self.bug == Some(Bug::MergedSnapshot) {
            received.map.0.extend(self.applied().map.0.drain());
        }
        *self.applied() = received;
        self.store().map(drop).map_err(failed)
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot<Types>>> {
        let stored: Option<Applied> = disk::read(&self.path).map_err(failed)?.pop();
        stored.as_ref().map(Applied::snapshot).transpose().map_err(failed)
    }
}
