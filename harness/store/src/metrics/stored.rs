//! The metrics of a stored run.

use ordalia_history::verdict::Metric;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::metrics::elections::Elections;
use crate::metrics::{Metrics, RunRecord, metrics};
use crate::record::{
    ConfinedPath, DiskTotals, JudgeError, LinkTotals, RecordError, RunDirectory, RunInfo, StatusSample,
    StoredHistory, each_json_line, read_json,
};

/// The part of `verdict.json` with the workload's metrics.
#[derive(Default, Deserialize)]
struct VerdictMetrics {
    #[serde(default)]
    metrics: Vec<Metric>,
}

/// Computes a stored run's metrics. The `verdict.json`, `links.json`, `disks.json` and `status.jsonl` files are optional.
///
/// # Errors
/// Fails if a file cannot be read, or if the events of the history cannot be paired.
pub fn metrics_of(directory: &RunDirectory) -> Result<Metrics, JudgeError> {
    let info = RunInfo::read(&directory.run_json())?;
    let history = StoredHistory::open(&directory.history())?;
    // A long run has too many samples to keep them.
    let mut elections = Elections::new(&info);
    each_json_line(&directory.status(), "a node's status", |sample: StatusSample| elections.add(&sample))?;
    let links: Vec<LinkTotals> = read_optional(&directory.links(), "a list of link totals")?;
    let disks: Vec<DiskTotals> = read_optional(&directory.disks(), "a list of disk totals")?;
    let verdict: VerdictMetrics = read_optional(&directory.verdict(), "a verdict")?;
    let found = metrics(&RunRecord {
        info: &info,
        history: &history,
        status: &[],
        links: &links,
        disks: &disks,
        workload: &verdict.metrics,
    });
    history.confirm_passes()?;
    Ok(Metrics { elections: elections.count(), ..found })
}

fn read_optional<T: DeserializeOwned + Default>(
    path: &ConfinedPath,
    expected: &'static str,
) -> Result<T, RecordError> {
    if path.exists() { read_json(path, expected) } else { Ok(T::default()) }
}
