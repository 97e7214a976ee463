//! The metrics of a stored run.

use ordalia_history::{fault_windows, pair};
use serde::de::DeserializeOwned;

use crate::metrics::{Metrics, RunRecord, metrics};
use crate::record::{
    ConfinedPath, DiskTotals, JudgeError, LinkTotals, RecordError, RunDirectory, RunInfo, StatusSample,
    read_history, read_json, read_json_lines,
};

/// The metrics of a stored run. The files `links.json`, `disks.json` and `status.jsonl` may be absent.
///
/// # Errors
/// Fails if a file cannot be read, or if the events of the history cannot be paired.
pub fn metrics_of(directory: &RunDirectory) -> Result<Metrics, JudgeError> {
    let info: RunInfo = read_json(&directory.run_json(), "the settings of a run")?;
    let path = directory.history();
    let events = read_history(&path)?.events;
    let operations = pair(&events)
        .map_err(|source| JudgeError::Pairing { location: path.display().to_string(), source })?;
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
    }))
}

/// Reads a file with a list. An absent file is an empty list.
fn read_list<T: DeserializeOwned>(
    path: &ConfinedPath,
    expected: &'static str,
) -> Result<Vec<T>, RecordError> {
    if path.exists() { read_json(path, expected) } else { Ok(Vec::new()) }
}
