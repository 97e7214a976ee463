//! Durable storage: an append-only log of records, and snapshots that replace it.
//!
//! The directory holds one *generation* of files: `log-G`, a sequence of frames containing one JSON record
//! each, and `snapshot-G`, a single frame containing the node's state. Generation 0 has no snapshot.
//!
//! Taking a snapshot starts the next generation. The remaining records are written to `log-G` and synced, and
//! the state is written to `snapshot-G.tmp`, synced, and renamed to `snapshot-G`. The rename is the commit
//! point. Files from other generations are left behind only by a crash, and are removed.
//!
//! Write-behind records stay in process memory until the next commit, so `kill -9` loses them just as a power
//! loss would.
//!
//! A crash during a write leaves a torn frame at the end of the log, which is truncated with a warning.
//! Damage earlier in the log, a damaged snapshot and a missing file are errors; they are never treated as "no
//! state". There are two limitations: a flipped bit in the last record looks like a torn write, and a power
//! loss that drops an earlier page of a write but keeps a later one is reported as damage.

mod disk;
mod error;
mod frame;
mod generation;
#[cfg(test)]
mod tests;

use std::io;

pub use disk::{Directory, Disk};
pub use error::StorageError;
use frame::FrameRead;
use generation::{Generations, log_name, snapshot_name, temporary_name};
use ordalia_node::RecoveredState;
use ordalia_node::process::Payload;

/// The durable state of one node.
#[derive(Debug)]
pub struct Storage<D> {
    disk: D,
    generation: u64,
    log: String,
    /// Frames that are not written yet, in order.
    staged: Vec<u8>,
    /// The number of bytes of `staged` that the next commit must make durable.
    required: usize,
    /// The frame of a snapshot, which replaces everything before `staged`.
    snapshot: Option<Vec<u8>>,
    /// The number of fsync calls for files and the directory.
    fsyncs: u64,
}

impl<D: Disk> Storage<D> {
    /// Opens the durable state, creating it if it does not exist. `parse` deserializes a record from JSON.
    ///
    /// # Errors
    /// Fails if the state is damaged or the file system returns an error.
    pub fn open<R>(
        disk: D,
        parse: impl Fn(&str) -> serde_json::Result<R>,
    ) -> Result<(Self, RecoveredState<R>), StorageError> {
        let mut disk = disk;
        let names = disk.list().map_err(|source| failed(&disk, "list the directory of", "log-0", source))?;
        let found = Generations::new(&names);
        let generation = found.committed();
        let log = log_name(generation);
        let staged = Vec::new();
        let required = 0;
        let snapshot = None;
        let fsyncs = 0;
        let mut storage = Self { disk, generation, log, staged, required, snapshot, fsyncs };
        if found.is_empty() {
            storage.create_first_log()?;
            return Ok((storage, RecoveredState::default()));
        }
        found.check().map_err(|(file, because)| StorageError::Missing {
            file: storage.disk.describe(&file),
            because,
        })?;
        let snapshot = if generation > 0 { Some(storage.read_snapshot()?) } else { None };
        let records = storage.read_log(parse)?;
        for file in found.left_over(&names) {
            storage.disk.remove(&file).map_err(|source| failed(&storage.disk, "remove", &file, source))?;
        }
        Ok((storage, RecoveredState { snapshot, records }))
    }

    /// Returns a mutable reference to the underlying disk.
    pub fn disk_mut(&mut self) -> &mut D {
        &mut self.disk
    }

    /// Returns the number of fsync calls so far, including calls made while opening the storage.
    pub fn fsyncs(&self) -> u64 {
        self.fsyncs
    }

    /// Stages a record. It becomes durable after [`require_commit`](Storage::require_commit) and
    /// [`commit`](Storage::commit).
    ///
    /// # Errors
    /// Fails if the record cannot be serialized or is too long.
    pub fn stage(&mut self, record: &Payload) -> Result<(), StorageError> {
        let start = frame::begin(&mut self.staged);
        record.write_json(&mut self.staged).map_err(StorageError::Encode)?;
        frame::seal(&mut self.staged, start).map_err(|bytes| StorageError::TooLong { bytes })
    }

    /// Requires the next commit to make all records staged so far durable.
    pub fn require_commit(&mut self) {
        self.required = self.staged.len();
    }

    /// Replaces all existing records with a snapshot and the records that follow it. The next commit makes
    /// them durable.
    ///
    /// # Errors
    /// Fails for the same reasons as [`stage`](Storage::stage).
    pub fn stage_snapshot(&mut self, state: &[u8], records: &[Payload]) -> Result<(), StorageError> {
        let mut snapshot = Vec::with_capacity(state.len() + frame::HEADER);
        let start = frame::begin(&mut snapshot);
        snapshot.extend_from_slice(state);
        frame::seal(&mut snapshot, start).map_err(|bytes| StorageError::TooLong { bytes })?;
        self.snapshot = Some(snapshot);
        self.staged.clear();
        for record in records {
            self.stage(record)?;
        }
        self.require_commit();
        Ok(())
    }

    /// Returns whether a commit is required.
    pub fn needs_commit(&self) -> bool {
        self.required > 0 || self.snapshot.is_some()
    }

    /// Makes the required records durable, either with one write and one fsync or by starting a new
    /// generation.
    ///
    /// # Errors
    /// Fails if the file system returns an error. The storage must not be used afterwards, because its
    /// durable state is unknown.
    pub fn commit(&mut self) -> Result<(), StorageError> {
        if let Some(snapshot) = self.snapshot.take() {
            self.begin_generation(&snapshot)?;
        } else if self.required > 0 {
            let log = self.log.as_str();
            let written = self.disk.append(log, &self.staged[..self.required]);
            written.map_err(|source| failed(&self.disk, "write to", log, source))?;
            self.fsyncs += 1;
            self.disk.sync(log).map_err(|source| failed(&self.disk, "sync", log, source))?;
        }
        self.staged.drain(..self.required);
        self.required = 0;
        Ok(())
    }

