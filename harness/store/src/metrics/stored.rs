//! The metrics of a stored run.

use std::path::PathBuf;

use ordalia_history::{PairError, fault_windows, pair};
use serde::de::DeserializeOwned;
use thiserror::Error;

use crate::metrics::{Metrics, RunRecord, metrics};
use crate::record::{
    ConfinedPath, DiskTotals, LinkTotals, RecordError, RunDirectory, RunInfo, StatusSample, read_history,
    read_json, read_json_lines,
};

/// Why the metrics of a stored run cannot be computed.
#[derive(Debug, Error)]
pub enum MeasureError {
    /// A file of the run could not be read.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// The events of the history cannot be paired into operations.
    #[error("{}: {source}", path.display())]
    Pairing {
        /// The path of the history.
        path: PathBuf,
        /// The event that cannot be paired, and why.
        source: PairError,
    },
}

/// The metrics of a stored run. The files `links.json`, `disks.json` and `status.jsonl` may be absent.
///
/// # Errors
/// Fails if a file cannot be read, or if the events of the history cannot be paired.
pub fn metrics_of(directory: &RunDirectory) -> Result<Metrics, MeasureError> {
    let info: RunInfo = read_json(&directory.run_json(), "the settings of a run")?;
    let path = directory.history();
    let events = read_history(&path).map_err(RecordError::from)?.events;
    let operations =
        pair(&events).map_err(|source| MeasureError::Pairing { path: path.path().to_owned(), source })?;
    let status: Vec<StatusSample> = read_json_lines(&directory.status(), "a node's status")?;
    let links: Vec<LinkTotals> = read_list(&directory.links(), "a list of link totals")?;
    let disks: Vec<DiskTotals> = read_list(&directory.disks(), "a list of disk totals")?;
    Ok(metrics(&RunRecord {
        info: &info,
        operations: &operations,
        faults: &fault_windows(&events),
        status: &status,
        links: &links,
        disks: &disks,
        elections: None,
    }))
}

/// Reads a file with a list. An absent file is an empty list.
fn read_list<T: DeserializeOwned>(
    path: &ConfinedPath,
    expected: &'static str,
) -> Result<Vec<T>, RecordError> {
    if path.exists() { read_json(path, expected) } else { Ok(Vec::new()) }
}
