//! The one way to open what is stored below a directory.
//!
//! A run may come from a stranger, and `tar` restores symbolic links, hard links, pipes and devices. So below the
//! directory no link is followed, only regular files with a single name are opened, and a file is replaced by a rename
//! instead of being overwritten.

use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::os::fd::OwnedFd;
use std::path::{Component, Display, Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use rustix::fs::{
    AtFlags, Dir, FileType, Mode, OFlags, Stat, fstat, mkdirat, open, openat, renameat, statat, unlinkat,
};
use rustix::io::Errno;

/// The ending of a file that is being written, and is renamed when it is complete.
const PART: &str = ".part";

/// A path that cannot escape its root.
///
/// The root is trusted because the user specified it or Ordalia created it. Anything [joined](Self::join) to
/// it is untrusted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConfinedPath {
    root: PathBuf,
    below: PathBuf,
    whole: PathBuf,
    /// The format version of the run at the root, with which readers migrate its files. Absent if the root is not a run.
    run_version: Option<u32>,
}

impl ConfinedPath {
    /// Wraps a trusted directory or file. Links within this path itself are followed.
    pub fn new(root: impl Into<PathBuf>) -> Self {
        let root = root.into();
        Self { whole: root.clone(), root, below: PathBuf::new(), run_version: None }
    }

    /// Wraps the directory of a run that has this format version.
    pub(super) fn run(root: &Path, version: u32) -> Self {
        Self { run_version: Some(version), ..Self::new(root) }
    }

    /// Returns the format version of the run that contains this file, and the file's path in that run.
    pub(super) fn in_run(&self) -> Option<(u32, &Path)> {
        Some((self.run_version?, &self.below))
    }

    /// Returns a path under this one. If `below` is absolute or contains `..`, every use of the result fails.
    #[must_use]
    pub fn join(&self, below: impl AsRef<Path>) -> Self {
        let (below, whole) = (self.below.join(&below), self.whole.join(&below));
        Self { root: self.root.clone(), below, whole, run_version: self.run_version }
    }

    /// Returns the path with its last component replaced.
    #[must_use]
    pub fn with_file_name(&self, name: impl AsRef<Path>) -> Self {
        let (root, below) = self.split();
        Self { run_version: self.run_version, ..Self::new(root) }.join(below.with_file_name(name.as_ref()))
    }

    /// Returns the directory that contains this path.
    #[must_use]
    pub fn directory(&self) -> Self {
        let (root, below) = self.split();
        Self::new(root).join(below.parent().unwrap_or(Path::new("")))
    }

    /// Returns the full path, for messages and for passing to nodes. Opening it directly would bypass
    /// confinement.
    pub fn path(&self) -> &Path {
        &self.whole
    }