    /// Writes the log and the snapshot of the next generation, and commits them by the rename.
    fn begin_generation(&mut self, snapshot: &[u8]) -> Result<(), StorageError> {
        let next = self.generation + 1;
        let log = log_name(next);
        self.write_whole(&log, None)?;
        self.write_whole(&temporary_name(next), Some(snapshot))?;
        // The name of the log must be durable before the name of the snapshot.
        self.sync_directory()?;
        let from = temporary_name(next);
        let to = snapshot_name(next);
        self.disk.rename(&from, &to).map_err(|source| failed(&self.disk, "rename", &from, source))?;
        self.sync_directory()?;
        let old = (self.log.clone(), snapshot_name(self.generation), self.generation);
        self.generation = next;
        self.log = log;
        self.remove_superseded(&old.0);
        if old.2 > 0 {
            self.remove_superseded(&old.1);
        }
        Ok(())
    }

    /// Creates a file with the given bytes, or with the staged records, and syncs it.
    fn write_whole(&mut self, file: &str, bytes: Option<&[u8]>) -> Result<(), StorageError> {
        let bytes = bytes.unwrap_or(&self.staged[..self.required]);
        self.disk.create(file).map_err(|source| failed(&self.disk, "create", file, source))?;
        let written = self.disk.append(file, bytes);
        written.map_err(|source| failed(&self.disk, "write to", file, source))?;
        self.fsyncs += 1;
        self.disk.sync(file).map_err(|source| failed(&self.disk, "sync", file, source))
    }

    /// Removes a file of an older generation. If this fails, the next start tries again.
    fn remove_superseded(&mut self, file: &str) {
        if let Err(error) = self.disk.remove(file) {
            tracing::warn!(file = self.disk.describe(file), %error, "a superseded file could not be removed");
        }
    }

    fn sync_directory(&mut self) -> Result<(), StorageError> {
        self.fsyncs += 1;
        let synced = self.disk.sync_directory();
        synced.map_err(|source| failed(&self.disk, "sync the directory of", &self.log, source))
    }

    fn create_first_log(&mut self) -> Result<(), StorageError> {
        let created = self.disk.create(&self.log);
        created.map_err(|source| failed(&self.disk, "create", &self.log, source))?;
        self.sync_directory()
    }

    fn read_file(&mut self, file: &str) -> Result<Vec<u8>, StorageError> {
        self.disk.read(file).map_err(|source| failed(&self.disk, "read", file, source))
    }

    fn read_snapshot(&mut self) -> Result<Vec<u8>, StorageError> {
        let file = snapshot_name(self.generation);
        let bytes = self.read_file(&file)?;
        let problem = match frame::read(&bytes, 0) {
            FrameRead::Frame { payload, next } if next == bytes.len() => return Ok(payload.to_vec()),
            FrameRead::Frame { next, .. } => format!("expected {next} bytes, found {}", bytes.len()),
            FrameRead::End => "the file is empty".to_owned(),
            FrameRead::Short(problem) | FrameRead::Broken(problem) => problem,
        };
        Err(StorageError::Damaged { file: self.disk.describe(&file), offset: 0, problem })
    }

    /// Reads all records, and truncates a torn one at the end.
    fn read_log<R>(&mut self, parse: impl Fn(&str) -> serde_json::Result<R>) -> Result<Vec<R>, StorageError> {
        let log = self.log.clone();
        let bytes = self.read_file(&log)?;
        let damaged = |disk: &D, offset: usize, problem: String| StorageError::Damaged {
            file: disk.describe(&log),
            offset: offset as u64,
            problem,
        };
        let mut records = Vec::new();
        let mut offset = 0;
        loop {
            match frame::read(&bytes, offset) {
                FrameRead::Frame { payload, next } => {
                    let record = str::from_utf8(payload).map_err(serde::de::Error::custom).and_then(&parse);
                    let record = record.map_err(|error| {
                        damaged(&self.disk, offset, format!("expected a valid record for this node: {error}"))
                    })?;
                    records.push(record);
                    offset = next;
                }
                FrameRead::End => return Ok(records),
                FrameRead::Short(problem) | FrameRead::Broken(problem) => {
                    // This is a torn write or a damaged length. It is damage if complete records follow.
                    if frame::any_frame_from(&bytes, offset + 1) {
                        let problem = format!("{problem}, and complete records follow");
                        return Err(damaged(&self.disk, offset, problem));
                    }
                    self.truncate(offset, bytes.len(), &problem)?;
                    return Ok(records);
                }
            }
        }
    }

    /// Removes a torn record at the end of the log.
    fn truncate(&mut self, offset: usize, length: usize, problem: &str) -> Result<(), StorageError> {
        let log = self.log.as_str();
        tracing::warn!(
            file = self.disk.describe(log),
            offset,
            bytes = length - offset,
            problem,
            "discarding a torn record at the end of the log"
        );
        let truncated = self.disk.truncate(log, offset as u64);
        truncated.map_err(|source| failed(&self.disk, "truncate", log, source))?;
        self.fsyncs += 1;
        self.disk.sync(log).map_err(|source| failed(&self.disk, "sync", log, source))
    }
}

fn failed<D: Disk>(disk: &D, action: &'static str, file: &str, source: io::Error) -> StorageError {
    StorageError::Io { action, file: disk.describe(file), source }
}
