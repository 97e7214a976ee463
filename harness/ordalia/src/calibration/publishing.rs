//! Turns a calibration that is the result of a command into an ordinary stored run.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::Context;
use ordalia_store::plan::Command;
use ordalia_store::record::{ConfinedPath, RunDirectory, create_directory, link_latest};

use crate::error::CalibrationRun;
use crate::run::info_of;
use crate::{Catalog, Error};

impl CalibrationRun {
    /// Moves the run among the runs in `results`, where `run --replay` and `shrink` expect it, and writes its report.
    pub(super) fn publish(&mut self, catalog: &Catalog, results: &Path) -> Result<(), Error> {
        let run = self.run.as_path();
        let name = |path: Option<&Path>| {
            path.and_then(Path::file_name).unwrap_or_default().to_string_lossy().into_owned()
        };
        let test = name(run.parent());
        let own = create_directory(&ConfinedPath::new(results).join(&test), &name(Some(run)))?;
        let inside = Path::new(&test).join(own);
        let root = results.join(&inside);
        fs::rename(run, &root)
            .with_context(|| format!("cannot move {} to {}", run.display(), root.display()))?;
        link_latest(results, &inside)?;

        // No seed generates the schedule of a calibration, so the command names the stored run.
        let mut command = Command::new([catalog.program(), "run"]);
        command.flag("--replay", root.display());
        let run = RunDirectory::open(&root)?.locked()?;
        let mut info = info_of(&run)?;
        info.command = command.to_string();
        // A calibration's time limit is only an upper bound, but a replay treats it as the planned duration.
        info.plan.time_limit = Some(Duration::from_secs(info.load_duration_ms() / 1_000 + 1));
        run.write_info(&info)?;
        catalog.render(&run)?;
        self.run = root;
        self.command = info.command;
        Ok(())
    }
}
