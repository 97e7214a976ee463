//! The format of `trails.json`: what remains of a capture that is not stored.
//!
//! A capture has everything that the nodes exchanged and wrote, including credentials that no one has declared. Unless
//! the user asks for it, it therefore never leaves memory, and a run keeps only what became of the values in its findings.

use ordalia_history::Value;
use ordalia_history::verdict::Finding;
use ordalia_store::record::{RecordError, RunDirectory, read_json, write_json};
use serde::{Deserialize, Serialize};

use super::{Trail, TrailStep, Visibility};

/// The trails of a run's findings. They contain no bytes of messages or files.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct StoredTrails {
    trails: Vec<StoredTrail>,
    /// See [`stores_plain_values`](super::stores_plain_values).
    pub(crate) stores_plain_values: Option<bool>,
}

#[derive(Debug, Serialize, Deserialize)]
struct StoredTrail {
    /// The index of the invocation that wrote the value.
    write: u64,
    value: Value,
    /// When the finding became evident, which is where the trail ends.
    end_ns: Option<u64>,
    steps: Vec<TrailStep>,
    traffic: Visibility,
    files: Visibility,
}

impl StoredTrails {
    const FILE: &str = "trails.json";

    /// Reads the trails of a run. Returns `None` if it has none.
    ///
    /// # Errors
    /// Fails if the file cannot be read, or is corrupt.
    pub fn read(run: &RunDirectory) -> Result<Option<Self>, RecordError> {
        let file = run.file(Self::FILE);
        file.exists().then(|| read_json(&file, "the trails of the findings")).transpose()
    }

    pub(crate) fn write(&self, run: &RunDirectory) -> Result<(), RecordError> {
        write_json(&run.file(Self::FILE), self)
    }

    pub(crate) fn add(&mut self, finding: &Finding, trail: &Trail) {
        self.trails.push(StoredTrail {
            write: trail.followed.write.invoke_index,
            value: trail.followed.value.clone(),
            end_ns: finding.time_ns(),
            steps: trail.steps.clone(),
            traffic: trail.traffic,
            files: trail.files,
        });
    }

    /// Completes a trail that was followed without a capture. It stays incomplete if a check with other limits has
    /// produced a finding that was never traced.
    pub(super) fn complete(&self, finding: &Finding, trail: Trail) -> Trail {
        let key = (trail.followed.write.invoke_index, &trail.followed.value, finding.time_ns());
        match self.trails.iter().find(|stored| (stored.write, &stored.value, stored.end_ns) == key) {
            Some(StoredTrail { steps, traffic, files, .. }) => {
                Trail { steps: steps.clone(), traffic: *traffic, files: *files, ..trail }
            }
            None => trail,
        }
    }
}
