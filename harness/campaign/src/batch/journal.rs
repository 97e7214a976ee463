//! The journal from which a batch is resumed.
//!
//! A simulated test takes only milliseconds, so syncing a line for each would slow its batch down. Such rows are written once
//! per second. A killed batch loses the last second, but those tests have the same results when they are repeated.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use ordalia_store::plan::span;
use ordalia_store::record::{ConfinedPath, Fingerprint, Journal, RecordError, StaleReason};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::Row;

/// The subdirectory of the results with the journals of batches that have no directory of their own.
pub const UNFINISHED: &str = "unfinished";

/// The longest time for which a finished test is missing from the journal.
const INTERVAL: Duration = Duration::from_secs(1);

/// A test whose run has a directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recording {
    /// As in [`Row::cell`].
    pub cell: String,
    /// As in [`Row::seed`].
    pub seed: u64,
    /// As in [`Row::round`].
    pub round: u32,
    /// As in [`Row::directory`].
    pub directory: String,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Line<R, X> {
    Recording(Recording),
    Abandoned(Recording),
    Done {
        rows: Vec<R>,
        totals: X,
        /// The time of the batch so far in all of its processes, in milliseconds.
        elapsed_ms: u64,
    },
    /// The batch has used up a budget of this length without a finding.
    Exhausted(Duration),
}

/// What earlier processes have done.
#[derive(Debug)]
pub struct Earlier<R = Row, X = ()> {
    /// The finished tests.
    pub rows: Vec<R>,
    /// The [totals](super::Source::totals) of those tests.
    pub totals: X,
    /// The time that they have used.
    pub elapsed: Duration,
    /// The runs that were begun and not marked as abandoned. Those without a row were cut off.
    pub recordings: Vec<Recording>,
    /// Why the journal was discarded, if it was.
    pub discarded: Option<StaleReason>,
    /// Whether the batch starts over because it had used up its budget.
    pub was_finished: bool,
    exhausted: Option<Duration>,
}

impl<R, X: Default> Default for Earlier<R, X> {
    fn default() -> Self {
        Self {
            rows: Vec::new(),
            totals: X::default(),
            elapsed: Duration::ZERO,
            recordings: Vec::new(),
            discarded: None,
            was_finished: false,
            exhausted: None,
        }
    }
}

impl<R, X> Earlier<R, X> {
    fn add(&mut self, line: Line<R, X>) {
        match line {
            Line::Recording(recording) => self.recordings.push(recording),
            Line::Abandoned(Recording { cell, seed, round, .. }) => {
                self.recordings
                    .retain(|other| (&other.cell, other.seed, other.round) != (&cell, seed, round));
            }
            Line::Done { rows, totals, elapsed_ms } => {
                self.rows.extend(rows);
                self.totals = totals;
                self.elapsed = Duration::from_millis(elapsed_ms);
                self.exhausted = None;
            }
            Line::Exhausted(limit) => self.exhausted = Some(limit),
        }
    }
}

/// The journal of a batch. `R` is a [`Row`], or a record that extends one, and `X` holds the totals.
pub struct BatchJournal<R = Row, X = ()> {
    path: ConfinedPath,
    system: Fingerprint,
    state: Mutex<State<R, X>>,
}

struct State<R, X> {
    /// `None` until the file is needed, so that a short batch writes nothing.
    file: Option<Journal<Line<R, X>>>,
    pending: Vec<R>,
    written: Instant,
    has_written: bool,
}

impl<R: Serialize + DeserializeOwned, X: Serialize + DeserializeOwned + Default> BatchJournal<R, X> {
    /// Opens a journal, and returns what earlier processes have done with this version of the system.
    ///
    /// The batch starts over if it is `fresh`, or if it has used up a budget that was at least as long as `limit`. Only a user who
    /// allows more time wants to continue.
    ///
    /// # Errors
    /// Fails if the file cannot be written, or with [`RecordError::UnderWay`] if another process is running the batch.
    pub fn open(
        path: ConfinedPath,
        system: Fingerprint,
        fresh: bool,
        limit: Option<Duration>,
    ) -> Result<(Self, Earlier<R, X>), RecordError> {
        let mut earlier = Earlier::default();
        let mut file = None;
        if path.exists() {
            let (journal, restored) = Journal::open(&path, &system)?;
            match restored {
                Ok(lines) => {
                    for line in lines {
                        earlier.add(line);
                    }
                }
                Err(stale) => earlier.discarded = Some(stale),
            }
            if fresh || earlier.exhausted.zip(limit).is_some_and(|(used, limit)| limit <= used) {
                journal.remove()?;
                earlier = Earlier { was_finished: !fresh, ..Earlier::default() };
            } else {
                file = Some(journal);
            }
        }
        let state =
            Mutex::new(State { file, pending: Vec::new(), written: Instant::now(), has_written: false });
        Ok((Self { path, system, state }, earlier))
    }

