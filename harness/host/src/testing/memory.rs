//! An in-memory disk that tracks which data is durable and can fail at a chosen point.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};

use super::{Journal, RawEvent, lock};
use crate::storage::Disk;

/// The files after a crash, by name.
pub(super) type Image = BTreeMap<String, Vec<u8>>;

/// The point at which an operation is interrupted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum InterruptPoint {
    /// Before it begins.
    Before,
    /// In the middle of an append; before any other operation.
    Half,
    /// After it is done, but before it returns.
    After,
}

const CUTS: [InterruptPoint; 3] = [InterruptPoint::Before, InterruptPoint::Half, InterruptPoint::After];

#[derive(Debug, Default)]
struct Inode {
    written: Vec<u8>,
    synced: Vec<u8>,
}

/// A planned failure of the disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Failure {
    #[default]
    None,
    /// The disk fails after this number of points at which an operation can be interrupted. `power`: the page cache is
    /// lost too.
    Due { points: u32, power: bool },
    /// The disk has failed: all operations return errors.
    Failed { power: bool },
}

#[derive(Debug, Default)]
struct State {
    inodes: Vec<Inode>,
    names: BTreeMap<String, usize>,
    durable_names: BTreeMap<String, usize>,
    failure: Failure,
    /// Whether something became durable since the failure was planned.
    committed: bool,
    /// Whether a file was renamed, and the new name is not durable yet.
    renamed: bool,
}

/// The disk. Clones are the same disk.
#[derive(Clone, Debug)]
pub(super) struct MemoryDisk {
    state: Arc<Mutex<State>>,
    journal: Journal,
}

impl MemoryDisk {
    pub(super) fn new(journal: Journal) -> Self {
        Self { state: Arc::default(), journal }
    }

    /// A disk with these files.
    pub(super) fn with_files(image: Image) -> Self {
        let disk = Self::new(Journal::default());
        let mut state = lock(&disk.state);
        for (name, synced) in image {
            let inode = state.inodes.len();
            state.names.insert(name, inode);
            state.inodes.push(Inode { written: synced.clone(), synced });
        }
        state.durable_names = state.names.clone();
        drop(state);
        disk
    }

    /// The files after a crash that loses the page cache.
    pub(super) fn image(&self) -> Image {
        lock(&self.state).image()
    }

    /// Plans a failure during the next write; see [`TestHost::fail_next_write`](super::TestHost::fail_next_write).
    pub(super) fn fail_next_write(&self, number: u32) {
        let mut state = lock(&self.state);
        state.failure = Failure::Due { points: number / 2, power: number % 2 == 1 };
        state.committed = false;
    }

    /// Whether a planned failure has happened, or a write was complete before it.
    pub(super) fn failure_is_over(&self) -> bool {
        let state = lock(&self.state);
        matches!(state.failure, Failure::Failed { .. }) || state.failure != Failure::None && state.committed
    }

    /// The process ends. Data that was not synced is lost if the failure includes the power.
    pub(super) fn crash(&self) {
        let state = &mut *lock(&self.state);
        let power = matches!(state.failure, Failure::Failed { power: true });
        state.failure = Failure::None;
        if power {
            state.names = state.durable_names.clone();
            for inode in &mut state.inodes {
                inode.written = inode.synced.clone();
            }
        }
    }

    /// A new process starts. All data that survived is durable.
    pub(super) fn open(&self) {
        let state = &mut *lock(&self.state);
        state.durable_names = state.names.clone();
        for inode in &mut state.inodes {
            inode.synced = inode.written.clone();
        }
    }

    /// Flips a bit in the first half of the log, or of the snapshot if the log is empty.
    pub(super) fn damage(&self) -> bool {
        let state = &mut *lock(&self.state);
        // The name of the log comes first.
        for inode in state.names.values() {
            let Some(Inode { written, .. }) = state.inodes.get_mut(*inode) else { continue };
            let middle = written.len() / 4;
            if let Some(byte) = written.get_mut(middle) {
                *byte ^= 1;
                return true;
            }
        }
        false
    }

