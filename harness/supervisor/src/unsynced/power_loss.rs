//! Simulates a power loss by applying the undo log, and reports what was lost.

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use super::UnsyncedChanges;
use super::file::{Resizes, UndoScope, UnsyncedFile};
use super::names::UndoneNameChanges;
use super::snapshot::Snapshot;
use crate::data::{Entry, Inode};

/// The maximum number of files in each of [`PowerLossReport`]'s lists.
const MAX_NAMED: usize = 8;

/// Selects which unsynced data a power loss discards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DataLossMode {
    /// All unsynced data.
    Everything,
    /// A randomly chosen write and all later writes.
    Suffix,
    /// The end of the last write to each file, starting at a random 512-byte boundary.
    Torn,
    /// Each 4096-byte block, with probability one half. A lost block at the end of a file is filled with
    /// zeros.
    Blocks,
    /// The growth of each file. Overwrites of its durable part are kept, even those that came later.
    Growth,
    /// All unsynced data in files whose last sync failed, and what earlier syncs failed to write. Linux does not retry writing
    /// such data, so the other modes discard it too.
    OfFailedSyncs,
}

/// Describes the data that a power loss discarded.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PowerLossReport {
    /// The number of written bytes that were lost.
    pub bytes: u64,
    /// The number of files that lost data.
    pub files: usize,
    /// The number of bytes lost by the most affected files, keyed by path within the data directory.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub largest: BTreeMap<String, u64>,
    /// The offsets that the unsynced writes spanned in each file of `largest`. Memory-mapped files have no entry.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub ranges: BTreeMap<String, Range<u64>>,
    /// The number of writes of which only the beginning was kept.
    #[serde(default)]
    pub torn: usize,
    /// The number of creations, renames and removals that were undone.
    pub names: usize,
    /// Some of those changes, keyed by path within the data directory.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub entries: BTreeMap<String, EntryChange>,
    /// The number of writes observed while the node was [ready](crate::Supervisor::note_ready), plus the
    /// number of files that it currently maps or has moved into the data directory. Zero means that the node
    /// stores its data elsewhere.
    pub writes_seen: u64,
    /// Why a call made since the last power loss could not be inspected. That call was treated as syncing
    /// everything.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unseen: Option<String>,
    /// The files that may have kept unsynced data, keyed by path within the data directory, each with an
    /// explanation.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub unfollowed: BTreeMap<String, String>,
    /// Unsynced changes that survived because they cannot be undone, such as `the truncation of journal`. A
    /// real disk may also keep them, so the power loss is realistic, but it does not show that the node
    /// tolerates losing them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept: Vec<String>,
}

/// A change to a directory entry that a power loss has undone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EntryChange {
    /// The entry was new, and has vanished.
    Creation,
    /// The entry had replaced another file, which is back.
    Replacement,
    /// The entry was renamed to this path, and has its old name again.
    Rename,
    /// The entry was removed, and is back.
    Removal,
}

impl PowerLossReport {
    fn add_kept(&mut self, change: String) {
        if self.kept.len() < MAX_NAMED {
            self.kept.push(change);
        }
    }

    fn add_unfollowed(&mut self, path: &str, why: &str) {
        if self.unfollowed.len() < MAX_NAMED {
            self.unfollowed.insert(path.to_owned(), why.to_owned());
        }
    }
}

/// The paths of each inode in the data directory.
type Paths = HashMap<Inode, Vec<String>>;

/// A file that a power loss may change, with one of its paths. A removed file has none, but it may come back.
type Victim<'a> = (UnsyncedFile, Option<&'a String>);