    fn state(&self) -> MutexGuard<'_, State<R, X>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn file<'s>(&self, state: &'s mut State<R, X>) -> Result<&'s mut Journal<Line<R, X>>, RecordError> {
        let file = match state.file.take() {
            Some(file) => file,
            None => {
                let directory = self.path.directory();
                directory.create_dir_all().map_err(RecordError::at(&directory))?;
                Journal::open(&self.path, &self.system)?.0
            }
        };
        Ok(state.file.insert(file))
    }

    fn add(&self, line: &Line<R, X>) -> Result<(), RecordError> {
        self.file(&mut self.state())?.add(line)
    }

    /// Creates and locks the file now, so that no other process runs the same batch.
    ///
    /// # Errors
    /// Fails like [`Self::open`].
    pub fn lock(&self) -> Result<(), RecordError> {
        self.file(&mut self.state()).map(drop)
    }

    /// Records that a run has begun in a directory.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn note_recording(&self, recording: Recording) -> Result<(), RecordError> {
        self.add(&Line::Recording(recording))
    }

    /// Records that a run will be repeated, and needs no further attention.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn note_abandoned(&self, recording: Recording) -> Result<(), RecordError> {
        self.add(&Line::Abandoned(recording))
    }

    /// Records that the batch has used up its budget without a finding, so that only a longer one resumes it.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn note_exhausted(&self, limit: Duration) -> Result<(), RecordError> {
        self.add(&Line::Exhausted(limit))
    }

    /// Adds finished tests to the next line.
    pub fn push(&self, rows: impl IntoIterator<Item = R>) {
        self.state().pending.extend(rows);
    }

    /// Returns whether the pending rows should be written now. If the file exists, the first and the last are written at once.
    /// `is_ending` is true after the last test.
    pub(super) fn is_due(&self, is_ending: bool) -> bool {
        let state = self.state();
        !state.pending.is_empty()
            && (state.written.elapsed() >= INTERVAL
                || (state.file.is_some() && (is_ending || !state.has_written)))
    }

    /// Makes the pending rows durable.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn flush(&self, totals: X, elapsed: Duration) -> Result<(), RecordError> {
        let mut state = self.state();
        let rows = std::mem::take(&mut state.pending);
        state.written = Instant::now();
        if rows.is_empty() {
            return Ok(());
        }
        state.has_written = true;
        self.file(&mut state)?.add(&Line::Done { rows, totals, elapsed_ms: span::in_ms(elapsed) })
    }

    /// Removes the file once the batch has finished.
    ///
    /// # Errors
    /// Fails if the file cannot be removed.
    pub fn remove(&self) -> Result<(), RecordError> {
        self.state().file.take().map_or(Ok(()), |file| file.remove())
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);

    fn open(
        results: &Path,
        fresh: bool,
        limit: Duration,
    ) -> Result<(BatchJournal<u8>, Earlier<u8>), RecordError> {
        let path = ConfinedPath::new(results).join(UNFINISHED).join("batch.jsonl");
        BatchJournal::open(path, Fingerprint::default(), fresh, Some(limit))
    }

    fn with_row(results: &Path) -> BatchJournal<u8> {
        let (journal, _) = open(results, false, MINUTE).unwrap();
        journal.push([7]);
        journal.flush((), MINUTE).unwrap();
        journal
    }

    #[test]
    fn a_batch_without_rows_writes_nothing() {
        let results = tempfile::tempdir().unwrap();
        open(results.path(), false, MINUTE).unwrap().0.remove().unwrap();
        assert_eq!(std::fs::read_dir(&results).unwrap().count(), 0);
    }

    #[test]
    fn rows_and_time_last_until_the_batch_starts_over() {
        let results = tempfile::tempdir().unwrap();
        drop(with_row(results.path()));
        let (_, earlier) = open(results.path(), false, MINUTE).unwrap();
        assert_eq!((earlier.rows, earlier.elapsed), (vec![7], MINUTE));
        assert!(open(results.path(), true, MINUTE).unwrap().1.rows.is_empty());
    }

    #[test]
    fn only_a_longer_budget_resumes_an_exhausted_batch() {
        let results = tempfile::tempdir().unwrap();
        with_row(results.path()).note_exhausted(MINUTE).unwrap();
        assert_eq!(open(results.path(), false, 2 * MINUTE).unwrap().1.rows, [7]);
        assert!(open(results.path(), false, MINUTE).unwrap().1.rows.is_empty());
    }

    #[test]
    fn a_running_batch_is_not_reset_by_another_process() {
        let results = tempfile::tempdir().unwrap();
        let _running = with_row(results.path());
        assert!(matches!(open(results.path(), true, MINUTE), Err(RecordError::UnderWay { .. })));
    }
}
