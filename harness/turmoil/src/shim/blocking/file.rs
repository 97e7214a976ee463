//! An open file.

use std::io::{Read, Result, Seek, SeekFrom, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use super::{Metadata, OpenOptions};
use crate::disk::{InodeId, SharedDisk, errno};

const DIRECT_ALIGNMENT: u64 = 512;

/// Linux rejects offsets that are negative as an `off_t`.
const MAX_OFFSET: u64 = i64::MAX.cast_unsigned();

/// How a file was opened.
#[derive(Clone, Copy, Debug)]
pub(super) struct Access {
    pub(super) reads: bool,
    pub(super) writes: bool,
    pub(super) appends: bool,
    pub(super) is_direct: bool,
    pub(super) syncs: bool,
}

/// Like [`std::fs::File`]. It refers to the same file after that file is renamed, replaced or removed.
#[derive(Debug)]
pub struct File(Arc<Description>);

/// The state that the clones of a handle share.
#[derive(Debug)]
struct Description {
    disk: SharedDisk,
    id: InodeId,
    _pin: Arc<()>,
    path: PathBuf,
    access: Access,
    offset: AtomicU64,
}

impl File {
    pub(super) fn new(disk: SharedDisk, id: InodeId, path: &Path, access: Access) -> Self {
        let _pin = Arc::clone(&disk.lock().inode(id).pin);
        Self(Arc::new(Description {
            disk,
            id,
            _pin,
            path: path.to_owned(),
            access,
            offset: AtomicU64::new(0),
        }))
    }

    /// Opens a file for reading, or a directory for syncing it.
    pub fn open<P: AsRef<Path>>(path: P) -> Result<Self> {
        Self::options().read(true).open(path)
    }

    /// Creates or empties a file, and opens it for writing.
    pub fn create<P: AsRef<Path>>(path: P) -> Result<Self> {
        Self::options().write(true).create(true).truncate(true).open(path)
    }

    /// Creates options that are all off.
    pub fn options() -> OpenOptions {
        OpenOptions::new()
    }

    /// Creates another handle, which shares its offset with this one.
    pub fn try_clone(&self) -> Result<Self> {
        Ok(Self(Arc::clone(&self.0)))
    }

    /// The path with which the file was opened.
    pub fn path(&self) -> Option<PathBuf> {
        Some(self.0.path.clone())
    }

    /// Whether the file was opened for direct I/O.
    pub fn is_direct_io(&self) -> bool {
        self.0.access.is_direct
    }

    /// The file's current metadata.
    pub fn metadata(&self) -> Result<Metadata> {
        Ok(Metadata::of(&self.0.disk.lock(), self.0.id))
    }

    /// Truncates the file, or extends it with zeros.
    pub fn set_len(&self, length: u64) -> Result<()> {
        if !self.0.access.writes || length > MAX_OFFSET {
            return Err(errno(libc::EINVAL));
        }
        self.0.disk.lock().inode_mut(self.0.id).modify().set_length(length);
        Ok(())
    }

    /// Makes the contents durable, along with the name that the file was created with.
    pub fn sync_all(&self) -> Result<()> {
        self.0.disk.lock().sync(self.0.id);
        Ok(())
    }

    /// The same as [`sync_all`](Self::sync_all).
    pub fn sync_data(&self) -> Result<()> {
        self.sync_all()
    }

    fn length(&self) -> u64 {
        self.0.disk.lock().inode(self.0.id).contents().length()
    }

    /// Where a write goes. On Linux, `O_APPEND` overrides even an explicit offset.
    fn write_offset(&self, requested: u64) -> u64 {
        if self.0.access.appends { self.length() } else { requested }
    }

    fn check_transfer(&self, is_allowed: bool, buffer: &[u8], offset: u64) -> Result<()> {
        if !is_allowed {
            return Err(errno(libc::EBADF));
        }
        let count = buffer.len() as u64;
        let is_aligned = [buffer.as_ptr().addr() as u64, count, offset]
            .iter()
            .all(|it| it.is_multiple_of(DIRECT_ALIGNMENT));
        if offset > MAX_OFFSET - count || self.0.access.is_direct && !is_aligned {
            return Err(errno(libc::EINVAL));
        }
        Ok(())
    }
}

impl FileExt for File {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<usize> {
        self.check_transfer(self.0.access.reads, buffer, offset)?;
        let disk = self.0.disk.lock();
        let inode = disk.inode(self.0.id);
        if inode.is_directory() {
            Err(errno(libc::EISDIR))
        } else {
            Ok(inode.contents().read(buffer, offset))
        }
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> Result<usize> {
        let offset = self.write_offset(offset);
        self.check_transfer(self.0.access.writes, bytes, offset)?;
        self.0.disk.lock().inode_mut(self.0.id).modify().write(bytes, offset);
        if self.0.access.syncs {
            self.sync_data()?;
        }
        Ok(bytes.len())
    }
}

impl Read for File {
    fn read(&mut self, buffer: &mut [u8]) -> Result<usize> {
        let count = self.read_at(buffer, self.0.offset.load(Relaxed))?;
        self.0.offset.fetch_add(count as u64, Relaxed);
        Ok(count)
    }
}

impl Write for File {
    fn write(&mut self, bytes: &[u8]) -> Result<usize> {
        let offset = self.write_offset(self.0.offset.load(Relaxed));
        let count = self.write_at(bytes, offset)?;
        if count > 0 {
            self.0.offset.store(offset + count as u64, Relaxed);
        }
        Ok(count)
    }

    fn flush(&mut self) -> Result<()> {
        Ok(())
    }
}

impl Seek for File {
    fn seek(&mut self, position: SeekFrom) -> Result<u64> {
        let offset = match position {
            SeekFrom::Start(offset) => Some(offset),
            SeekFrom::End(distance) => self.length().checked_add_signed(distance),
            SeekFrom::Current(distance) => self.0.offset.load(Relaxed).checked_add_signed(distance),
        };
        let offset = offset.filter(|offset| *offset <= MAX_OFFSET).ok_or_else(|| errno(libc::EINVAL))?;
        self.0.offset.store(offset, Relaxed);
        Ok(offset)
    }
}
