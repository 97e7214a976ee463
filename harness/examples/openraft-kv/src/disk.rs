//! JSON Lines files that survive a power loss. The calls block; a busy server would make them on a dedicated
//! thread.

use std::io::{ErrorKind, Result, Write};
use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::io::fs;

/// A file to which records are appended.
pub struct Journal {
    path: PathBuf,
    file: fs::File,
}

impl Journal {
    /// Atomically replaces the file's contents with these records.
    pub fn create<T: Serialize>(path: &Path, records: impl IntoIterator<Item = T>) -> Result<Self> {
        let next = path.with_extension("next");
        let mut file = fs::File::create(&next)?;
        file.write_all(&lines(records)?)?;
        file.sync_all()?;
        fs::rename(&next, path)?;
        fs::File::open(path.parent().unwrap_or(Path::new(".")))?.sync_all()?;
        Ok(Self { path: path.to_owned(), file })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn append<T: Serialize>(&mut self, records: impl IntoIterator<Item = T>) -> Result<()> {
        self.file.write_all(&lines(records)?)
    }

    pub fn sync(&self) -> Result<()> {
        self.file.sync_data()
    }
}

/// Reads a file's records, if it exists. A power loss may have torn the last record, in which case it was
/// never acknowledged.
pub fn read<T: DeserializeOwned>(path: &Path) -> Result<Vec<T>> {
    let bytes = match fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
        bytes => bytes?,
    };
    let complete = bytes.split_inclusive(|byte| *byte == b'\n').filter(|line| line.ends_with(b"\n"));
    complete.map(|line| Ok(serde_json::from_slice(line)?)).collect()
}

fn lines<T: Serialize>(records: impl IntoIterator<Item = T>) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    for record in records {
        serde_json::to_writer(&mut bytes, &record)?;
        bytes.push(b'\n');
    }
    Ok(bytes)
}
