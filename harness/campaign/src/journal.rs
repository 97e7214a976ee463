//! The journal of a campaign, `journal.jsonl`. It records which jobs were begun and which are done. Each line is
//! durable before the campaign continues, so a campaign can be resumed from its journal.
//!
//! A job that was begun but not done is run again. An incomplete last line is dropped: its writer was killed. The
//! file is locked while the campaign runs, so that no two processes run the same campaign.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{CampaignError, JobResult};
use ordalia_store::record::{self, ConfinedPath, RecordError, each_json_line};

/// A line of the journal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "line", rename_all = "lowercase")]
pub enum Line {
    /// A job has begun.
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
        /// The run's directory, relative to the directory of results.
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

/// The identity of a job in every plan: the name of the cell, and the seed.
pub type JobId = (String, u64);

/// The content of a journal.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Past {
    /// The jobs that are done.
    pub done: BTreeMap<JobId, JobResult>,
    /// The jobs that were begun, but neither done nor abandoned, with the directory of the run if there is one.
    pub begun: BTreeMap<JobId, Option<String>>,
}

impl Past {
    /// Reads a journal whose campaign may still be running.
    ///
    /// # Errors
    /// Fails if the journal cannot be read, or if a line is invalid.
    pub fn read(path: &ConfinedPath) -> Result<Self, CampaignError> {
        let mut past = Self::default();
        each_json_line(path, "a line of a campaign's journal", |line| past.add(line))?;
        Ok(past)
    }

    fn add(&mut self, line: Line) {
        match line {
            Line::Begun { cell, seed } => {
                self.begun.insert((cell, seed), None);
            }
            Line::Recording { cell, seed, directory } => {
                self.begun.insert((cell, seed), Some(directory));
            }
            Line::Done { cell, seed, result } => {
                self.begun.remove(&(cell.clone(), seed));
                self.done.insert((cell, seed), *result);
            }
            Line::Abandoned { cell, seed, .. } => {
                self.begun.remove(&(cell, seed));
            }
        }
    }
}

/// The journal of a campaign, locked for writing.
pub type Journal = record::Journal<Line>;

/// Opens the journal of a campaign, or creates it, and reads its content.
///
/// # Errors
/// Fails if another process has the journal open, if it cannot be read, or if a line is invalid.
pub fn open_journal(path: &ConfinedPath) -> Result<(Journal, Past), CampaignError> {
    match Journal::open(path) {
        Ok(journal) => Ok((journal, Past::read(path)?)),
        Err(RecordError::UnderWay { path }) => Err(CampaignError::UnderWay { path }),
        Err(error) => Err(error.into()),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn begun(seed: u64) -> Line {
        Line::Begun { cell: "c".to_owned(), seed }
    }

    fn done(seed: u64) -> Line {
        let result = JobResult::failed("x".to_owned(), None, "again".to_owned(), 1);
        Line::Done { cell: "c".to_owned(), seed, result: Box::new(result) }
    }

    #[test]
    fn what_was_begun_and_not_done_is_told_and_a_torn_line_is_dropped() {
        let directory = tempfile::tempdir().unwrap();
        let path = ConfinedPath::new(directory.path()).join("journal.jsonl");
        let (mut journal, past) = open_journal(&path).unwrap();
        assert_eq!(past, Past::default());
        for line in [begun(1), done(1), begun(2), begun(3)] {
            journal.add(&line).unwrap();
        }
        let line = Line::Recording { cell: "c".to_owned(), seed: 3, directory: "t.w/x-3".to_owned() };
        journal.add(&line).unwrap();
        drop(journal);
        let whole = fs::read(&path).unwrap();
        let torn = serde_json::to_vec(&done(2)).unwrap();
        fs::write(&path, [whole.as_slice(), &torn[..torn.len() / 2]].concat()).unwrap();
        let (mut journal, past) = open_journal(&path).unwrap();
        assert_eq!(past.done.keys().map(|(_, seed)| *seed).collect::<Vec<_>>(), [1]);
        let left = [(("c".to_owned(), 2), None), (("c".to_owned(), 3), Some("t.w/x-3".to_owned()))];
        assert_eq!(past.begun, BTreeMap::from(left));
        journal.add(&done(2)).unwrap();
        assert_eq!(Past::read(&path).unwrap().done.len(), 2);
    }

    #[test]
    fn a_journal_is_locked_and_errors_name_the_line() {
        let directory = tempfile::tempdir().unwrap();
        let path = ConfinedPath::new(directory.path()).join("journal.jsonl");
        let (open, _) = open_journal(&path).unwrap();
        assert!(matches!(open_journal(&path), Err(CampaignError::UnderWay { .. })));
        drop(open);
        fs::write(&path, "{}\n").unwrap();
        let error = open_journal(&path).unwrap_err().to_string();
        assert!(error.contains("journal.jsonl:1"), "{error}");
    }
}
