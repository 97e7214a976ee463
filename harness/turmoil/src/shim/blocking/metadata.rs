//! What `stat` reports about a file.

use std::io::Result;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, SystemTime};

use super::Permissions;
use crate::disk::{self, Disk, InodeId, Kind, LastLink};

/// Like [`std::fs::metadata`].
pub fn metadata<P: AsRef<Path>>(path: P) -> Result<Metadata> {
    Metadata::at(path.as_ref(), LastLink::Follow)
}

/// Like [`std::fs::symlink_metadata`].
pub fn symlink_metadata<P: AsRef<Path>>(path: P) -> Result<Metadata> {
    Metadata::at(path.as_ref(), LastLink::Keep)
}

/// Like [`std::fs::FileType`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileType(libc::mode_t);

impl FileType {
    /// Whether this is a regular file.
    pub fn is_file(&self) -> bool {
        self.0 == libc::S_IFREG
    }

    /// Whether this is a directory.
    pub fn is_dir(&self) -> bool {
        self.0 == libc::S_IFDIR
    }

    /// Whether this is a symbolic link.
    pub fn is_symlink(&self) -> bool {
        self.0 == libc::S_IFLNK
    }
}

/// Like [`std::fs::Metadata`].
#[derive(Clone, Debug)]
pub struct Metadata {
    id: InodeId,
    file_type: FileType,
    mode: u32,
    length: u64,
    links: u64,
    created: Duration,
    modified: Duration,
}

#[expect(clippy::len_without_is_empty, reason = "it mirrors the standard library")]
impl Metadata {
    fn at(path: &Path, last: LastLink) -> Result<Self> {
        let disk = disk::current()?;
        let disk = disk.lock();
        Ok(Self::of(&disk, disk.find(path, last)?))
    }

    pub(super) fn of(disk: &Disk, id: InodeId) -> Self {
        let inode = disk.inode(id);
        let (file_type, links) = match inode.kind {
            Kind::File => (libc::S_IFREG, disk.links(id)),
            Kind::Directory => (libc::S_IFDIR, 2),
            Kind::Symlink(_) => (libc::S_IFLNK, disk.links(id)),
        };
        Self {
            id,
            file_type: FileType(file_type),
            mode: inode.mode,
            length: inode.contents().length(),
            links,
            created: inode.created,
            modified: inode.modified,
        }
    }

    /// The length in bytes.
    pub fn len(&self) -> u64 {
        self.length
    }

    /// The type of the file.
    pub fn file_type(&self) -> FileType {
        self.file_type
    }

    /// Whether this is a regular file.
    pub fn is_file(&self) -> bool {
        self.file_type.is_file()
    }

    /// Whether this is a directory.
    pub fn is_dir(&self) -> bool {
        self.file_type.is_dir()
    }

    /// Whether this is a symbolic link.
    pub fn is_symlink(&self) -> bool {
        self.file_type.is_symlink()
    }

    /// The permission bits.
    pub fn permissions(&self) -> Permissions {
        Permissions::from_mode(self.mode)
    }

    /// The simulated time of the last change to the contents.
    pub fn modified(&self) -> Result<SystemTime> {
        Ok(SystemTime::UNIX_EPOCH + self.modified)
    }

    /// The simulated time of creation.
    pub fn created(&self) -> Result<SystemTime> {
        Ok(SystemTime::UNIX_EPOCH + self.created)
    }

    /// The time of creation, as on a file system that is mounted with `noatime`.
    pub fn accessed(&self) -> Result<SystemTime> {
        self.created()
    }
}

impl MetadataExt for Metadata {
    fn dev(&self) -> u64 {
        0
    }

    fn ino(&self) -> u64 {
        self.id
    }

    fn mode(&self) -> u32 {
        self.file_type.0 | self.mode
    }

    fn nlink(&self) -> u64 {
        self.links
    }

    fn uid(&self) -> u32 {
        0
    }

    fn gid(&self) -> u32 {
        0
    }

    fn rdev(&self) -> u64 {
        0
    }

    fn size(&self) -> u64 {
        self.length
    }

    fn atime(&self) -> i64 {
        self.created.as_secs().cast_signed()
    }

    fn atime_nsec(&self) -> i64 {
        self.created.subsec_nanos().into()
    }

    fn mtime(&self) -> i64 {
        self.modified.as_secs().cast_signed()
    }

    fn mtime_nsec(&self) -> i64 {
        self.modified.subsec_nanos().into()
    }

    fn ctime(&self) -> i64 {
        self.mtime()
    }

    fn ctime_nsec(&self) -> i64 {
        self.mtime_nsec()
    }

    fn blksize(&self) -> u64 {
        4096
    }

    fn blocks(&self) -> u64 {
        self.length.div_ceil(512)
    }
}
