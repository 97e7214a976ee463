//! The metrics of a stored run.

use serde::de::DeserializeOwned;

use crate::metrics::elections::Elections;
use crate::metrics::{Metrics, RunRecord, metrics};
use crate::record::{
    ConfinedPath, DiskTotals, JudgeError, LinkTotals, RecordError, RunDirectory, RunInfo, StatusSample,
    StoredHistory, each_json_line, read_json,
};

/// Computes a stored run's metrics. The `links.json`, `disks.json` and `status.jsonl` files are optional.
///
/// # Errors
/// Fails if a file cannot be read, or if the events of the history cannot be paired.
pub fn metrics_of(directory: &RunDirectory) -> Result<Metrics, JudgeError> {
    let info = RunInfo::read(&directory.run_json())?;
    let history = StoredHistory::open(&directory.history())?;
    // A long run has too many samples to keep them.
    let mut elections = Elections::new(&info);
    each_json_line(&directory.status(), "a node's status", |sample: StatusSample| elections.add(&sample))?;
    let links: Vec<LinkTotals> = read_list(&directory.links(), "a list of link totals")?;
    let disks: Vec<DiskTotals> = read_list(&directory.disks(), "a list of disk totals")?;
    let found =
        metrics(&RunRecord { info: &info, history: &history, status: &[], links: &links, disks: &disks });
    history.confirm_passes()?;
    Ok(Metrics { elections: elections.count(), ..found })
}

/// Reads a file with a list. An absent file is an empty list.
fn read_list<T: DeserializeOwned>(
    path: &ConfinedPath,
    expected: &'static str,
) -> Result<Vec<T>, RecordError> {
    if path.exists() { read_json(path, expected) } else { Ok(Vec::new()) }
}
