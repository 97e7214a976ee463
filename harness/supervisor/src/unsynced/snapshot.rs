//! Copies the data at risk before a power loss, to report afterwards which bytes were discarded.

use std::fs::File;
use std::ops::Range;
use std::path::{Path, PathBuf};

use super::file::UnsyncedFile;
use crate::FileChange;
use crate::data::Entry;
use crate::file_events::{FileObserver, MAX_OBSERVED_BYTES, read_part};

/// The most that is copied at one power loss, in bytes.
const MAX_SNAPSHOT_BYTES: u64 = 2 * MAX_OBSERVED_BYTES;

/// Copies of the parts of files that a power loss is about to change.
#[derive(Debug)]
pub(super) struct Snapshot<'a> {
    data: &'a Path,
    parts: Vec<Part>,
    /// The number of bytes that may still be copied.
    room: u64,
}

#[derive(Debug)]
struct Part {
    /// The path within the data directory.
    path: PathBuf,
    offset: u64,
    bytes: Vec<u8>,
}

impl<'a> Snapshot<'a> {
    /// Creates an empty snapshot. Without an observer, it stays empty.
    pub(super) fn new(data: &'a Path, observer: &FileObserver) -> Self {
        Self { data, parts: Vec::new(), room: if observer.is_set() { MAX_SNAPSHOT_BYTES } else { 0 } }
    }

    /// Copies the unsynced parts of a file.
    pub(super) fn add_unsynced(&mut self, file: &UnsyncedFile, path: &Path) {
        self.add(path, file.unsynced_ranges());
    }

    /// Copies a file whose directory entry is about to change.
    pub(super) fn add_entry(&mut self, entry: &Entry) {
        if entry.metadata.is_file() {
            self.add(&entry.path, std::iter::once(0..entry.metadata.len()));
        }
    }

    fn add(&mut self, path: &Path, ranges: impl IntoIterator<Item = Range<u64>>) {
        if self.room == 0 {
            return;
        }
        let Ok(file) = File::open(self.data.join(path)) else { return };
        for range in ranges {
            let length = (range.end - range.start).min(MAX_OBSERVED_BYTES).min(self.room);
            let bytes = read_part(&file, range.start, length);
            self.room -= bytes.len() as u64;
            self.parts.push(Part { path: path.to_owned(), offset: range.start, bytes });
        }
    }

    /// Reports the parts that are different now. `is_entry` tells whether directory entries or contents were undone.
    pub(super) fn report_changes(self, observer: &mut FileObserver, is_entry: bool) {
        for Part { path, offset, bytes: before } in self.parts {
            // What has taken the place of a file may be a pipe, whose opening would block.
            let place = self.data.join(&path);
            let is_file = place.symlink_metadata().is_ok_and(|metadata| metadata.is_file());
            let file = if is_file { File::open(place).ok() } else { None };
            let after = file.map(|file| read_part(&file, offset, before.len() as u64)).unwrap_or_default();
            if after != before {
                observer.report(path, None, FileChange::Discard { is_entry, before, after });
            }
        }
    }
}
