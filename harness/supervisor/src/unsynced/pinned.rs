//! An inode that is kept open.

use std::ffi::OsStr;
use std::fs::File;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, symlink};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use nix::fcntl::readlinkat;
use nix::libc;

use crate::data::{Inode, copy, path_of};

/// An inode that is held open, so that its number is not reused and its contents outlive its names.
#[derive(Clone, Debug)]
pub(crate) struct PinnedInode {
    pub inode: Inode,
    pub handle: Arc<File>,
}

impl PinnedInode {
    /// Holds what a path leads to.
    pub(crate) fn new(path: &Path) -> io::Result<Self> {
        Self::open(path, 0)
    }

    /// Holds an entry of a directory, even if it is a symbolic link.
    pub(super) fn from_entry(path: &Path) -> io::Result<Self> {
        Self::open(path, libc::O_NOFOLLOW)
    }

    fn open(path: &Path, flags: i32) -> io::Result<Self> {
        let handle = File::options().read(true).custom_flags(libc::O_PATH | flags).open(path)?;
        Ok(Self { inode: Inode::new(&handle.metadata()?), handle: Arc::new(handle) })
    }

    /// False if it was removed.
    pub(crate) fn has_name(&self) -> bool {
        self.handle.metadata().is_ok_and(|metadata| metadata.nlink() > 0)
    }

    /// The path of the inode, or its last one if it was removed.
    pub(super) fn last_path(&self) -> io::Result<PathBuf> {
        let path = std::fs::read_link(path_of(&self.handle))?;
        // The kernel adds a remark to the path of a removed file.
        let bytes = path.as_os_str().as_bytes();
        let bytes = bytes.strip_suffix(b" (deleted)").unwrap_or(bytes);
        Ok(OsStr::from_bytes(bytes).into())
    }

    /// Whether [`PinnedInode::copy_to`] can bring it back.
    pub(super) fn can_be_copied(&self) -> bool {
        self.handle.metadata().is_ok_and(|metadata| metadata.is_file() || metadata.is_symlink())
    }

    /// Makes a copy at a path that does not exist.
    pub(super) fn copy_to(&self, path: &Path) -> io::Result<()> {
        let metadata = self.handle.metadata()?;
        if metadata.is_symlink() {
            // The path of the handle is a link too, so the target must be read through the handle itself.
            return symlink(readlinkat(&*self.handle, "")?, path);
        }
        copy(&path_of(&self.handle), &metadata, path)
    }
}