    /// Returns an object that displays the full path.
    pub fn display(&self) -> Display<'_> {
        self.whole.display()
    }

    /// Returns true if anything exists at this path, even if [`open`](Self::open) would reject it.
    pub fn exists(&self) -> bool {
        let found = self.parent().and_then(|(parent, name)| examine(&parent, name));
        !found.is_err_and(|error| matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory))
    }

    /// Returns true if this is a file that [`open`](Self::open) accepts.
    pub fn is_file(&self) -> bool {
        self.open().is_ok()
    }

    /// Returns the file's length in bytes, or `None` if it cannot be opened.
    pub fn bytes(&self) -> Option<u64> {
        Some(self.open().ok()?.metadata().ok()?.len())
    }

    /// Opens the file for reading.
    ///
    /// # Errors
    /// Fails if it cannot be opened, or if it is below the root and is a link, a pipe, a device or a directory.
    #[expect(clippy::disallowed_methods, reason = "the root is trusted")]
    pub fn open(&self) -> io::Result<File> {
        match self.below.as_os_str().is_empty() {
            true => File::open(&self.root),
            false => self.open_with(OFlags::RDONLY),
        }
    }

    /// Opens the file for reading and appending, and creates it if it is absent.
    ///
    /// # Errors
    /// Fails if it cannot be opened, or is a link, a pipe, a device or a directory.
    pub fn open_to_append(&self) -> io::Result<File> {
        self.open_with(OFlags::RDWR | OFlags::APPEND | OFlags::CREATE)
    }

    /// Creates or replaces the file with this content, as [`replace`](Self::replace) does.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write(&self, content: impl AsRef<[u8]>) -> io::Result<()> {
        self.replace(|mut file| file.write_all(content.as_ref()))
    }

    /// Calls `write` on a new file, then renames the file to this path. Readers never see a partial file, and
    /// an existing link is replaced rather than followed.
    ///
    /// # Errors
    /// Fails if `write` fails or the file cannot be created, leaving the old file unchanged.
    pub fn replace<T>(&self, write: impl FnOnce(&File) -> io::Result<T>) -> io::Result<T> {
        let (parent, name) = self.parent()?;
        let (part, file) = create_part(&parent)?;
        let written =
            write(&file).and_then(|value| Ok(renameat(&parent, &part, &parent, name).map(|()| value)?));
        written.inspect_err(|_| _ = unlinkat(&parent, &part, AtFlags::empty()))
    }

    /// Removes the file or link, if it exists.
    ///
    /// # Errors
    /// Fails if it cannot be removed.
    pub fn remove(&self) -> io::Result<()> {
        match self.parent().and_then(|(parent, name)| Ok(unlinkat(&parent, name, AtFlags::empty())?)) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            removed => removed,
        }
    }

    /// Creates the directory and any missing parents.
    ///
    /// # Errors
    /// Fails if a directory cannot be created, or if a component under the root is not a directory.
    #[expect(clippy::disallowed_methods, reason = "the root is trusted")]
    pub fn create_dir_all(&self) -> io::Result<()> {
        std::fs::create_dir_all(&self.root)?;
        let create = |parent: OwnedFd, name| match mkdirat(&parent, plain(name)?, Mode::from_raw_mode(0o777))
        {
            Err(error) if error != Errno::EXIST => Err(error.into()),
            _ => enter(parent, name),
        };
        self.below.components().try_fold(open_root(&self.root)?, create).map(drop)
    }

    /// Lists the directory's entries in sorted order, each with a flag that is true for subdirectories. A
    /// missing directory is treated as empty.
    ///
    /// # Errors
    /// Fails if it cannot be read, or is not a directory.
    pub fn entries(&self) -> io::Result<Vec<(String, bool)>> {
        let directory = match descend(&self.root, &self.below) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            directory => directory?,
        };
        let mut entries = Vec::new();
        for entry in Dir::read_from(&directory)? {
            let entry = entry?;
            let Some(name) = entry.file_name().to_str().ok().filter(|name| !matches!(*name, "." | ".."))
            else {
                continue;
            };
            let is_directory = match entry.file_type() {
                // Some file systems do not list the types.
                FileType::Unknown => {
                    examine(&directory, Path::new(name)).is_ok_and(|found| type_of(&found).is_dir())
                }
                listed => listed.is_dir(),
            };
            entries.push((name.to_owned(), is_directory));
        }
        entries.sort();
        Ok(entries)
    }

    /// Removes the incomplete files that killed writers have left in the directory. It must be locked.
    pub(crate) fn remove_parts(&self) -> io::Result<()> {
        let is_part = |(name, is_directory): &(String, bool)| !is_directory && name.ends_with(PART);
        self.entries()?.into_iter().filter(is_part).try_for_each(|(name, _)| self.join(name).remove())
    }

    fn open_with(&self, flags: OFlags) -> io::Result<File> {
        let (parent, name) = self.parent()?;
        // Merely opening a device can have effects, so the entry is examined first. It may change in between.
        examine(&parent, name).map_or(Ok(()), |found| expect_file(&found))?;
        let file = open_entry(&parent, name, flags | OFlags::NONBLOCK)?;
        expect_file(&fstat(&file)?)?;
        Ok(file.into())
    }

    /// The root and the rest. If there is no rest, the last component of the root becomes it.
    fn split(&self) -> (&Path, &Path) {
        match (self.below.as_os_str().is_empty(), self.root.parent(), self.root.file_name()) {
            (true, Some(parent), Some(name)) => (parent, Path::new(name)),
            _ => (&self.root, &self.below),
        }
    }

    /// The open directory that contains this path, and its name there.
    fn parent(&self) -> io::Result<(OwnedFd, &Path)> {
        let (root, below) = self.split();
        let mut components = below.components();
        let name = plain(components.next_back().unwrap_or(Component::CurDir))?;
        Ok((descend(root, components.as_path())?, name))
    }
}

impl AsRef<Path> for ConfinedPath {
    fn as_ref(&self) -> &Path {
        self.path()
    }
}

fn open_root(root: &Path) -> io::Result<OwnedFd> {
    Ok(open(Path::new(".").join(root), OFlags::DIRECTORY | OFlags::CLOEXEC, Mode::empty())?)
}

