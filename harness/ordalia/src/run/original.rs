//! Compares the replay of a simulated run with the stored run.

use std::path::Path;

use ordalia_store::record::{RunDirectory, binary_checksum, read_history};

use super::info_of;
use crate::Error;

/// A stored simulated run that is being replayed.
pub struct OriginalSimRun(RunDirectory);

impl OriginalSimRun {
    /// Opens the run to which a directory or a `sim.json` belongs. Returns `None` for a test that is stored without its run.
    pub fn find(path: &Path) -> Option<Self> {
        let root = if path.ends_with("sim.json") { path.parent()? } else { path };
        RunDirectory::open(&Path::new(".").join(root)).ok().map(Self)
    }

    /// Describes how a replay differs from this run. Returns `None` if both have the same history.
    ///
    /// # Errors
    /// Fails if either run cannot be read.
    pub fn difference(&self, replay: &RunDirectory) -> Result<Option<String>, Error> {
        let before = read_history(&self.0.history())?.events;
        let now = read_history(&replay.history())?.events;
        if before == now {
            return Ok(None);
        }
        let first = before.iter().zip(&now).take_while(|(before, now)| before == now).count();
        let cause = if info_of(&self.0)?.binary == binary_checksum() {
            "this build stored the run, so either its files were edited or the target is not deterministic"
        } else {
            "another build stored the run"
        };
        Ok(Some(format!("the histories differ from event {first} on; {cause}")))
    }
}