impl UnsyncedChanges {
    /// See [`Supervisor::lose_power`](crate::Supervisor::lose_power).
    pub(crate) fn lose(
        &mut self,
        loss: DataLossMode,
        with_names: bool,
        seed: u64,
    ) -> io::Result<PowerLossReport> {
        // No process runs, so all writes have returned.
        for caller in Vec::from_iter(self.syncing.keys().copied()) {
            self.note_return(caller);
        }
        let entries = self.data.entries()?;
        let paths = paths_of(&entries);
        let mut lost = PowerLossReport { writes_seen: self.writes_when_ready, ..PowerLossReport::default() };
        let victims = self.take_victims(loss, &paths, &mut lost)?;
        let mut contents = Snapshot::new(self.data.path(), &self.observer);
        for (file, path) in &victims {
            if let Some(path) = path {
                contents.add_unsynced(file, Path::new(path));
            }
        }
        undo(&victims, loss, self.resizes, seed, &mut lost)?;
        contents.report_changes(&mut self.observer, false);
        if loss == DataLossMode::Everything {
            self.resizes = if self.resizes == Resizes::All { Resizes::Last } else { Resizes::All };
        }
        // After a failed sync the power stays on, so all else remains unsynced.
        if loss == DataLossMode::OfFailedSyncs {
            return Ok(lost);
        }
        for (inode, why) in self.unfollowed.take() {
            if let Some(path) = paths.get(&inode).and_then(|paths| paths.first()) {
                lost.writes_seen += 1;
                lost.add_unfollowed(path, &why);
            }
        }
        lost.unseen = self.unseen.take();
        let mut displaced = Snapshot::new(self.data.path(), &self.observer);
        let names = match &mut self.names {
            Some(names) if with_names => names.undo(&self.data, &entries, &mut displaced),
            _ => Ok(UndoneNameChanges::default()),
        };
        displaced.report_changes(&mut self.observer, true);
        self.mapped_for_reading.clear();
        self.declare_durable();
        let names = names?;
        lost.names = names.count;
        let changes = names.changes.into_iter().take(MAX_NAMED);
        lost.entries = changes.map(|(path, change)| (path.display().to_string(), change)).collect();
        for path in names.replaced_directories {
            lost.add_kept(format!("the replacement of the directory {}", path.display()));
        }
        Ok(lost)
    }

    /// Removes the logs affected by a power loss, and returns the ones for files that belong exclusively to
    /// the node.
    fn take_victims<'a>(
        &mut self,
        loss: DataLossMode,
        paths: &'a Paths,
        lost: &mut PowerLossReport,
    ) -> io::Result<Vec<Victim<'a>>> {
        let mut victims = Vec::new();
        for (inode, file) in std::mem::take(&mut self.files) {
            if loss == DataLossMode::OfFailedSyncs && !file.has_failed_sync() {
                self.files.insert(inode, file);
                continue;
            }
            self.bytes -= file.bytes();
            let names = paths.get(&inode).map_or(&[][..], Vec::as_slice);
            if !file.has_changes() || names.is_empty() && !file.is_data {
                continue;
            }
            if file.has_kept_truncation
                && let Some(path) = names.first()
            {
                lost.add_kept(format!("the truncation of {path}"));
            }
            if file.has_kept_failure
                && !file.has_last_sync_failed
                && let Some(path) = names.first()
            {
                lost.add_kept(format!("the data that a sync failed to write to the mapped file {path}"));
            }
            // Memory stores cannot be counted, and writes outside the data directory were not counted.
            lost.writes_seen += u64::from(file.is_mapped() || !file.is_data);
            if file.metadata()?.nlink() == names.len() as u64 {
                victims.push((file, names.first()));
            } else if let Some(path) = names.first() {
                lost.add_unfollowed(path, "it also has a hard link outside the data directory");
            }
        }
        Ok(victims)
    }
}

fn paths_of(entries: &[Entry]) -> Paths {
    let mut paths = Paths::new();
    for entry in entries {
        paths.entry(Inode::new(&entry.metadata)).or_default().push(entry.path.display().to_string());
    }
    paths
}

/// Changes the files, and adds their losses to the record.
fn undo(
    victims: &[Victim<'_>],
    loss: DataLossMode,
    resizes: Resizes,
    seed: u64,
    lost: &mut PowerLossReport,
) -> io::Result<()> {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let writes = Vec::from_iter(victims.iter().flat_map(|(file, _)| file.writes()));
    let first_lost = writes.choose(&mut rng).copied().unwrap_or(0);
    let mut losses = Vec::new();
    for (file, path) in victims {
        let bytes = file.undo(match loss {
            _ if file.has_last_sync_failed => UndoScope::Everything(resizes),
            DataLossMode::Everything => UndoScope::Everything(resizes),
            DataLossMode::OfFailedSyncs => UndoScope::Unwritten,
            DataLossMode::Suffix => UndoScope::From(first_lost),
            DataLossMode::Torn => UndoScope::Torn(rng.random()),
            DataLossMode::Blocks => UndoScope::Blocks(rng.random()),
            DataLossMode::Growth => UndoScope::Growth,
        })?;
        if loss == DataLossMode::Torn && (1..file.last_write_bytes()).contains(&bytes) {
            lost.torn += 1;
        }
        if bytes > 0
            && let Some(path) = *path
        {
            losses.push((bytes, path, file.written_range()));
        }
    }
    losses.sort_by_key(|(bytes, path, _)| std::cmp::Reverse((*bytes, *path)));
    lost.bytes = losses.iter().map(|(bytes, ..)| bytes).sum();
    lost.files = losses.len();
    for (bytes, path, range) in losses.into_iter().take(MAX_NAMED) {
        lost.largest.insert(path.clone(), bytes);
        lost.ranges.extend(range.map(|range| (path.clone(), range)));
    }
    Ok(())
}
