//! Where the results of shards are kept.

use std::io::Write;
use std::path::Path;

use ordalia_store::record::{ConfinedPath, RecordError, read_bytes, write_whole};

/// Files that all workers can write: a shared directory, or a bucket. A key is a relative path with slashes.
pub trait Storage: Send + Sync {
    /// Returns a key's path or URL, for use in messages and commands. The result never contains secrets.
    fn address(&self, key: &str) -> String;

    /// Creates or replaces a file atomically and durably: readers see all of the content, or none.
    ///
    /// # Errors
    /// Fails if the storage cannot be reached, is full, or refuses the file.
    fn put(&self, key: &str, content: &[u8]) -> Result<(), RecordError>;

    /// Reads a whole file.
    ///
    /// # Errors
    /// Fails if the file is absent, cannot be read, or has more than [`max_file_bytes`](ordalia_store::record::max_file_bytes).
    fn get(&self, key: &str) -> Result<Vec<u8>, RecordError>;

    /// Lists a directory's entries in sorted order, each with a flag that is true for subdirectories. The
    /// empty key refers to the root, and a missing directory is treated as empty.
    ///
    /// # Errors
    /// Fails if the directory cannot be read.
    fn list(&self, key: &str) -> Result<Vec<(String, bool)>, RecordError>;

    /// Returns the storage credentials, which nodes inherit as environment variables and might print.
    fn secrets(&self) -> Vec<&str> {
        Vec::new()
    }
}

/// A directory of the file system as a [`Storage`].
#[derive(Clone, Debug)]
pub struct DirectoryStorage(ConfinedPath);

impl DirectoryStorage {
    /// Creates storage backed by a directory. The directory itself is created on the first write.
    pub fn new(root: &Path) -> Self {
        Self(ConfinedPath::new(root))
    }
}

impl Storage for DirectoryStorage {
    fn address(&self, key: &str) -> String {
        self.0.join(key).display().to_string()
    }

    fn put(&self, key: &str, content: &[u8]) -> Result<(), RecordError> {
        let parent = self.0.join(key.rsplit_once('/').map_or("", |(parent, _)| parent));
        parent.create_dir_all().map_err(RecordError::at(&parent))?;
        write_whole(&self.0.join(key), |writer| writer.write_all(content))
    }

    fn get(&self, key: &str) -> Result<Vec<u8>, RecordError> {
        read_bytes(&self.0.join(key))
    }

    fn list(&self, key: &str) -> Result<Vec<(String, bool)>, RecordError> {
        let directory = self.0.join(key);
        directory.entries().map_err(RecordError::at(&directory))
    }
}