    /// Does an operation, or interrupts it.
    fn operate(
        &self,
        operation: impl FnOnce(&mut State, Option<InterruptPoint>) -> io::Result<()>,
    ) -> io::Result<()> {
        let mut state = lock(&self.state);
        let gone = || io::Error::other("the disk is gone");
        match state.failure {
            Failure::Failed { .. } => Err(gone()),
            Failure::Due { points, power } => match CUTS.get(points as usize) {
                Some(cut) => {
                    state.failure = Failure::Failed { power };
                    operation(&mut state, Some(*cut)).and(Err(gone()))
                }
                None => {
                    state.failure = Failure::Due { points: points - CUTS.len() as u32, power };
                    operation(&mut state, None)
                }
            },
            Failure::None => operation(&mut state, None),
        }
    }

    /// Like [`operate`](Self::operate), for atomic operations.
    fn atomic(&self, operation: impl FnOnce(&mut State) -> io::Result<()>) -> io::Result<()> {
        self.operate(|state, cut| {
            if matches!(cut, None | Some(InterruptPoint::After)) { operation(state) } else { Ok(()) }
        })
    }

    /// Records that data became durable. Creating and truncating files does not count.
    fn note_durable(&self, state: &mut State) {
        state.committed = true;
        lock(&self.journal).push(RawEvent::Durable(state.image()));
    }
}

impl State {
    fn image(&self) -> Image {
        let synced = |(name, inode): (&String, &usize)| (name.clone(), self.inodes[*inode].synced.clone());
        self.durable_names.iter().map(synced).collect()
    }

    fn inode(&mut self, file: &str) -> io::Result<&mut Inode> {
        let inode = self.names.get(file).and_then(|inode| self.inodes.get_mut(*inode));
        inode.ok_or_else(|| io::ErrorKind::NotFound.into())
    }
}

impl Disk for MemoryDisk {
    fn list(&mut self) -> io::Result<Vec<String>> {
        Ok(lock(&self.state).names.keys().cloned().collect())
    }

    fn read(&mut self, file: &str) -> io::Result<Vec<u8>> {
        lock(&self.state).inode(file).map(|inode| inode.written.clone())
    }

    fn create(&mut self, file: &str) -> io::Result<()> {
        self.atomic(|state| {
            state.names.insert(file.to_owned(), state.inodes.len());
            state.inodes.push(Inode::default());
            Ok(())
        })
    }

    fn append(&mut self, file: &str, bytes: &[u8]) -> io::Result<()> {
        self.operate(|state, cut| {
            let length = match cut {
                Some(InterruptPoint::Before) => 0,
                Some(InterruptPoint::Half) => bytes.len() / 2,
                Some(InterruptPoint::After) | None => bytes.len(),
            };
            state.inode(file)?.written.extend_from_slice(&bytes[..length]);
            Ok(())
        })
    }

    fn sync(&mut self, file: &str) -> io::Result<()> {
        self.atomic(|state| {
            let inode = state.inode(file)?;
            let grown = inode.written.len() > inode.synced.len();
            inode.synced.clone_from(&inode.written);
            if grown {
                self.note_durable(state);
            }
            Ok(())
        })
    }

    fn truncate(&mut self, file: &str, length: u64) -> io::Result<()> {
        self.atomic(|state| {
            state.inode(file)?.written.truncate(usize::try_from(length).unwrap_or(usize::MAX));
            Ok(())
        })
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        self.atomic(|state| {
            let inode = state.names.remove(from).ok_or(io::ErrorKind::NotFound)?;
            state.names.insert(to.to_owned(), inode);
            state.renamed = true;
            Ok(())
        })
    }

    fn remove(&mut self, file: &str) -> io::Result<()> {
        self.atomic(|state| state.names.remove(file).map(drop).ok_or_else(|| io::ErrorKind::NotFound.into()))
    }

    fn sync_directory(&mut self) -> io::Result<()> {
        self.atomic(|state| {
            state.durable_names = state.names.clone();
            if std::mem::take(&mut state.renamed) {
                self.note_durable(state);
            }
            Ok(())
        })
    }
}
