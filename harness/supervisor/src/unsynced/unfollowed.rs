//! Files whose unsynced changes a power loss cannot fully undo. A test proves nothing about the durability of
//! these files.

use std::collections::BTreeMap;
use std::path::Path;

use super::pinned::PinnedInode;
use crate::data::Inode;

#[derive(Debug)]
struct Reason {
    /// It keeps the number of the inode from being used for another file.
    pinned: PinnedInode,
    why: String,
    /// A sync does not help a mapped file, because the next store is not seen either.
    is_mapped: bool,
}

/// The files that need an undo log but have none.
#[derive(Debug, Default)]
pub(super) struct UnfollowedFiles(BTreeMap<Inode, Reason>);

impl UnfollowedFiles {
    /// Adds the file at a path. `why` is a sentence about "it".
    pub(super) fn add(&mut self, path: &Path, is_mapped: bool, why: String) {
        self.0.retain(|_, reason| reason.pinned.has_name());
        // If the path is gone, its thread was killed before the call was carried out.
        let Ok(pinned) = PinnedInode::new(path) else { return };
        let is_mapped = is_mapped || self.is_mapped(pinned.inode.number);
        self.0.insert(pinned.inode, Reason { pinned, why, is_mapped });
    }

    /// Whether the inode with this number is among them, and mapped.
    pub(super) fn is_mapped(&self, number: u64) -> bool {
        self.0.iter().any(|(inode, reason)| inode.number == number && reason.is_mapped)
    }

    /// Notes that a whole file is synced.
    pub(super) fn sync(&mut self, synced: Inode) {
        self.0.retain(|inode, reason| *inode != synced || reason.is_mapped);
    }

    /// Notes that all files are synced.
    pub(super) fn sync_all(&mut self) {
        self.0.retain(|_, reason| reason.is_mapped);
    }

    /// Removes all files, and returns each with its reason.
    pub(super) fn take(&mut self) -> Vec<(Inode, String)> {
        std::mem::take(&mut self.0).into_iter().map(|(inode, reason)| (inode, reason.why)).collect()
    }
}
