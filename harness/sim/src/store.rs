//! Stores a simulated run as a run directory.
//!
//! # Simulated and real runs have the same files
//! `sim` writes the same records, so `judge` and `report` read the same layout. It adds `sim.json`, which
//! allows an exact replay, and `trace.jsonl`.

use ordalia_nemesis::Schedule;
use ordalia_store::record::{RecordError, RunDirectory, write_history, write_json, write_json_lines};

use crate::SimRun;

impl SimRun {
    /// Writes the files of the run, except `sim.json`, which the caller writes.
    pub fn store(&self, schedule: &Schedule, directory: &RunDirectory) -> Result<(), RecordError> {
        directory.write_info(&self.info)?;
        write_json(&directory.schedule(), schedule)?;
        write_json_lines(&directory.faults(), &self.faults)?;
        write_json_lines(&directory.status(), &self.status)?;
        write_json_lines(&directory.trace(), &self.trace)?;
        write_json(&directory.links(), &self.links)?;
        write_json(&directory.disks(), &self.disks)?;
        write_history(&directory.history(), &self.events)
    }
}
