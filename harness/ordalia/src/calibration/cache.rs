//! The timings that earlier calibrations have measured.

use std::path::Path;

use ordalia_campaign::shard::checksum;
use ordalia_store::plan::{SettingsTable, TestPlan};
use ordalia_store::record::{
    ConfinedPath, Fingerprint, RecordError, StaleReason, read_snapshot, write_snapshot,
};

use super::DIRECTORY;
use crate::{Catalog, Error};

/// The file for one system with one kind of load.
pub(super) struct Cache {
    directory: ConfinedPath,
    file: ConfinedPath,
    system: Fingerprint,
}

impl Cache {
    /// The cache for the calibration with this plan, and for the current version of its system.
    pub(super) fn new(catalog: &Catalog, results: &Path, plan: &TestPlan) -> Result<Self, Error> {
        let identity = serde_json::to_vec(plan)?;
        let directory = ConfinedPath::new(results).join(DIRECTORY);
        let file = directory.join(format!("{}.json", checksum(&identity)));
        Ok(Self { directory, file, system: catalog.fingerprint([plan]) })
    }

    pub(super) fn path(&self) -> &Path {
        self.file.path()
    }

    /// Returns the cached timing, if there is one. The next calibration replaces a stale file.
    pub(super) fn read(&self) -> Result<Option<TestPlan>, StaleReason> {
        let stored = read_snapshot::<SettingsTable>(&self.file, &self.system)?;
        Ok(stored
            .map(|table| super::timing::only_timing(&table.0))
            .filter(|timing| timing.failover_time.is_some()))
    }

    pub(super) fn write(&self, timing: &TestPlan) -> Result<(), Error> {
        self.directory.create_dir_all().map_err(RecordError::at(&self.directory))?;
        Ok(write_snapshot(&self.file, &self.system, &SettingsTable(timing.clone()))?)
    }
}
