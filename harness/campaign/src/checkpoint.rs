//! The journal for a sweep, search or comparison. Unlike a campaign journal, it exists only until the batch
//! finishes.

use std::path::{Path, PathBuf};

use ordalia_store::record::{ConfinedPath, Fingerprint, Journal, RecordError, RestoredEntries};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The subdirectory of the results directory that holds checkpoints.
pub const UNFINISHED: &str = "unfinished";

/// A batch's finished jobs, stored as lines of type `T` in `unfinished/NAME.jsonl`.
#[derive(Debug)]
pub struct Checkpoint<T> {
    results: PathBuf,
    path: ConfinedPath,
    system: Fingerprint,
    /// `None` until the file exists, so that a short batch writes nothing.
    journal: Option<Journal<T>>,
}

impl<T: Serialize + DeserializeOwned> Checkpoint<T> {
    /// Opens a batch's checkpoint and returns the lines that earlier processes wrote for this version of the
    /// system, or discards them if `fresh` is set. Batches with different settings must use a different
    /// `name`.
    ///
    /// # Errors
    /// Fails if the file cannot be written, or with [`RecordError::UnderWay`] if another process is running
    /// the batch.
    pub fn open(
        results: &Path,
        name: &str,
        system: &Fingerprint,
        fresh: bool,
    ) -> Result<(Self, RestoredEntries<T>), RecordError> {
        let path = ConfinedPath::new(results).join(UNFINISHED).join(format!("{name}.jsonl"));
        let mut checkpoint =
            Self { results: results.to_owned(), path, system: system.clone(), journal: None };
        if !checkpoint.path.exists() {
            return Ok((checkpoint, Ok(Vec::new())));
        }
        let (journal, restored) = Journal::open(&checkpoint.path, system)?;
        if fresh {
            journal.remove()?;
            return Ok((checkpoint, Ok(Vec::new())));
        }
        checkpoint.journal = Some(journal);
        Ok((checkpoint, restored))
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
                Journal::open(&self.path, &self.system)?.0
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

    /// Removes the checkpoint file once the batch has finished.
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
    use std::time::Duration;

    use super::*;

    const FIRST: Duration = Duration::from_secs(7);
    const SECOND: Duration = Duration::from_secs(8);

    fn open(results: &Path, fresh: bool) -> (Checkpoint<Duration>, Vec<Duration>) {
        let (checkpoint, restored) =
            Checkpoint::open(results, "batch", &Fingerprint::default(), fresh).unwrap();
        (checkpoint, restored.unwrap())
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
        open(results.path(), false).0.add(&FIRST).unwrap();
        let (checkpoint, lines) = open(results.path(), false);
        assert_eq!(lines, [FIRST]);
        checkpoint.finish().unwrap();
        assert!(open(results.path(), false).1.is_empty());
    }

    #[test]
    fn a_fresh_batch_drops_earlier_lines() {
        let results = tempfile::tempdir().unwrap();
        open(results.path(), false).0.add(&FIRST).unwrap();
        open(results.path(), true).0.add(&SECOND).unwrap();
        assert_eq!(open(results.path(), false).1, [SECOND]);
    }

    #[test]
    fn a_running_batch_is_not_reset_by_another_process() {
        let results = tempfile::tempdir().unwrap();
        let (mut running, _) = open(results.path(), false);
        running.add(&FIRST).unwrap();
        let second = Checkpoint::<Duration>::open(results.path(), "batch", &Fingerprint::default(), true);
        assert!(matches!(second, Err(RecordError::UnderWay { .. })));
    }
}