/// Opens an entry of a directory, unless it is a symbolic link.
fn open_entry(parent: &OwnedFd, name: &Path, flags: OFlags) -> io::Result<OwnedFd> {
    Ok(openat(parent, name, flags | OFlags::NOFOLLOW | OFlags::CLOEXEC, Mode::from_raw_mode(0o666))?)
}

/// The status of an entry of a directory itself, not of what it links to.
fn examine(parent: &OwnedFd, name: &Path) -> io::Result<Stat> {
    Ok(statat(parent, name, AtFlags::SYMLINK_NOFOLLOW)?)
}

fn type_of(found: &Stat) -> FileType {
    FileType::from_raw_mode(found.st_mode)
}

fn descend(root: &Path, below: &Path) -> io::Result<OwnedFd> {
    below.components().try_fold(open_root(root)?, enter)
}

#[expect(clippy::needless_pass_by_value, reason = "a step of a fold, which closes the parent")]
fn enter(parent: OwnedFd, component: Component<'_>) -> io::Result<OwnedFd> {
    let name = plain(component)?;
    match examine(&parent, name)? {
        found if type_of(&found).is_dir() => open_entry(&parent, name, OFlags::DIRECTORY),
        found => Err(refusal(&format!("{} to be a directory", name.display()), kind_of(&found))),
    }
}

/// The name of an entry, which is neither `/` nor `..`.
fn plain(component: Component<'_>) -> io::Result<&Path> {
    match component {
        Component::Normal(name) => Ok(Path::new(name)),
        other => Err(refusal("a name within the directory", &other.as_os_str().to_string_lossy())),
    }
}

fn expect_file(found: &Stat) -> io::Result<()> {
    match (type_of(found).is_file(), found.st_nlink) {
        (true, ..=1) => Ok(()),
        (true, _) => {
            Err(refusal("a file with a single link", "a hard link, whose other name may be elsewhere"))
        }
        (false, _) => Err(refusal("a regular file", kind_of(found))),
    }
}

fn kind_of(found: &Stat) -> &'static str {
    match type_of(found) {
        kind if kind.is_symlink() => "a symbolic link",
        kind if kind.is_dir() => "a directory",
        kind if kind.is_file() => "a file",
        kind if kind.is_fifo() => "a pipe",
        kind if kind.is_socket() => "a socket",
        _ => "a device",
    }
}

fn refusal(expected: &str, found: &str) -> io::Error {
    io::Error::new(ErrorKind::InvalidInput, format!("expected {expected}, found {found}"))
}

/// Creates an empty file with an unused name.
fn create_part(parent: &OwnedFd) -> io::Result<(String, File)> {
    static PARTS: AtomicU64 = AtomicU64::new(0);
    loop {
        let name = format!(".{}-{}{PART}", std::process::id(), PARTS.fetch_add(1, Ordering::Relaxed));
        match open_entry(parent, Path::new(&name), OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
            file => return Ok((name, file?.into())),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn nothing_outside_of_the_root_is_read_or_written() {
        let outside = tempfile::tempdir().unwrap();
        let secret = outside.path().join("secret");
        let root = outside.path().join("run");
        fs::write(&secret, "private").unwrap();
        fs::create_dir(&root).unwrap();
        symlink(&secret, root.join("soft")).unwrap();
        symlink(outside.path(), root.join("up")).unwrap();
        fs::hard_link(&secret, root.join("hard")).unwrap();
        let root = ConfinedPath::new(root);
        for (name, found) in [
            ("soft", "expected a regular file, found a symbolic link"),
            ("hard", "found a hard link"),
            ("up/secret", "expected up to be a directory, found a symbolic link"),
            ("../secret", "found .."),
            (secret.to_str().unwrap(), "found /"),
        ] {
            let path = root.join(name);
            for error in [path.open().unwrap_err(), path.open_to_append().unwrap_err()] {
                assert!(error.to_string().contains(found), "{name}: {error}");
            }
            assert_eq!(path.write("new").is_ok(), !name.contains('/'), "{name}");
            assert_eq!(fs::read_to_string(&secret).unwrap(), "private");
        }
        assert!(root.join("up/new").create_dir_all().is_err() && root.join("up").entries().is_err());
        assert_eq!(io::read_to_string(root.join("soft").open().unwrap()).unwrap(), "new");
    }

    #[test]
    fn a_failed_write_keeps_the_old_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = ConfinedPath::new(directory.path().join("file"));
        assert!(!path.exists());
        path.write("old").unwrap();
        assert!(path.replace(|_| Err::<(), _>(ErrorKind::StorageFull.into())).is_err());
        assert_eq!(fs::read_to_string(&path).unwrap(), "old");
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }
}
