//! The campaign journal, `journal.jsonl`, which records the jobs that have started and finished. Each line is
//! made durable before the campaign continues, so a campaign can be resumed from its journal.
//!
//! A job that started but did not finish is rerun. An incomplete last line, left by a killed writer, is
//! dropped. The file is locked while the campaign runs, so that no two processes run the same campaign.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{CampaignError, JobResult};
use ordalia_store::record::{self, ConfinedPath, Fingerprint, RecordError, StaleReason};

/// A line of the journal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "line", rename_all = "lowercase")]
pub enum JournalEntry {
    /// A job has started.
    Begun {
        /// The name of the cell.
        cell: String,
        /// The seed of the job.
        seed: u64,
    },
    /// The run of a job is being recorded.
    Recording {
        /// The name of the cell.
        cell: String,
        /// The seed of the job.
        seed: u64,
        /// The run directory, relative to the results directory.
        directory: String,
    },
    /// A job is done.
    Done {
        /// The name of the cell.
        cell: String,
        /// The seed of the job.
        seed: u64,
        /// The verdict, duration and metrics of the job.
        result: Box<JobResult>,
    },
    /// A job was abandoned, and will be run again.
    Abandoned {
        /// The name of the cell.
        cell: String,
        /// The seed of the job.
        seed: u64,
        /// The directory of the abandoned run, which is marked as ended early.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        directory: Option<String>,
    },
}

/// Identifies a job across plans by its cell name and seed.
pub type JobId = (String, u64);

/// The content of a journal.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct JournalState {
    /// The jobs that are done.
    pub done: BTreeMap<JobId, JobResult>,
    /// The jobs that started but neither finished nor were abandoned, each with its run directory, if any.
    pub begun: BTreeMap<JobId, Option<String>>,
    /// Why the content was discarded, if it was.
    pub discarded: Option<StaleReason>,
}

impl JournalState {
    fn add(&mut self, line: JournalEntry) {
        match line {
            JournalEntry::Begun { cell, seed } => {
                self.begun.insert((cell, seed), None);
            }
            JournalEntry::Recording { cell, seed, directory } => {
                self.begun.insert((cell, seed), Some(directory));
            }
            JournalEntry::Done { cell, seed, result } => {
                self.begun.remove(&(cell.clone(), seed));
                self.done.insert((cell, seed), *result);
            }
            JournalEntry::Abandoned { cell, seed, .. } => {
                self.begun.remove(&(cell, seed));
            }
        }
    }
}

/// The journal of a campaign, locked for writing.
pub type Journal = record::Journal<JournalEntry>;

/// Opens or creates the journal of a campaign on this version of the system, and reads its content.
///
/// # Errors
/// Fails if another process has the journal open, or if it cannot be written.
pub fn open_journal(
    path: &ConfinedPath,
    system: &Fingerprint,
) -> Result<(Journal, JournalState), CampaignError> {
    let (journal, restored) = Journal::open(path, system).map_err(|error| match error {
        RecordError::UnderWay { path } => CampaignError::UnderWay { path },
        other => other.into(),
    })?;
    let mut past = JournalState::default();
    match restored {
        Ok(lines) => {
            for line in lines {
                past.add(line);
            }
        }
        Err(stale) => past.discarded = Some(stale),
    }
    Ok((journal, past))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn begun(seed: u64) -> JournalEntry {
        JournalEntry::Begun { cell: "c".to_owned(), seed }
    }

    fn done(seed: u64) -> JournalEntry {
        let result = JobResult::failed("x".to_owned(), None, "again".to_owned(), 1);
        JournalEntry::Done { cell: "c".to_owned(), seed, result: Box::new(result) }
    }

    #[test]
    fn what_was_begun_and_not_done_is_told_and_a_torn_line_is_dropped() {
        let directory = tempfile::tempdir().unwrap();
        let path = ConfinedPath::new(directory.path()).join("journal.jsonl");
        let (mut journal, past) = open_journal(&path, &Fingerprint::default()).unwrap();
        assert_eq!(past, JournalState::default());
        for line in [begun(1), done(1), begun(2), begun(3)] {
            journal.add(&line).unwrap();
        }
        let line = JournalEntry::Recording { cell: "c".to_owned(), seed: 3, directory: "t.w/x-3".to_owned() };
        journal.add(&line).unwrap();
        drop(journal);
        let whole = fs::read(&path).unwrap();
        let torn = serde_json::to_vec(&done(2)).unwrap();
        fs::write(&path, [whole.as_slice(), &torn[..torn.len() / 2]].concat()).unwrap();
        let (mut journal, past) = open_journal(&path, &Fingerprint::default()).unwrap();
        assert_eq!(past.done.keys().map(|(_, seed)| *seed).collect::<Vec<_>>(), [1]);
        let left = [(("c".to_owned(), 2), None), (("c".to_owned(), 3), Some("t.w/x-3".to_owned()))];
        assert_eq!(past.begun, BTreeMap::from(left));
        journal.add(&done(2)).unwrap();
        drop(journal);
        assert_eq!(open_journal(&path, &Fingerprint::default()).unwrap().1.done.len(), 2);
    }

    #[test]
    fn a_journal_is_locked() {
        let directory = tempfile::tempdir().unwrap();
        let path = ConfinedPath::new(directory.path()).join("journal.jsonl");
        let _open = open_journal(&path, &Fingerprint::default()).unwrap();
        assert!(matches!(open_journal(&path, &Fingerprint::default()), Err(CampaignError::UnderWay { .. })));
    }
}
