//! A node's data directory. Traversals never follow symbolic links.

use std::fs::{self, Metadata};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{MetadataExt, lchown, symlink};
use std::path::{Path, PathBuf};

use crate::SupervisorError;

/// A file or a directory, whatever its names are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Inode {
    pub device: u64,
    pub number: u64,
}

impl Inode {
    pub(crate) fn new(metadata: &Metadata) -> Self {
        Self { device: metadata.dev(), number: metadata.ino() }
    }
}

/// A path at which an open file can be opened again, even if it has no name any more.
pub(crate) fn path_of(file: &impl AsRawFd) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}

/// An entry below a directory.
#[derive(Debug)]
pub(crate) struct Entry {
    /// The path from that directory.
    pub path: PathBuf,
    pub metadata: Metadata,
    pub parent: Inode,
}

/// A directory whose files faults may change.
#[derive(Clone, Debug)]
pub struct DataDirectory(PathBuf);

impl DataDirectory {
    /// Creates the directory if it is missing.
    ///
    /// # Errors
    /// Fails if it is a symbolic link, or if it contains the current directory.
    pub fn open(path: &Path) -> Result<Self, SupervisorError> {
        // With a slash or a dot at its end, a link would be followed.
        let path = PathBuf::from_iter(path.components());
        if path.is_symlink() {
            return Err(SupervisorError::Link(path));
        }
        fs::create_dir_all(&path)?;
        let data = Self(path.canonicalize()?);
        data.require_outside(&std::env::current_dir()?)?;
        Ok(data)
    }

    /// Any directory, for a supervisor that names the files in it but never changes them.
    pub(crate) fn observed(path: &Path) -> io::Result<Self> {
        fs::create_dir_all(path)?;
        path.canonicalize().map(Self)
    }

    /// A directory that does not exist, for a supervisor that watches no files.
    pub(crate) fn unused() -> Self {
        Self("/dev/null/data".into())
    }

    /// Returns the canonical absolute path.
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Checks that an existing path lies outside this directory.
    ///
    /// # Errors
    /// Fails if the path is this directory or is inside it.
    pub fn require_outside(&self, other: &Path) -> Result<(), SupervisorError> {
        match other.canonicalize() {
            Ok(other) if self.holds(&other) => Err(SupervisorError::Shared { data: self.0.clone(), other }),
            _ => Ok(()),
        }
    }

    /// Copies all contents to a new directory, with their owners and permissions.
    ///
    /// # Errors
    /// Fails if a file cannot be read or written.
    pub fn copy_to(&self, copy: &Path) -> io::Result<()> {
        fs::create_dir(copy)?;
        copy_contents(&self.0, copy)
    }

    /// Whether an absolute path without links leads here.
    pub(crate) fn holds(&self, path: &Path) -> bool {
        path.starts_with(&self.0)
    }

    /// All entries, sorted by their paths. So a directory comes before its contents.
    pub(crate) fn entries(&self) -> io::Result<Vec<Entry>> {
        // The node may have replaced the directory.
        if self.0.canonicalize()? != self.0 {
            return Err(io::Error::other(SupervisorError::Link(self.0.clone())));
        }
        entries(&self.0)
    }

    /// Whether a copy has the same files with the same contents.
    pub(crate) fn equals(&self, copy: &Path) -> io::Result<bool> {
        let files = |entries: Vec<Entry>| {
            let files = entries.into_iter().filter(|entry| entry.metadata.is_file());
            Vec::from_iter(files.map(|entry| (entry.path, entry.metadata.len())))
        };
        let own = files(self.entries()?);
        own.iter().try_fold(own == files(entries(copy)?), |are_equal, (path, _)| {
            Ok(are_equal && fs::read(self.0.join(path))? == fs::read(copy.join(path))?)
        })
    }

    /// Removes the top-level entries that match a predicate.
    ///
    /// # Errors
    /// Fails if an entry cannot be removed or the directory has been replaced by a symbolic link.
    pub fn remove(&self, is_meant: impl Fn(&Path) -> bool) -> io::Result<()> {
        let is_at_top = |entry: &Entry| entry.path.components().count() == 1 && is_meant(&entry.path);
        self.entries()?.into_iter().filter(is_at_top).try_for_each(|entry| match entry.metadata.is_dir() {
            true => fs::remove_dir_all(self.0.join(entry.path)),
            false => fs::remove_file(self.0.join(entry.path)),
        })
    }

    /// Restores all contents from a copy.
    pub(crate) fn restore(&self, copy: &Path) -> io::Result<()> {
        self.remove(|_| true)?;
        copy_contents(copy, &self.0)
    }
}

fn entries(root: &Path) -> io::Result<Vec<Entry>> {
    let mut found = Vec::new();
    let mut directories = vec![(PathBuf::new(), Inode::new(&root.metadata()?))];
    while let Some((directory, parent)) = directories.pop() {
        for entry in fs::read_dir(root.join(&directory))? {
            let (path, metadata) =
                entry.and_then(|entry| Ok((directory.join(entry.file_name()), entry.metadata()?)))?;
            if metadata.is_dir() {
                directories.push((path.clone(), Inode::new(&metadata)));
            }
            found.push(Entry { path, metadata, parent });
        }
    }
    found.sort_by(|left, right| left.path.cmp(&right.path));
    Ok(found)
}

fn copy_contents(from: &Path, to: &Path) -> io::Result<()> {
    entries(from)?
        .iter()
        .try_for_each(|entry| copy(&from.join(&entry.path), &entry.metadata, &to.join(&entry.path)))
}

/// Copies a file, a link, or a directory without its contents. Sockets and pipes have no data, and are left out.
pub(crate) fn copy(from: &Path, metadata: &Metadata, to: &Path) -> io::Result<()> {
    match metadata.file_type() {
        kind if kind.is_file() => fs::copy(from, to).map(drop)?,
        kind if kind.is_symlink() => symlink(fs::read_link(from)?, to)?,
        kind if kind.is_dir() => {
            fs::create_dir(to).and_then(|()| fs::set_permissions(to, metadata.permissions()))?
        }
        _ => return Ok(()),
    }
    // Only root can give a file away, and only the nodes of root have other owners.
    let _ = lchown(to, Some(metadata.uid()), Some(metadata.gid()));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_or_a_directory_with_other_things_is_refused() {
        let top = tempfile::tempdir().unwrap();
        symlink(top.path(), top.path().join("link")).unwrap();
        for path in ["link", "link/", "link/."] {
            assert!(
                matches!(DataDirectory::open(&top.path().join(path)), Err(SupervisorError::Link(_))),
                "{path}"
            );
        }
        assert!(matches!(DataDirectory::open(Path::new("..")), Err(SupervisorError::Shared { .. })));
        let data = DataDirectory::open(&top.path().join("link/data")).unwrap();
        assert!(
            data.require_outside(top.path()).is_ok()
                && data.require_outside(&top.path().join("data")).is_err()
        );
    }
}
