//! The verdict on a stored run.
//!
//! The verdict depends on the recorded files only. So a run whose controller was killed can still be judged, and
//! judging a run again gives the same verdict.

use std::collections::BTreeMap;
use std::io::Write;

use ordalia_history::verdict::{Budget, Checker, EvidenceFile, History, TestVerdict};
use ordalia_history::{PairError, ReadError};
use ordalia_nemesis::Schedule;
use thiserror::Error;

use super::conclude;
use super::recorded::Recorded;
use crate::record::directory::write_whole;
use crate::record::{
    FaultRecord, RecordError, RunDirectory, RunInfo, merge_node_events, read_history, read_json,
    read_json_lines, write_json,
};

/// Why a stored run could not be judged or measured.
#[derive(Debug, Error)]
pub enum JudgeError {
    /// A file of the run could not be read or written.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// The history could not be read.
    #[error(transparent)]
    History(#[from] ReadError),
    /// The history is not well formed.
    #[error("{location}: {source}")]
    Pairing {
        /// The path of the history, and the line of the event if it is known.
        location: String,
        /// The event that cannot be paired, and why.
        source: PairError,
    },
}

/// Judges a stored run with the checkers of its workload. Writes `verdict.json`, and the evidence files of the checkers.
///
/// # Errors
/// Fails if the run is still under way, or if one of its files is missing or damaged.
pub fn judge_directory(
    directory: &RunDirectory,
    checkers: &[Box<dyn Checker>],
    budget: &Budget,
) -> Result<TestVerdict, JudgeError> {
    let directory = &directory.locked()?;
    let info: RunInfo = read_json(&directory.run_json(), "the settings of a run")?;
    let schedule: Schedule = read_json(&directory.schedule(), "a fault schedule")?;
    let faults: Vec<FaultRecord> = read_json_lines(&directory.faults(), "what a fault did")?;
    // The runner has done this already, unless it was killed.
    let merged = merge_node_events(directory, &info.deaths)?.unwrap_or_default();
    let recorded = read_history(&directory.history())?;
    let unpaired = |source: PairError| {
        let location = recorded.lines.location(directory.history().path(), source.index());
        JudgeError::Pairing { location, source }
    };
    let history = History::new(recorded.events).map_err(unpaired)?;
    let is_torn = recorded.torn_tail || merged.torn_history;
    let run = Recorded { info: &info, schedule: &schedule, faults: &faults, history: &history, is_torn };
    let mut evidence = Vec::new();
    let mut check = |one: &dyn Checker| {
        let (judgement, files) = one.check_with_evidence(&history, budget);
        evidence.extend(files);
        (one.name().to_owned(), judgement)
    };
    let verdict = conclude(&run, checkers, checkers.iter().map(|one| check(one.as_ref())).collect());
    keep(directory, evidence)?;
    write_json(&directory.verdict(), &verdict)?;
    Ok(verdict)
}

/// Writes the evidence of the checkers, and removes the evidence of an earlier verdict. If two checkers write a file of the
/// same name, the last one that has content is kept.
fn keep(directory: &RunDirectory, files: Vec<EvidenceFile>) -> Result<(), RecordError> {
    let mut by_name: BTreeMap<&str, Option<Vec<u8>>> = BTreeMap::new();
    for file in files {
        let kept = by_name.entry(file.name).or_default();
        *kept = file.content.or(kept.take());
    }
    by_name.into_iter().try_for_each(|(name, content)| match content {
        Some(content) => write_whole(&directory.file(name), |writer| writer.write_all(&content)),
        None => directory.file(name).remove().map_err(RecordError::at(&directory.file(name))),
    })
}
