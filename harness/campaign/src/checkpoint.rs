//! The journal of a sweep, a search or a comparison. Unlike that of a campaign, it exists only while its batch is unfinished.

use std::path::{Path, PathBuf};

use ordalia_store::record::{ConfinedPath, Journal, RecordError, read_json_lines};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The directory of all checkpoints, in a directory of results.
pub const UNFINISHED: &str = "unfinished";

/// The finished jobs of a batch, as lines of the type `T` in `unfinished/NAME.jsonl`.
#[derive(Debug)]
pub struct Checkpoint<T> {
    results: PathBuf,
    path: ConfinedPath,
    /// `None` until the file exists, so that a short batch writes nothing.
    journal: Option<Journal<T>>,
}

impl<T: Serialize + DeserializeOwned> Checkpoint<T> {
    /// Opens the checkpoint of a batch, and returns the lines of earlier processes. With `fresh`, these are dropped. `name` must
    /// differ between batches whose results would differ.
    ///
    /// # Errors
    /// Fails with [`RecordError::UnderWay`] if another process runs the batch, and otherwise if the file is damaged.
    pub fn open(results: &Path, name: &str, fresh: bool) -> Result<(Self, Vec<T>), RecordError> {
        let path = ConfinedPath::new(results).join(UNFINISHED).join(format!("{name}.jsonl"));
        let mut checkpoint = Self { results: results.to_owned(), path, journal: None };
        if !checkpoint.path.exists() {
            return Ok((checkpoint, Vec::new()));
        }
        let journal = Journal::open(&checkpoint.path)?;
        if fresh {
            journal.remove()?;
            return Ok((checkpoint, Vec::new()));
        }
        checkpoint.journal = Some(journal);
        let lines = read_json_lines(&checkpoint.path, "a finished test; --fresh begins anew")?;
        Ok((checkpoint, lines))
    }

    /// Creates and locks the file now, if it does not exist yet.
    ///
    /// # Errors
    /// Fails with [`RecordError::UnderWay`] if another process runs the batch, and otherwise if the file cannot be created.
    pub fn lock(&mut self) -> Result<&mut Journal<T>, RecordError> {
        let journal = match self.journal.take() {
            Some(journal) => journal,
            None => {
                let directory = ConfinedPath::new(&self.results).join(UNFINISHED);
                directory.create_dir_all().map_err(RecordError::at(&directory))?;
                Journal::open(&self.path)?
            }
        };
        Ok(self.journal.insert(journal))
    }

    /// Adds a line. It is durable when this returns.
    ///
    /// # Errors
    /// Fails like [`Checkpoint::lock`], or if the line cannot be written.
    pub fn add(&mut self, line: &T) -> Result<(), RecordError> {
        self.lock()?.add(line)
    }

    /// Removes the file, because the batch is finished.
    ///
    /// # Errors
    /// Fails if the file cannot be removed.
    pub fn finish(self) -> Result<(), RecordError> {
        self.journal.map_or(Ok(()), |journal| journal.remove())
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn open(results: &Path, fresh: bool) -> (Checkpoint<u8>, Vec<u8>) {
        Checkpoint::open(results, "batch", fresh).unwrap()
    }

    #[test]
    fn a_batch_without_lines_writes_nothing() {
        let results = tempfile::tempdir().unwrap();
        open(results.path(), false).0.finish().unwrap();
        assert_eq!(fs::read_dir(&results).unwrap().count(), 0);
    }

    #[test]
    fn lines_last_until_the_batch_is_finished() {
        let results = tempfile::tempdir().unwrap();
        open(results.path(), false).0.add(&7).unwrap();
        let (checkpoint, lines) = open(results.path(), false);
        assert_eq!(lines, [7]);
        checkpoint.finish().unwrap();
        assert!(open(results.path(), false).1.is_empty());
    }

    #[test]
    fn a_fresh_batch_drops_earlier_lines() {
        let results = tempfile::tempdir().unwrap();
        open(results.path(), false).0.add(&7).unwrap();
        open(results.path(), true).0.add(&8).unwrap();
        assert_eq!(open(results.path(), false).1, [8]);
    }

    #[test]
    fn a_running_batch_is_not_reset_by_another_process() {
        let results = tempfile::tempdir().unwrap();
        let (mut running, _) = open(results.path(), false);
        running.add(&7).unwrap();
        let second = Checkpoint::<u8>::open(results.path(), "batch", true);
        assert!(matches!(second, Err(RecordError::UnderWay { .. })));
    }
}
