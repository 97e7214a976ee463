//! Creates, lists and removes directories.

use std::ffi::OsString;
use std::io::{ErrorKind, Result};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use super::{FileType, Metadata, canonicalize, metadata, remove_file, symlink_metadata};
use crate::disk::{self, Kind, LastLink};

/// Like [`std::fs::create_dir`].
pub fn create_dir<P: AsRef<Path>>(path: P) -> Result<()> {
    DirBuilder::new().create(path)
}

/// Like [`std::fs::create_dir_all`].
pub fn create_dir_all<P: AsRef<Path>>(path: P) -> Result<()> {
    DirBuilder::new().recursive(true).create(path)
}

/// Like [`std::fs::read_dir`]. The entries are sorted by name.
pub fn read_dir<P: AsRef<Path>>(path: P) -> Result<ReadDir> {
    let names = disk::current()?.lock().list(path.as_ref())?;
    Ok(ReadDir { directory: path.as_ref().to_owned(), names: names.into_iter() })
}

/// Like [`std::fs::remove_dir`].
pub fn remove_dir<P: AsRef<Path>>(path: P) -> Result<()> {
    disk::current()?.lock().remove_directory(path.as_ref())
}

/// Like [`std::fs::remove_dir_all`].
pub fn remove_dir_all<P: AsRef<Path>>(path: P) -> Result<()> {
    if symlink_metadata(&path)?.is_symlink() {
        return remove_file(path);
    }
    for entry in read_dir(canonicalize(&path)?)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() { remove_dir_all(entry.path()) } else { remove_file(entry.path()) }?;
    }
    remove_dir(path)
}

/// Like [`std::fs::DirBuilder`].
#[derive(Debug)]
pub struct DirBuilder {
    recursive: bool,
    mode: u32,
}

impl DirBuilder {
    /// Creates a builder for a single directory.
    pub fn new() -> Self {
        Self { recursive: false, mode: 0o777 }
    }

    /// Sets whether missing parents are created and an existing directory is accepted.
    pub fn recursive(&mut self, recursive: bool) -> &mut Self {
        self.recursive = recursive;
        self
    }

    /// Creates the directory.
    pub fn create<P: AsRef<Path>>(&self, path: P) -> Result<()> {
        if self.recursive { self.create_with_parents(path.as_ref()) } else { self.create_one(path.as_ref()) }
    }

    fn create_one(&self, path: &Path) -> Result<()> {
        disk::current()?.lock().create(path, LastLink::Keep, Kind::Directory, self.mode).map(drop)
    }

    fn create_with_parents(&self, path: &Path) -> Result<()> {
        let Some(parent) = path.parent() else { return Ok(()) };
        let mut result = self.create_one(path);
        if result.as_ref().is_err_and(|error| error.kind() == ErrorKind::NotFound) {
            self.create_with_parents(parent)?;
            result = self.create_one(path);
        }
        if metadata(path).is_ok_and(|found| found.is_dir()) { Ok(()) } else { result }
    }
}

impl Default for DirBuilder {
    fn default() -> Self {
        Self::new()
    }
}

impl DirBuilderExt for DirBuilder {
    fn mode(&mut self, mode: u32) -> &mut Self {
        self.mode = mode;
        self
    }
}

/// The entries that a directory had when [`read_dir`] was called.
#[derive(Debug)]
pub struct ReadDir {
    directory: PathBuf,
    names: std::vec::IntoIter<OsString>,
}

impl Iterator for ReadDir {
    type Item = Result<DirEntry>;

    fn next(&mut self) -> Option<Self::Item> {
        self.names.next().map(|name| Ok(DirEntry { directory: self.directory.clone(), name }))
    }
}

/// Like [`std::fs::DirEntry`].
#[derive(Debug)]
pub struct DirEntry {
    directory: PathBuf,
    name: OsString,
}

impl DirEntry {
    /// The path of the directory, joined with the entry's name.
    pub fn path(&self) -> PathBuf {
        self.directory.join(&self.name)
    }

    /// The entry's name.
    pub fn file_name(&self) -> OsString {
        self.name.clone()
    }

    /// The entry's metadata, without following a symbolic link.
    pub fn metadata(&self) -> Result<Metadata> {
        symlink_metadata(self.path())
    }

    /// The entry's type, without following a symbolic link.
    pub fn file_type(&self) -> Result<FileType> {
        Ok(self.metadata()?.file_type())
    }
}
