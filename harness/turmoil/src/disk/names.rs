//! Directory entries, and which changes to them are durable.
//!
//! A change becomes durable as a whole, so a power loss never leaves a renamed file with both names or with
//! neither. It also takes along the earlier changes that it depends on, as a journal would. For example, a new
//! `log` cannot be durable before the rename that moved the old `log` away. All other changes stay volatile.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;

use super::InodeId;

/// A directory, and a name in it.
pub(super) type Entry = (InodeId, OsString);

/// The effect of one creation, link, rename or removal.
#[derive(Clone, Default)]
pub(super) struct Change {
    /// The new inode of each affected entry, or `None` if the entry is removed.
    pub(super) edits: Vec<(Entry, Option<InodeId>)>,
    /// The affected entries, and those that lead to them from the root.
    pub(super) route: Vec<Entry>,
    pub(super) creates: Option<InodeId>,
    /// The inode that loses a name without getting another.
    pub(super) unlinks: Option<InodeId>,
}

impl Change {
    fn apply(&self, entries: &mut BTreeMap<Entry, InodeId>) {
        for (entry, inode) in &self.edits {
            match inode {
                Some(inode) => entries.insert(entry.clone(), *inode),
                None => entries.remove(entry),
            };
        }
    }

    fn is_synced_with(&self, id: InodeId) -> bool {
        self.creates == Some(id) || self.edits.iter().any(|((directory, _), _)| *directory == id)
    }
}

/// What the changes that become durable assume about earlier ones.
#[derive(Default)]
struct Dependencies {
    entries: BTreeSet<Entry>,
    /// Without the earlier changes, these could take files with them that were moved or linked elsewhere.
    unlinked: BTreeSet<InodeId>,
}

impl Dependencies {
    fn add(&mut self, change: &Change) {
        self.entries.extend(change.route.iter().cloned());
        self.unlinked.extend(change.unlinks);
    }

    fn include(&self, earlier: &Change) -> bool {
        earlier.edits.iter().any(|(entry, inode)| {
            self.entries.contains(entry)
                || self.unlinked.contains(&entry.0)
                || inode.is_some_and(|inode| self.unlinked.contains(&inode))
        })
    }
}

#[derive(Clone, Default)]
pub(super) struct Names {
    current: BTreeMap<Entry, InodeId>,
    durable: BTreeMap<Entry, InodeId>,
    /// The changes from `durable` to `current`, oldest first.
    volatile: Vec<Change>,
}

impl Names {
    pub(super) fn get(&self, entry: &Entry) -> Option<InodeId> {
        self.current.get(entry).copied()
    }

    pub(super) fn list(&self, directory: InodeId) -> impl Iterator<Item = &OsString> {
        let range = (directory, OsString::new())..(directory + 1, OsString::new());
        self.current.range(range).map(|((_, name), _)| name)
    }

    pub(super) fn links(&self, id: InodeId) -> u64 {
        self.current.values().filter(|inode| **inode == id).count() as u64
    }

    /// The inodes that have a name now, or may have one after a power loss.
    pub(super) fn inodes(&self) -> BTreeSet<InodeId> {
        let volatile = self.volatile.iter().flat_map(|change| &change.edits).filter_map(|(_, inode)| *inode);
        self.durable.values().copied().chain(volatile).collect()
    }

    pub(super) fn change(&mut self, change: Change) {
        change.apply(&mut self.current);
        self.volatile.push(change);
    }

    /// Makes the creation of an inode durable, and all changes in it if it is a directory. Returns whether an
    /// inode has lost a name for good.
    pub(super) fn sync(&mut self, id: InodeId) -> bool {
        let mut dependencies = Dependencies::default();
        let mut synced = Vec::new();
        for change in std::mem::take(&mut self.volatile).into_iter().rev() {
            if change.is_synced_with(id) || dependencies.include(&change) {
                dependencies.add(&change);
                synced.push(change);
            } else {
                self.volatile.push(change);
            }
        }
        self.volatile.reverse();
        for change in synced.iter().rev() {
            change.apply(&mut self.durable);
        }
        !dependencies.unlinked.is_empty()
    }

    pub(super) fn revert(&mut self) {
        self.current = self.durable.clone();
        self.volatile.clear();
    }
}
