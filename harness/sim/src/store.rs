//! A simulated run as a folder, with the files of a real one.

use ordalia_nemesis::Schedule;
use ordalia_store::record::{RecordError, RunFolder, write_history, write_json, write_json_lines};

use crate::SimRun;

impl SimRun {
    /// Writes the files of the run, except `sim.json`, which the caller writes.
    pub fn store(&self, schedule: &Schedule, folder: &RunFolder) -> Result<(), RecordError> {
        folder.write_info(&self.info)?;
        write_json(&folder.schedule(), schedule)?;
        write_json_lines(&folder.faults(), &self.faults)?;
        write_json_lines(&folder.status(), &self.status)?;
        write_json_lines(&folder.trace(), &self.trace)?;
        write_json(&folder.links(), &self.links)?;
        write_json(&folder.disks(), &self.disks)?;
        write_history(&folder.history(), &self.events)
    }
}
