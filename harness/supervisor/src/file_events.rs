//! Reports what a node does with its data files, and what a power loss takes back.

use std::fmt;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;

/// An operation on a file in the data directory. It is reported just before it takes effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObservedCall {
    /// The path within the data directory. Empty for a sync of the whole file system.
    pub path: PathBuf,
    /// The inode number. `None` if the call concerns all files, or a directory entry.
    pub inode: Option<u64>,
    /// What happens to the file.
    pub change: FileChange,
}

/// The kinds of [`ObservedCall`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileChange {
    /// A write.
    Write {
        /// The position in the file.
        offset: u64,
        /// The number of bytes written.
        length: u64,
        /// Up to a mebibyte of those. Empty for an asynchronous write, or a copy from another file.
        bytes: Vec<u8>,
        /// Whether the call also syncs them.
        is_synced: bool,
        /// Whether a fault makes the call fail.
        has_failed: bool,
    },
    /// A sync.
    Sync {
        /// Whether a fault makes the call fail.
        has_failed: bool,
    },
    /// A truncation to this length.
    Truncate(u64),
    /// A power loss has undone a change.
    Discard {
        /// Whether the change was to the directory entry rather than to the contents.
        is_entry: bool,
        /// A part of the file before the power loss.
        before: Vec<u8>,
        /// The same part afterwards.
        after: Vec<u8>,
    },
}

/// The most that is copied of one write, or of one file at a power loss.
pub(crate) const MAX_OBSERVED_BYTES: u64 = 1 << 20;

/// The receiver of the reports, if there is one.
#[derive(Default)]
pub(crate) struct FileObserver(pub Option<Box<dyn FnMut(ObservedCall) + Send>>);

impl FileObserver {
    pub(crate) fn is_set(&self) -> bool {
        self.0.is_some()
    }

    pub(crate) fn report(&mut self, path: PathBuf, inode: Option<u64>, change: FileChange) {
        if let Some(observer) = &mut self.0 {
            observer(ObservedCall { path, inode, change });
        }
    }
}

impl fmt::Debug for FileObserver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("FileObserver").field(&self.is_set()).finish()
    }
}

/// Reads up to `length` bytes at an offset. The result only explains a finding, so an error gives no bytes.
pub(crate) fn read_part(file: &File, offset: u64, length: u64) -> Vec<u8> {
    let mut bytes = vec![0; length as usize];
    let read = file.read_at(&mut bytes, offset).unwrap_or(0);
    bytes.truncate(read);
    bytes
}
