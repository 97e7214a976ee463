//! The system calls that list and change directories, with the errors of Linux.

use std::ffi::OsString;
use std::io::Result;
use std::path::Path;

use super::names::Change;
use super::paths::Location;
use super::{Disk, Inode, InodeId, Kind, LastLink, errno};

const UMASK: u32 = 0o022;

impl Disk {
    pub(crate) fn list(&self, path: &Path) -> Result<Vec<OsString>> {
        let directory = self.directory_at(&self.locate(path, LastLink::Follow)?)?;
        Ok(self.names.list(directory).cloned().collect())
    }

    pub(crate) fn create(&mut self, path: &Path, last: LastLink, kind: Kind, mode: u32) -> Result<InodeId> {
        let location = self.vacancy(path, last)?;
        self.last_id += 1;
        let id = self.last_id;
        let edits = vec![(location.entry()?, Some(id))];
        self.inodes.insert(id, Inode::new(kind, mode & 0o7777 & !UMASK));
        self.change(Change { edits, route: location.route, creates: Some(id), unlinks: None });
        Ok(id)
    }

    pub(crate) fn link(&mut self, original: &Path, link: &Path) -> Result<()> {
        let original = self.locate(original, LastLink::Keep)?;
        let id = original.existing()?;
        let link = self.vacancy(link, LastLink::Keep)?;
        if self.inode(id).is_directory() {
            return Err(errno(libc::EPERM));
        }
        let edits = vec![(link.entry()?, Some(id))];
        self.change(Change { edits, route: link.route, ..Change::default() });
        Ok(())
    }

    pub(crate) fn rename(&mut self, from: &Path, to: &Path) -> Result<()> {
        let from = self.locate(from, LastLink::Keep)?;
        let to = self.locate(to, LastLink::Keep)?;
        let id = from.existing()?;
        let edits = vec![(from.entry()?, None), (to.entry()?, Some(id))];
        if to.inode == Some(id) {
            return Ok(());
        }
        if to.route.starts_with(&from.route) {
            return Err(errno(libc::EINVAL));
        }
        if from.route.starts_with(&to.route) {
            return Err(errno(libc::ENOTEMPTY));
        }
        if let Some(replaced) = to.inode {
            self.check_removable(replaced, self.inode(id).is_directory())?;
        }
        self.change(Change {
            edits,
            route: [from.route, to.route].concat(),
            creates: None,
            unlinks: to.inode,
        });
        Ok(())
    }

    pub(crate) fn remove_file(&mut self, path: &Path) -> Result<()> {
        self.remove(path, false)
    }

    pub(crate) fn remove_directory(&mut self, path: &Path) -> Result<()> {
        self.remove(path, true)
    }

    fn remove(&mut self, path: &Path, expects_directory: bool) -> Result<()> {
        let location = self.locate(path, LastLink::Keep)?;
        self.check_removable(location.existing()?, expects_directory)?;
        let edits = vec![(location.entry()?, None)];
        self.change(Change { edits, route: location.route, creates: None, unlinks: location.inode });
        Ok(())
    }

    fn check_removable(&self, id: InodeId, expects_directory: bool) -> Result<()> {
        match (self.inode(id).is_directory(), expects_directory) {
            (true, false) => Err(errno(libc::EISDIR)),
            (false, true) => Err(errno(libc::ENOTDIR)),
            _ if self.names.list(id).next().is_some() => Err(errno(libc::ENOTEMPTY)),
            _ => Ok(()),
        }
    }

    fn vacancy(&self, path: &Path, last: LastLink) -> Result<Location> {
        let location = self.locate(path, last)?;
        if location.inode.is_some() { Err(errno(libc::EEXIST)) } else { Ok(location) }
    }

    fn change(&mut self, change: Change) {
        for ((directory, _), _) in &change.edits {
            self.inode_mut(*directory).modify();
        }
        self.names.change(change);
    }
}
