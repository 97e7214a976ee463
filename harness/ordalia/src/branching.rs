//! Keeps the state of a search that [branches](ordalia_explore), for sweeps and for searches with real programs.
//!
//! A journal only grows, and this state must stay bounded. So it is one file beside the journal, which is replaced now and then. A
//! killed process loses the branches of its last seconds, but never a finding.

use std::time::{Duration, Instant};

use ordalia_campaign::UNFINISHED;
use ordalia_campaign::shard::checksum;
pub use ordalia_explore::{Path, Progress, Root};
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{ConfinedPath, RecordError, read_json, write_json};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};

use crate::Failure;
use crate::resume::{Note, Resume, fingerprint};

/// The least time between two regular writes of the file.
const SAVE_INTERVAL: Duration = Duration::from_secs(5);

/// The content of the file.
#[derive(Serialize, Deserialize)]
struct Stored {
    /// The checksum of the programs under test. Other programs would not return to the same moments.
    fingerprint: String,
    /// The checksum of the text of the state. A damaged state could report a finding that no test has had, or ask for an endless test.
    checksum: String,
    state: Box<RawValue>,
}

impl Stored {
    fn parse_state<T: DeserializeOwned>(&self) -> Option<T> {
        let text = self.state.get();
        if checksum(text.as_bytes()) != self.checksum {
            return None;
        }
        serde_json::from_str(text).ok()
    }
}

/// The file with the state of one search.
pub(crate) struct StateFile {
    directory: ConfinedPath,
    path: ConfinedPath,
    fingerprint: String,
    saved_at: Instant,
}

impl StateFile {
    /// Finds the file of the search with these settings, and returns it with the state of an earlier process. `programs` are the
    /// checksums of the programs under test that the plan does not name. A state that cannot be used is dropped with a note.
    pub fn open<T: DeserializeOwned>(
        resume: Resume<'_>,
        settings: &impl Serialize,
        plan: &TestPlan,
        programs: &str,
        note: Note<'_>,
    ) -> Result<(Self, Option<T>), Failure> {
        let name = checksum(&serde_json::to_vec(&(settings, plan))?);
        let directory = ConfinedPath::new(resume.directory).join(UNFINISHED);
        let file = Self {
            path: directory.join(format!("branches-{name}.json")),
            directory,
            fingerprint: fingerprint(std::slice::from_ref(plan))? + programs,
            saved_at: Instant::now(),
        };
        if resume.fresh || !file.path.exists() {
            return Ok((file, None));
        }

        let state = match read_json::<Stored>(&file.path, "the state of a search") {
            Ok(stored) if stored.fingerprint == file.fingerprint => {
                let state = stored.parse_state();
                if state.is_none() {
                    note(&format!(
                        "the tests and moments of the earlier search are discarded: {} is damaged",
                        file.path.display()
                    ));
                }
                state
            }
            Ok(_) => {
                note(
                    "the program under test has changed, so the tests and moments of the earlier search are discarded",
                );
                None
            }
            Err(error) => {
                note(&format!("the tests and moments of the earlier search are discarded: {error}"));
                None
            }
        };
        Ok((file, state))
    }

    /// Whether it is time for the next regular write.
    pub fn is_due(&self) -> bool {
        self.saved_at.elapsed() >= SAVE_INTERVAL
    }

    /// Replaces the file atomically.
    pub fn save(&mut self, state: &impl Serialize) -> Result<(), RecordError> {
        self.saved_at = Instant::now();
        self.directory.create_dir_all().map_err(RecordError::at(&self.directory))?;
        let state =
            to_raw_value(state).map_err(std::io::Error::other).map_err(RecordError::at(&self.path))?;
        let checksum = checksum(state.get().as_bytes());
        write_json(&self.path, &Stored { fingerprint: self.fingerprint.clone(), checksum, state })
    }

    /// Removes the file, because the search is finished.
    pub fn remove(self) -> Result<(), RecordError> {
        if !self.path.exists() {
            return Ok(());
        }
        self.path.remove().map_err(RecordError::at(&self.path))
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    /// Opens the file for these programs, and returns it with its state and the notes.
    fn open(directory: &std::path::Path, programs: &str) -> (StateFile, Option<u32>, Vec<String>) {
        let notes = RefCell::new(Vec::new());
        let note = |text: &str| notes.borrow_mut().push(text.to_owned());
        let resume = Resume { directory, fresh: false };
        let (file, state) = StateFile::open(resume, &(), &TestPlan::default(), programs, &note).unwrap();
        (file, state, notes.into_inner())
    }

    #[test]
    fn the_state_is_kept_only_for_the_same_program() {
        let directory = tempfile::tempdir().unwrap();
        open(directory.path(), "old").0.save(&7).unwrap();
        assert_eq!(open(directory.path(), "old").1, Some(7));

        let (_, state, notes) = open(directory.path(), "new");
        assert_eq!(state, None);
        assert!(notes[0].contains("has changed"), "{notes:?}");
    }

    #[test]
    fn a_damaged_state_is_discarded_with_a_note() {
        let directory = tempfile::tempdir().unwrap();
        let (mut file, ..) = open(directory.path(), "");
        file.save(&1_234_567_890).unwrap();
        let text = std::fs::read_to_string(file.path.path()).unwrap();
        std::fs::write(file.path.path(), text.replace("1234567890", "1234567891")).unwrap();

        let (_, state, notes) = open(directory.path(), "");
        assert_eq!((state, notes.len()), (None, 1));
    }
}
