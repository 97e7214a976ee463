//! The disk of one host: a file system in memory that knows what has been synced.
//!
//! As in Linux, a file is an inode, and names and open handles refer to it. turmoil's own file system
//! identifies a file by its path, which mixes up the contents of files that are renamed, replaced or removed.
//!
//! Permissions are recorded but not enforced, the disk never fills up, and a power loss does not revert
//! timestamps or permissions.

mod contents;
mod directories;
mod inode;
mod mount;
mod names;
mod paths;

use std::collections::BTreeMap;
use std::io::Error;
use std::sync::Arc;

pub(crate) use inode::{Inode, InodeId, Kind};
pub(crate) use mount::{MARKERS, SharedDisk, current};
use names::Names;
pub(crate) use paths::LastLink;

const ROOT: InodeId = 1;

/// All files and directories of a host.
#[derive(Clone)]
pub(crate) struct Disk {
    inodes: BTreeMap<InodeId, Inode>,
    last_id: InodeId,
    names: Names,
}

impl Disk {
    fn new() -> Self {
        let inodes = BTreeMap::from([(ROOT, Inode::new(Kind::Directory, 0o755))]);
        Self { inodes, last_id: ROOT, names: Names::default() }
    }

    pub(crate) fn inode(&self, id: InodeId) -> &Inode {
        &self.inodes[&id]
    }

    pub(crate) fn inode_mut(&mut self, id: InodeId) -> &mut Inode {
        self.inodes.get_mut(&id).expect("an inode exists while it has a name or a handle")
    }

    /// The number of names that an inode has.
    pub(crate) fn links(&self, id: InodeId) -> u64 {
        self.names.links(id)
    }

    /// Makes a file's contents or a directory's entries durable, along with the name that it was created with.
    pub(crate) fn sync(&mut self, id: InodeId) {
        self.inode_mut(id).sync();
        if self.names.sync(id) {
            self.free_unused_inodes();
        }
    }

    fn lose_power(&mut self) {
        self.names.revert();
        self.inodes.values_mut().for_each(Inode::revert);
        self.free_unused_inodes();
    }

    fn free_unused_inodes(&mut self) {
        let named = self.names.inodes();
        self.inodes
            .retain(|id, inode| *id == ROOT || named.contains(id) || Arc::strong_count(&inode.pin) > 1);
    }
}

/// The error that Linux reports with this `errno`.
pub(crate) fn errno(code: i32) -> Error {
    Error::from_raw_os_error(code)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn a_removed_file_is_freed_once_no_handle_or_power_loss_can_reach_it() -> std::io::Result<()> {
        let mut disk = Disk::new();
        let mut create = |path| disk.create(Path::new(path), LastLink::Keep, Kind::File, 0o644);
        let closed = create("/closed")?;
        let open = create("/open")?;
        let _handle = Arc::clone(&disk.inode(open).pin);
        disk.sync(ROOT);
        disk.remove_file(Path::new("/closed"))?;
        disk.remove_file(Path::new("/open"))?;
        disk.free_unused_inodes();
        assert!(disk.inodes.contains_key(&closed));
        disk.sync(ROOT);
        assert_eq!(Vec::from_iter(disk.inodes.into_keys()), [ROOT, open]);
        Ok(())
    }
}
