//! The timings that earlier calibrations have measured.

use std::path::Path;

use ordalia_campaign::shard::checksum;
use ordalia_store::plan::{SettingsTable, TestPlan};
use ordalia_store::record::{ConfinedPath, RecordError, read_json, write_json};

use super::DIRECTORY;
use crate::Failure;
use crate::resume::input_checksums;

/// The file for one system with one kind of load.
pub(super) struct Cache {
    directory: ConfinedPath,
    file: ConfinedPath,
}

impl Cache {
    /// The cache for the calibration with this plan. A change of the target file gives another one.
    pub(super) fn new(results: &Path, plan: &TestPlan) -> Result<Self, Failure> {
        let identity = serde_json::to_vec(&(env!("CARGO_PKG_VERSION"), plan, input_checksums([plan])?))?;
        let directory = ConfinedPath::new(results).join(DIRECTORY);
        let file = directory.join(format!("{}.json", checksum(&identity)));
        Ok(Self { directory, file })
    }

    pub(super) fn path(&self) -> &Path {
        self.file.path()
    }

    /// The cached timing. A damaged file counts as none, and the next calibration replaces it.
    pub(super) fn read(&self) -> Option<TestPlan> {
        let SettingsTable(stored) = read_json(&self.file, "a timing").ok()?;
        stored.failover_time.is_some().then(|| super::timing::only_timing(&stored))
    }

    pub(super) fn write(&self, timing: &TestPlan) -> Result<(), Failure> {
        self.directory.create_dir_all().map_err(RecordError::at(&self.directory))?;
        Ok(write_json(&self.file, &SettingsTable(timing.clone()))?)
    }
}
