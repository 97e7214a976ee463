//! The directory that the shards of one campaign, sweep or comparison share.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::shard::file::{encode, hide};
use crate::shard::{AttemptStart, Header, Shard, Storage};
use ordalia_store::record::RecordError;

/// The subdirectory of the results directory that holds shards.
pub const SHARDS: &str = "shards";

/// The name of the file with the [`Settings`].
pub const SETTINGS: &str = "settings.json";

/// The shard file format version. Other versions are rejected.
pub const FORMAT: u32 = 1;

const START: &str = ".start.json";
const RESULT: &str = ".jsonl";
const INTERRUPTED: &str = ".interrupted.jsonl";

/// The contents of `settings.json`: everything that must match for shards to be merged.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Settings<T> {
    /// The version of the format: [`FORMAT`].
    pub format: u32,
    /// The version of Ordalia.
    pub version: String,
    /// The checksum of the executable.
    pub build: String,
    /// The number of shards, from 1 to [`Shard::MAX`].
    pub shards: u32,
    /// The checksums of the files that the tests name, such as target files, programs and schedules, by path.
    pub inputs: BTreeMap<String, String>,
    /// The tests of all shards together.
    pub tests: T,
}

/// The directory with the settings and the results of the shards that belong together.
#[derive(Clone)]
pub struct ShardSet {
    storage: Arc<dyn Storage>,
    /// The key of the directory; empty if it is the root of the storage.
    directory: String,
}

impl ShardSet {
    /// Returns a handle to the `shards/NAME` directory, which need not exist.
    pub fn new(storage: &Arc<dyn Storage>, name: &str) -> Self {
        Self { storage: Arc::clone(storage), directory: format!("{SHARDS}/{name}") }
    }

    /// Finds the shard sets in a storage location, which may be a results directory, its `shards`
    /// subdirectory or a single set.
    ///
    /// # Errors
    /// Fails if the storage cannot be listed.
    pub fn find(storage: &Arc<dyn Storage>) -> Result<Vec<Self>, RecordError> {
        let root = Self { storage: Arc::clone(storage), directory: String::new() };
        if root.is_set()? {
            return Ok(vec![root]);
        }
        let has_shards = storage.list("")?.iter().any(|(name, _)| name == SHARDS);
        let parent = Self { directory: if has_shards { SHARDS.to_owned() } else { String::new() }, ..root };
        let mut sets = Vec::new();
        for (name, is_directory) in storage.list(&parent.directory)? {
            let set = Self { directory: parent.key(&name), ..parent.clone() };
            if is_directory && set.is_set()? {
                sets.push(set);
            }
        }
        Ok(sets)
    }

    /// Whether the directory contains settings or results. It contains neither if the worker writes to a
    /// bucket.
    fn is_set(&self) -> Result<bool, RecordError> {
        Ok(self
            .files()?
            .iter()
            .any(|name| name == SETTINGS || name.ends_with(RESULT) && shard_of(name).is_some()))
    }

    fn key(&self, name: &str) -> String {
        if self.directory.is_empty() { name.to_owned() } else { format!("{}/{name}", self.directory) }
    }

    /// Returns the directory's path or URL.
    pub fn address(&self) -> String {
        self.storage.address(&self.directory)
    }

    /// Returns the path or URL of a file in the directory.
    pub fn address_of(&self, name: &str) -> String {
        self.storage.address(&self.key(name))
    }

    /// Writes a file in the directory atomically.
    ///
    /// # Errors
    /// Fails if the storage cannot be reached, is full, or refuses the file.
    pub fn put(&self, name: &str, content: &[u8]) -> Result<(), RecordError> {
        self.storage.put(&self.key(name), content)
    }

    /// Replaces storage credentials in a file's contents with asterisks, preserving length and offsets.
    pub fn without_secrets(&self, content: Vec<u8>) -> Vec<u8> {
        hide(content, &self.storage.secrets())
    }

    /// Reads a file in the directory.
    ///
    /// # Errors
    /// Fails if the file is absent, too large or cannot be read.
    pub fn get(&self, name: &str) -> Result<Vec<u8>, RecordError> {
        self.storage.get(&self.key(name))
    }

    /// Writes an attempt's result and returns its location. The attempt's runs must already have been
    /// written.
    ///
    /// # Errors
    /// Fails if the storage cannot be reached, is full, or refuses the file.
    pub fn put_result(
        &self,
        header: &Header<impl Serialize>,
        tests: &[impl Serialize],
    ) -> Result<String, RecordError> {
        let ending = if header.interrupted { INTERRUPTED } else { RESULT };
        let name = format!("{}.{}{ending}", header.shard.file_name(), header.attempt);
        let address = self.address_of(&name);
        let content = encode(header, tests, &self.storage.secrets()).map_err(|error| RecordError::Io {
            path: address.clone().into(),
            source: io::Error::from(error),
        })?;
        self.put(&name, &content).map(|()| address)
    }

    /// Records that an attempt has begun.
    ///
    /// # Errors
    /// Fails if the storage cannot be reached, is full, or refuses the file.
    pub fn put_start(&self, start: &AttemptStart) -> Result<(), RecordError> {
        let name = format!("{}.{}{START}", start.shard.file_name(), start.attempt);
        let content = serde_json::to_vec(start)
            .map_err(|error| RecordError::Io { path: self.address_of(&name).into(), source: error.into() })?;
        self.put(&name, &content)
    }

    /// The names of the records of all attempts that have begun.
    pub(super) fn starts(&self) -> Result<Vec<String>, RecordError> {
        Ok(self.files()?.into_iter().filter(|name| name.ends_with(START)).collect())
    }

    fn files(&self) -> Result<Vec<String>, RecordError> {
        let entries = self.storage.list(&self.directory)?.into_iter();
        Ok(entries.filter_map(|(name, is_directory)| (!is_directory).then_some(name)).collect())
    }

    /// The names of the results of all attempts.
    pub(super) fn results(&self) -> Result<Vec<String>, RecordError> {
        Ok(self.files()?.into_iter().filter(|name| name.ends_with(RESULT)).collect())
    }

    /// Returns the numbers of the finished shards, based on file names. Use this only for progress reporting:
    /// merging relies on file contents.
    ///
    /// # Errors
    /// Fails if the directory cannot be listed.
    pub fn finished(&self) -> Result<BTreeSet<u32>, RecordError> {
        let names = self.results()?.into_iter().filter(|name| !name.ends_with(INTERRUPTED));
        Ok(names.filter_map(|name| shard_of(&name)).map(Shard::number).collect())
    }
}

/// The shard that the name of a result begins with.
fn shard_of(name: &str) -> Option<Shard> {
    Shard::from_file_name(name.split('.').next()?)
}
