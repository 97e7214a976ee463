//! A node's log and vote, held in memory and persisted as a journal of changes.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io;
use std::ops::RangeBounds;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};

use openraft::storage::{LogFlushed, RaftLogStorage};
use openraft::{Entry, LogId, LogState, RaftLogReader, StorageError, StorageIOError, Vote};
use serde::{Deserialize, Serialize};

use crate::disk::{self, Journal};
use crate::{Bug, Types};

type Result<T> = std::result::Result<T, StorageError<u64>>;

#[derive(Serialize, Deserialize)]
enum Change {
    Vote(Vote<u64>),
    Append(Entry<Types>),
    Commit(LogId<u64>),
    /// Removes the entries from this index on.
    Truncate(u64),
    /// Removes the entries up to this one.
    Purge(LogId<u64>),
}

#[derive(Default)]
struct Content {
    vote: Option<Vote<u64>>,
    committed: Option<LogId<u64>>,
    purged: Option<LogId<u64>>,
    entries: BTreeMap<u64, Entry<Types>>,
}

impl Content {
    fn apply(&mut self, change: Change) {
        match change {
            Change::Vote(vote) => self.vote = Some(vote),
            Change::Append(entry) => drop(self.entries.insert(entry.log_id.index, entry)),
            Change::Commit(last) => self.committed = Some(last),
            Change::Truncate(index) => drop(self.entries.split_off(&index)),
            Change::Purge(last) => {
                (self.purged, self.entries) = (Some(last), self.entries.split_off(&(last.index + 1)))
            }
        }
    }

    /// Writes the shortest journal that reproduces this content.
    fn compact(&self, path: &Path) -> io::Result<Journal> {
        let marks =
            [self.vote.map(Change::Vote), self.purged.map(Change::Purge), self.committed.map(Change::Commit)];
        Journal::create(
            path,
            marks.into_iter().flatten().chain(self.entries.values().cloned().map(Change::Append)),
        )
    }
}

/// Reads entries while the [`Log`] modifies them.
#[derive(Clone)]
pub struct Reader(Arc<Mutex<Content>>);

impl Reader {
    fn content(&self) -> MutexGuard<'_, Content> {
        self.0.lock().expect("no task panics with the lock")
    }
}

pub struct Log {
    reader: Reader,
    journal: Journal,
    appends: u64,
    bug: Option<Bug>,
}

impl Log {
    pub fn open(path: &Path, bug: Option<Bug>) -> io::Result<Self> {
        let mut content = Content::default();
        for change in disk::read(path)? {
            content.apply(change);
        }
        let journal = content.compact(path)?;
        Ok(Self { reader: Reader(Arc::new(Mutex::new(content))), journal, appends: 0, bug })
    }

    fn write(&mut self, changes: Vec<Change>, syncs: bool) -> io::Result<()> {
        self.journal.append(&changes)?;
        for change in changes {
            self.reader.content().apply(change);
        }
        if syncs { self.journal.sync() } else { Ok(()) }
    }
}

fn failed(error: io::Error) -> StorageError<u64> {
    StorageIOError::write_logs(&error).into()
}

impl RaftLogReader<Types> for Reader {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: R,
    ) -> Result<Vec<Entry<Types>>> {
        Ok(self.content().entries.range(range).map(|(_, entry)| entry.clone()).collect())
    }
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: R,
    ) -> Result<Vec<Entry<Types>>> {
        self.reader.try_get_log_entries(range).await
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Reader;

    async fn get_log_state(&mut self) -> Result<LogState<Types>> {
        let content = self.reader.content();
        let last = content.entries.last_key_value().map(|(_, entry)| entry.log_id);
        Ok(LogState { last_purged_log_id: content.purged, last_log_id: last.or(content.purged) })
    }

    async fn get_log_reader(&mut self) -> Reader {
        self.reader.clone()
    }

    async fn save_vote(&mut self, vote: &Vote<u64>) -> Result<()> {
        self.write(vec![Change::Vote(*vote)], true).map_err(failed)
    }

    async fn read_vote(&mut self) -> Result<Option<Vote<u64>>> {
        Ok(self.reader.content().vote)
    }

    async fn save_committed(&mut self, committed: Option<LogId<u64>>) -> Result<()> {
        self.write(Vec::from_iter(committed.map(Change::Commit)), self.bug != Some(Bug::LateSync))
            .map_err(failed)
    }

    async fn read_committed(&mut self) -> Result<Option<LogId<u64>>> {
        Ok(self.reader.content().committed)
    }

    async fn append<I: IntoIterator<Item = Entry<Types>> + Send>(
        &mut self,
        entries: I,
        callback: LogFlushed<Types>,
    ) -> Result<()> {
        self.appends += 1;
        let syncs = self.bug != Some(Bug::LateSync) || self.appends.is_multiple_of(32);
        callback.log_io_completed(self.write(entries.into_iter().map(Change::Append).collect(), syncs));
        Ok(())
    }

    async fn truncate(&mut self, first: LogId<u64>) -> Result<()> {
        self.write(vec![Change::Truncate(first.index)], true).map_err(failed)
    }

    async fn purge(&mut self, last: LogId<u64>) -> Result<()> {
        let mut content = self.reader.content();
        content.apply(Change::Purge(last));
        self.journal = content.compact(self.journal.path()).map_err(failed)?;
        Ok(())
    }
}
