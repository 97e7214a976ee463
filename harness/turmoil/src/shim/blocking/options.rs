//! Opens and creates files.

use std::io::{ErrorKind, Result};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use super::File;
use super::file::Access;
use crate::disk::{self, Disk, InodeId, Kind, LastLink, errno};

/// Like [`std::fs::OpenOptions`]. Of the custom flags, `O_DIRECT`, `O_SYNC` and `O_DSYNC` have an effect.
#[derive(Clone, Debug, Default)]
pub struct OpenOptions {
    read: bool,
    write: bool,
    append: bool,
    truncate: bool,
    create: bool,
    create_new: bool,
    direct_io: bool,
    mode: Option<u32>,
    custom_flags: i32,
}

impl OpenOptions {
    /// Creates options that are all off.
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets whether the file can be read.
    pub fn read(&mut self, read: bool) -> &mut Self {
        self.read = read;
        self
    }

    /// Sets whether the file can be written.
    pub fn write(&mut self, write: bool) -> &mut Self {
        self.write = write;
        self
    }

    /// Sets whether all writes go to the end of the file.
    pub fn append(&mut self, append: bool) -> &mut Self {
        self.append = append;
        self
    }

    /// Sets whether an existing file is emptied.
    pub fn truncate(&mut self, truncate: bool) -> &mut Self {
        self.truncate = truncate;
        self
    }

    /// Sets whether a missing file is created.
    pub fn create(&mut self, create: bool) -> &mut Self {
        self.create = create;
        self
    }

    /// Sets whether the file is created and must not exist yet.
    pub fn create_new(&mut self, create_new: bool) -> &mut Self {
        self.create_new = create_new;
        self
    }

    /// Sets whether buffers, offsets and lengths must be multiples of 512, as with `O_DIRECT`.
    pub fn direct_io(&mut self, direct_io: bool) -> &mut Self {
        self.direct_io = direct_io;
        self
    }

    /// Opens a file, or a directory for syncing it.
    pub fn open<P: AsRef<Path>>(&self, path: P) -> Result<File> {
        let access = self.access()?;
        let disk = disk::current()?;
        let id = self.find_or_create(&mut disk.lock(), path.as_ref(), access)?;
        Ok(File::new(disk, id, path.as_ref(), access))
    }

    fn access(&self) -> Result<Access> {
        let writes = self.write || self.append;
        let only_reads = self.read && !(self.truncate || self.create || self.create_new);
        let is_contradictory = self.append && self.truncate && !self.create_new;
        if !(writes || only_reads) || is_contradictory {
            return Err(errno(libc::EINVAL));
        }
        Ok(Access {
            reads: self.read,
            writes,
            appends: self.append,
            is_direct: self.direct_io || self.custom_flags & libc::O_DIRECT != 0,
            // `O_SYNC` includes this bit.
            syncs: self.custom_flags & libc::O_DSYNC != 0,
        })
    }

    fn find_or_create(&self, disk: &mut Disk, path: &Path, access: Access) -> Result<InodeId> {
        let mode = self.mode.unwrap_or(0o666);
        if self.create_new {
            return disk.create(path, LastLink::Keep, Kind::File, mode);
        }
        let id = match disk.find(path, LastLink::Follow) {
            Err(error) if self.create && error.kind() == ErrorKind::NotFound => {
                disk.create(path, LastLink::Follow, Kind::File, mode)?
            }
            found => found?,
        };
        if access.writes && disk.inode(id).is_directory() {
            return Err(errno(libc::EISDIR));
        }
        if self.truncate {
            disk.inode_mut(id).modify().set_length(0);
        }
        Ok(id)
    }
}

impl OpenOptionsExt for OpenOptions {
    fn mode(&mut self, mode: u32) -> &mut Self {
        self.mode = Some(mode);
        self
    }

    fn custom_flags(&mut self, flags: i32) -> &mut Self {
        self.custom_flags = flags;
        self
    }
}
