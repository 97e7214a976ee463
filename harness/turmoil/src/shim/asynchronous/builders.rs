//! The options for opening files and creating directories.

use std::io::Result;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::Path;

use super::File;
use crate::shim::blocking;

/// Like `tokio::fs::OpenOptions`.
#[derive(Clone, Debug, Default)]
pub struct OpenOptions(blocking::OpenOptions);

impl OpenOptions {
    /// Creates options that are all off.
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets whether the file can be read.
    pub fn read(&mut self, read: bool) -> &mut Self {
        self.0.read(read);
        self
    }

    /// Sets whether the file can be written.
    pub fn write(&mut self, write: bool) -> &mut Self {
        self.0.write(write);
        self
    }

    /// Sets whether all writes go to the end of the file.
    pub fn append(&mut self, append: bool) -> &mut Self {
        self.0.append(append);
        self
    }

    /// Sets whether an existing file is emptied.
    pub fn truncate(&mut self, truncate: bool) -> &mut Self {
        self.0.truncate(truncate);
        self
    }

    /// Sets whether a missing file is created.
    pub fn create(&mut self, create: bool) -> &mut Self {
        self.0.create(create);
        self
    }

    /// Sets whether the file is created and must not exist yet.
    pub fn create_new(&mut self, create_new: bool) -> &mut Self {
        self.0.create_new(create_new);
        self
    }

    /// Sets whether buffers, offsets and lengths must be multiples of 512, as with `O_DIRECT`.
    pub fn direct_io(&mut self, direct_io: bool) -> &mut Self {
        self.0.direct_io(direct_io);
        self
    }

    /// Opens a file, or a directory for syncing it.
    pub async fn open<P: AsRef<Path>>(&self, path: P) -> Result<File> {
        self.0.open(path).map(File::from_std)
    }
}

impl OpenOptionsExt for OpenOptions {
    fn mode(&mut self, mode: u32) -> &mut Self {
        self.0.mode(mode);
        self
    }

    fn custom_flags(&mut self, flags: i32) -> &mut Self {
        self.0.custom_flags(flags);
        self
    }
}

/// Like `tokio::fs::DirBuilder`.
#[derive(Debug, Default)]
pub struct DirBuilder(blocking::DirBuilder);

impl DirBuilder {
    /// Creates a builder for a single directory.
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets whether missing parents are created and an existing directory is accepted.
    pub fn recursive(&mut self, recursive: bool) -> &mut Self {
        self.0.recursive(recursive);
        self
    }

    /// Creates the directory.
    pub async fn create<P: AsRef<Path>>(&self, path: P) -> Result<()> {
        self.0.create(path)
    }
}

impl DirBuilderExt for DirBuilder {
    fn mode(&mut self, mode: u32) -> &mut Self {
        self.0.mode(mode);
        self
    }
}
