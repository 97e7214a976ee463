//! The timings that earlier calibrations have measured.
//!
//! The system may have changed since another process has calibrated it, so such a timing is only a starting point. A batch uses it
//! only to resume. A single test uses it at once, but [confirms it](crate::run::RealTest::recalibrated) before blaming the system.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use ordalia_campaign::shard::checksum;
use ordalia_runner::lock;
use ordalia_store::plan::{SettingsTable, TestPlan};
use ordalia_store::record::{
    ConfinedPath, Fingerprint, RecordError, StaleReason, read_snapshot, write_snapshot,
};

use super::DIRECTORY;
use crate::{Catalog, Error};

/// The files that this process has written.
static MEASURED_HERE: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());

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
        Ok(Self { directory, file, system: catalog.fingerprint([plan]).vouched_for(true) })
    }

    /// Whether this process has measured the timing.
    pub(super) fn is_current(&self) -> bool {
        lock(&MEASURED_HERE).contains(self.file.path())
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
        write_snapshot(&self.file, &self.system, &SettingsTable(timing.clone()))?;
        lock(&MEASURED_HERE).insert(self.file.path().to_owned());
        Ok(())
    }
}
