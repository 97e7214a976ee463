//! The counterpart of `std::fs`.

mod directory;
mod file;
mod metadata;
mod options;

use std::io::{self, Read, Result, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

pub use directory::{
    DirBuilder, DirEntry, ReadDir, create_dir, create_dir_all, read_dir, remove_dir, remove_dir_all,
};
pub use file::File;
pub use metadata::{FileType, Metadata, metadata, symlink_metadata};
pub use options::OpenOptions;
pub use turmoil::fs::shim::std::fs::Permissions;

use crate::disk::{self, Kind, LastLink, errno};

/// Makes the creations, renames and removals in a directory durable.
pub fn sync_dir<P: AsRef<Path>>(path: P) -> Result<()> {
    let directory = File::open(path)?;
    if directory.metadata()?.is_dir() { directory.sync_all() } else { Err(errno(libc::ENOTDIR)) }
}

/// Like [`Path::exists`].
pub fn exists<P: AsRef<Path>>(path: P) -> bool {
    metadata(path).is_ok()
}

/// Like [`std::fs::read`].
pub fn read<P: AsRef<Path>>(path: P) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Like [`std::fs::read_to_string`].
pub fn read_to_string<P: AsRef<Path>>(path: P) -> Result<String> {
    io::read_to_string(File::open(path)?)
}

/// Like [`std::fs::write`].
pub fn write<P: AsRef<Path>, C: AsRef<[u8]>>(path: P, contents: C) -> Result<()> {
    File::create(path)?.write_all(contents.as_ref())
}

/// Like [`std::fs::copy`].
pub fn copy<P: AsRef<Path>, Q: AsRef<Path>>(from: P, to: Q) -> Result<u64> {
    let mut source = File::open(from)?;
    let metadata = source.metadata()?;
    if !metadata.is_file() {
        return Err(errno(libc::EINVAL));
    }
    let mode = metadata.permissions().mode();
    io::copy(&mut source, &mut File::options().write(true).create(true).truncate(true).mode(mode).open(to)?)
}

/// Like [`std::fs::rename`].
pub fn rename<P: AsRef<Path>, Q: AsRef<Path>>(from: P, to: Q) -> Result<()> {
    disk::current()?.lock().rename(from.as_ref(), to.as_ref())
}

/// Like [`std::fs::remove_file`].
pub fn remove_file<P: AsRef<Path>>(path: P) -> Result<()> {
    disk::current()?.lock().remove_file(path.as_ref())
}

/// Like [`std::fs::hard_link`].
pub fn hard_link<P: AsRef<Path>, Q: AsRef<Path>>(original: P, link: Q) -> Result<()> {
    disk::current()?.lock().link(original.as_ref(), link.as_ref())
}

/// Like [`std::os::unix::fs::symlink`].
pub fn symlink<P: AsRef<Path>, Q: AsRef<Path>>(original: P, link: Q) -> Result<()> {
    let kind = Kind::Symlink(original.as_ref().to_owned());
    disk::current()?.lock().create(link.as_ref(), LastLink::Keep, kind, 0o777).map(drop)
}

/// Like [`std::fs::read_link`].
pub fn read_link<P: AsRef<Path>>(path: P) -> Result<PathBuf> {
    let disk = disk::current()?;
    let disk = disk.lock();
    match &disk.inode(disk.find(path.as_ref(), LastLink::Keep)?).kind {
        Kind::Symlink(target) => Ok(target.clone()),
        Kind::File | Kind::Directory => Err(errno(libc::EINVAL)),
    }
}

/// Like [`std::fs::canonicalize`].
pub fn canonicalize<P: AsRef<Path>>(path: P) -> Result<PathBuf> {
    disk::current()?.lock().canonicalize(path.as_ref())
}

/// Like [`std::fs::set_permissions`]. Permissions are not enforced.
pub fn set_permissions<P: AsRef<Path>>(path: P, permissions: Permissions) -> Result<()> {
    let disk = disk::current()?;
    let mut disk = disk.lock();
    let id = disk.find(path.as_ref(), LastLink::Follow)?;
    disk.inode_mut(id).mode = permissions.mode() & 0o7777;
    Ok(())
}
