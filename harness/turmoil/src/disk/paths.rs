//! Path resolution, as described in path_resolution(7). The working directory is the root.

use std::io::Result;
use std::path::{Component, Path, PathBuf};

use super::names::Entry;
use super::{Disk, InodeId, Kind, ROOT, errno};

/// The number of symbolic links that Linux follows in one path.
const MAX_LINKS: u32 = 40;

/// What to do if the last component of a path is a symbolic link.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum LastLink {
    Follow,
    Keep,
}

/// A place in an existing directory, or the root.
pub(super) struct Location {
    /// The entries that lead here from the root.
    pub(super) route: Vec<Entry>,
    pub(super) inode: Option<InodeId>,
}

impl Location {
    fn root() -> Self {
        Self { route: Vec::new(), inode: Some(ROOT) }
    }

    pub(super) fn existing(&self) -> Result<InodeId> {
        self.inode.ok_or_else(|| errno(libc::ENOENT))
    }

    /// The root has no entry, so it cannot be renamed or removed.
    pub(super) fn entry(&self) -> Result<Entry> {
        self.route.last().cloned().ok_or_else(|| errno(libc::EBUSY))
    }

    fn leave(&mut self) {
        self.inode = Some(self.route.pop().map_or(ROOT, |(directory, _)| directory));
    }
}

impl Disk {
    pub(crate) fn find(&self, path: &Path, last: LastLink) -> Result<InodeId> {
        self.locate(path, last)?.existing()
    }

    pub(crate) fn canonicalize(&self, path: &Path) -> Result<PathBuf> {
        let location = self.locate(path, LastLink::Follow)?;
        location.existing()?;
        Ok(Path::new("/").join(PathBuf::from_iter(location.route.iter().map(|(_, name)| name))))
    }

    pub(super) fn locate(&self, path: &Path, last: LastLink) -> Result<Location> {
        let mut location = Location::root();
        self.walk(&mut location, path, last, &mut 0)?;
        Ok(location)
    }

    pub(super) fn directory_at(&self, location: &Location) -> Result<InodeId> {
        let id = location.existing()?;
        if self.inode(id).is_directory() { Ok(id) } else { Err(errno(libc::ENOTDIR)) }
    }

    fn walk(&self, location: &mut Location, path: &Path, last: LastLink, links: &mut u32) -> Result<()> {
        if path.as_os_str().is_empty() {
            return Err(errno(libc::ENOENT));
        }
        for component in path.components() {
            self.follow(location, links)?;
            let directory = self.directory_at(location)?;
            match component {
                Component::RootDir => *location = Location::root(),
                Component::ParentDir => location.leave(),
                Component::Normal(name) => {
                    let entry = (directory, name.to_owned());
                    location.inode = self.names.get(&entry);
                    location.route.push(entry);
                }
                Component::CurDir | Component::Prefix(_) => {}
            }
        }
        // `components` omits a trailing slash or dot, which demands a directory.
        let text = path.as_os_str().as_encoded_bytes();
        let names_directory = text.ends_with(b"/") || text.ends_with(b"/.");
        if last == LastLink::Follow || names_directory {
            self.follow(location, links)?;
        }
        if names_directory && location.inode.is_some() {
            self.directory_at(location)?;
        }
        Ok(())
    }

    /// Moves from a symbolic link to its target.
    fn follow(&self, location: &mut Location, links: &mut u32) -> Result<()> {
        let Some(Kind::Symlink(target)) = location.inode.map(|id| &self.inode(id).kind) else {
            return Ok(());
        };
        *links += 1;
        if *links > MAX_LINKS {
            return Err(errno(libc::ELOOP));
        }
        location.leave();
        self.walk(location, target, LastLink::Follow, links)
    }
}
