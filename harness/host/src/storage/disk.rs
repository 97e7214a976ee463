//! The interface between the storage format and the file system.

use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// A directory of files, as [`Storage`](super::Storage) uses it.
///
/// The storage accesses files only through these operations. So a disk fault (full, slow, or losing data that was not
/// synced) can be a wrapper around another disk.
pub trait Disk: Send {
    /// Returns the names of all files, in any order.
    ///
    /// # Errors
    /// Fails if the directory cannot be read.
    fn list(&mut self) -> io::Result<Vec<String>>;
    /// Returns the contents of a file.
    ///
    /// # Errors
    /// Fails if the file does not exist or cannot be read.
    fn read(&mut self, file: &str) -> io::Result<Vec<u8>>;
    /// Creates an empty file, replacing any existing file with that name.
    ///
    /// # Errors
    /// Fails if the file cannot be created.
    fn create(&mut self, file: &str) -> io::Result<()>;
    /// Appends bytes to an existing file. They are durable after the next [`sync`](Disk::sync). After an error any part
    /// of them may have been written.
    ///
    /// # Errors
    /// Fails if the file does not exist or cannot be written, for example because the disk is full.
    fn append(&mut self, file: &str, bytes: &[u8]) -> io::Result<()>;
    /// Makes the content of a file durable.
    ///
    /// # Errors
    /// Fails if the file system reports an error. The durable content of the file is unknown afterwards.
    fn sync(&mut self, file: &str) -> io::Result<()>;
    /// Truncates a file to a length in bytes.
    ///
    /// # Errors
    /// Fails if the file does not exist or cannot be written.
    fn truncate(&mut self, file: &str, length: u64) -> io::Result<()>;
    /// Renames a file atomically, and replaces an existing file with the new name.
    ///
    /// # Errors
    /// Fails if the file does not exist or cannot be renamed.
    fn rename(&mut self, from: &str, to: &str) -> io::Result<()>;
    /// Removes a file.
    ///
    /// # Errors
    /// Fails if the file cannot be removed.
    fn remove(&mut self, file: &str) -> io::Result<()>;
    /// Makes the creation, renaming and removal of files durable.
    ///
    /// # Errors
    /// Fails if the file system reports an error.
    fn sync_directory(&mut self) -> io::Result<()>;
    /// Returns a file's display name for error messages.
    fn describe(&self, file: &str) -> String {
        file.to_owned()
    }
}

/// A disk backed by a directory on the real file system.
#[derive(Debug)]
pub struct Directory {
    path: PathBuf,
    /// The last file that was appended to stays open, because it is nearly always the log.
    open: Option<(String, File)>,
}

impl Directory {
    /// Opens the directory at this path, and creates it if needed.
    ///
    /// # Errors
    /// Fails if the directory cannot be created.
    pub fn open(path: &Path) -> io::Result<Self> {
        std::fs::create_dir_all(path)?;
        Ok(Self { path: path.to_owned(), open: None })
    }

    /// The file, open for appending.
    fn file(&mut self, name: &str) -> io::Result<&mut File> {
        let kept = self.open.take().filter(|(open, _)| open == name);
        let entry = match kept {
            Some(entry) => entry,
            None => (name.to_owned(), OpenOptions::new().append(true).open(self.path.join(name))?),
        };
        Ok(&mut self.open.insert(entry).1)
    }
}

impl Disk for Directory {
    fn list(&mut self) -> io::Result<Vec<String>> {
        let names = std::fs::read_dir(&self.path)?.map(|entry| Ok(entry?.file_name()));
        // All files of the storage have names in UTF-8.
        let names = names.filter_map(|name| name.map(|name| name.into_string().ok()).transpose());
        names.collect()
    }

    fn read(&mut self, file: &str) -> io::Result<Vec<u8>> {
        std::fs::read(self.path.join(file))
    }

    fn create(&mut self, file: &str) -> io::Result<()> {
        self.open = None;
        File::create(self.path.join(file)).map(drop)
    }

    fn append(&mut self, file: &str, bytes: &[u8]) -> io::Result<()> {
        self.file(file)?.write_all(bytes)
    }

    fn sync(&mut self, file: &str) -> io::Result<()> {
        self.file(file)?.sync_data()
    }

    fn truncate(&mut self, file: &str, length: u64) -> io::Result<()> {
        self.file(file)?.set_len(length)
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        self.open = None;
        std::fs::rename(self.path.join(from), self.path.join(to))
    }

    fn remove(&mut self, file: &str) -> io::Result<()> {
        self.open = self.open.take().filter(|(open, _)| open != file);
        std::fs::remove_file(self.path.join(file))
    }

    fn sync_directory(&mut self) -> io::Result<()> {
        File::open(&self.path)?.sync_all()
    }

    fn describe(&self, file: &str) -> String {
        self.path.join(file).display().to_string()
    }
}
