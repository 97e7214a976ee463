//! The storage of `omnipaxos`: in memory, with a journal of the changes, which the node writes to its disk.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::storage::{self, NoSnapshot, StopSign, StorageOp, StorageResult};
use ordalia_algorithms::state_machine::Command;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Entry(pub Arc<Command>);

impl storage::Entry for Entry {
    type Snapshot = NoSnapshot;
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Change {
    /// The entries from this index on.
    Entries(usize, Vec<Entry>),
    Promised(Ballot),
    Accepted(Ballot),
    Decided(usize),
}

/// The changes that are not on disk yet.
pub type Journal = Rc<RefCell<Vec<Change>>>;

#[derive(Default)]
pub struct Storage {
    log: Vec<Entry>,
    promised: Option<Ballot>,
    accepted: Option<Ballot>,
    decided: usize,
    journal: Journal,
}

impl Storage {
    pub fn recover(changes: impl Iterator<Item = Change>) -> (Self, Journal) {
        let mut storage = Self::default();
        for change in changes {
            storage.apply(change);
        }
        let journal = storage.journal.clone();
        (storage, journal)
    }

    fn apply(&mut self, change: Change) {
        match change {
            Change::Entries(from, entries) => {
                self.log.truncate(from);
                self.log.extend(entries);
            }
            Change::Promised(ballot) => self.promised = Some(ballot),
            Change::Accepted(ballot) => self.accepted = Some(ballot),
            Change::Decided(index) => self.decided = index,
        }
    }

    fn write(&mut self, op: StorageOp<Entry>) -> StorageResult<()> {
        let change = match op {
            StorageOp::AppendEntry(entry) => Change::Entries(self.log.len(), vec![entry]),
            StorageOp::AppendEntries(entries) => Change::Entries(self.log.len(), entries),
            StorageOp::AppendOnPrefix(from, entries) => Change::Entries(from, entries),
            StorageOp::SetPromise(ballot) => Change::Promised(ballot),
            StorageOp::SetAcceptedRound(ballot) => Change::Accepted(ballot),
            StorageOp::SetDecidedIndex(index) => Change::Decided(index),
            StorageOp::SetStopsign(None) => return Ok(()),
            other => return Err(format!("the log is never compacted or stopped, found {other:?}").into()),
        };
        self.journal.borrow_mut().push(change.clone());
        self.apply(change);
        Ok(())
    }
}

impl storage::Storage<Entry> for Storage {
    fn write_atomically(&mut self, ops: Vec<StorageOp<Entry>>) -> StorageResult<()> {
        ops.into_iter().try_for_each(|op| self.write(op))
    }

    fn append_entry(&mut self, entry: Entry) -> StorageResult<()> {
        self.write(StorageOp::AppendEntry(entry))
    }

    fn append_entries(&mut self, entries: Vec<Entry>) -> StorageResult<()> {
        self.write(StorageOp::AppendEntries(entries))
    }

    fn append_on_prefix(&mut self, from: usize, entries: Vec<Entry>) -> StorageResult<()> {
        self.write(StorageOp::AppendOnPrefix(from, entries))
    }

    fn set_promise(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write(StorageOp::SetPromise(ballot))
    }

    fn set_accepted_round(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write(StorageOp::SetAcceptedRound(ballot))
    }

    fn set_decided_idx(&mut self, index: usize) -> StorageResult<()> {
        self.write(StorageOp::SetDecidedIndex(index))
    }

    fn set_stopsign(&mut self, sign: Option<StopSign>) -> StorageResult<()> {
        self.write(StorageOp::SetStopsign(sign))
    }

    fn trim(&mut self, index: usize) -> StorageResult<()> {
        self.write(StorageOp::Trim(index))
    }

    fn set_compacted_idx(&mut self, index: usize) -> StorageResult<()> {
        self.write(StorageOp::SetCompactedIdx(index))
    }

    fn set_snapshot(&mut self, snapshot: Option<NoSnapshot>) -> StorageResult<()> {
        self.write(StorageOp::SetSnapshot(snapshot))
    }

    fn get_entries(&self, from: usize, to: usize) -> StorageResult<Vec<Entry>> {
        Ok(self.log.get(from..to).unwrap_or_default().to_vec())
    }

    fn get_suffix(&self, from: usize) -> StorageResult<Vec<Entry>> {
        Ok(self.log.get(from..).unwrap_or_default().to_vec())
    }

    fn get_log_len(&self) -> StorageResult<usize> {
        Ok(self.log.len())
    }

    fn get_promise(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.promised)
    }

    fn get_accepted_round(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.accepted)
    }

    fn get_decided_idx(&self) -> StorageResult<usize> {
        Ok(self.decided)
    }

    fn get_stopsign(&self) -> StorageResult<Option<StopSign>> {
        Ok(None)
    }

    fn get_compacted_idx(&self) -> StorageResult<usize> {
        Ok(0)
    }

    fn get_snapshot(&self) -> StorageResult<Option<NoSnapshot>> {
        Ok(None)
    }
}
