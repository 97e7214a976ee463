//! `results/comparisons/STAMP/`: the files of a comparison.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use anyhow::Context;
use ordalia_nemesis::Schedule;
use ordalia_report::RunTable;
use ordalia_store::metrics::comparison::Comparison;
use ordalia_store::metrics::curves::MetricCurves;
use ordalia_store::record::{
    ConfinedPath, DirectoryLock, RunDirectory, create_directory, link_latest, write_json,
};

use crate::Error;

/// The directory of one comparison.
pub struct ComparisonDirectory {
    root: PathBuf,
    _lock: DirectoryLock,
}

impl ComparisonDirectory {
    /// Creates the directory.
    pub(super) fn create(results: &Path) -> Result<Self, Error> {
        let parent = ConfinedPath::new(results).join("comparisons");
        let name = create_directory(&parent, &ordalia_store::record::time_stamp())?;
        let root = parent.path().join(name);
        Ok(Self { _lock: DirectoryLock::new(&root)?, root })
    }

    /// Returns the path of the comparison's report, `index.html`.
    pub fn page(&self) -> ConfinedPath {
        ConfinedPath::new(&self.root).join("index.html")
    }

    /// Returns the directory's path.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// Returns the path of the comparison's data, `compare.json`.
    pub fn json(&self) -> ConfinedPath {
        ConfinedPath::new(&self.root).join("compare.json")
    }

    /// Writes a seed's fault schedule to `schedules/NAME.json`, for use by the commands that reproduce the
    /// runs.
    pub(super) fn keep_schedule(&self, name: &str, schedule: &Schedule) -> Result<PathBuf, Error> {
        let directory = ConfinedPath::new(&self.root).join("schedules");
        directory.create_dir_all().with_context(|| directory.display().to_string())?;
        let path = directory.join(format!("{name}.json"));
        write_json(&path, schedule)?;
        Ok(path.path().to_owned())
    }

    /// Returns a run's path relative to this directory, or an absolute path for runs outside the results
    /// directory.
    pub(super) fn relative(&self, run: &Path) -> String {
        let whole = |path: &Path| fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
        let here = whole(&self.root);
        let run = whole(run);
        let inside = here.ancestors().nth(2).and_then(|results| run.strip_prefix(results).ok());
        inside.map_or(run.clone(), |inside| Path::new("../..").join(inside)).display().to_string()
    }

    /// The directory with a link to each run.
    fn links(&self) -> PathBuf {
        self.root.join("runs")
    }

    /// Makes the link to a run, unless it exists.
    fn link(&self, side: usize, seed: u64, run: &RunDirectory) -> Result<(), Error> {
        let link = self.links().join(format!("seed-{seed}-side-{}", side + 1));
        if !link.is_symlink() {
            // Joining an absolute path does not change it.
            let target = Path::new("..").join(self.relative(run.root()));
            fs::create_dir_all(self.links())
                .and_then(|()| symlink(&target, &link))
                .with_context(|| link.display().to_string())?;
        }
        Ok(())
    }

    /// Writes `compare.json`, the page with its tables and figures, and a link to each run.
    pub(super) fn write(
        &self,
        comparison: &Comparison,
        table: &RunTable<'_>,
        runs: &[((usize, u64), RunDirectory)],
    ) -> Result<(), Error> {
        write_json(&self.json(), comparison)?;
        for ((side, seed), run) in runs {
            self.link(*side, *seed, run)?;
        }
        Ok(ordalia_report::render_comparison(comparison, table, runs, &self.page())?)
    }

    /// Writes `compare.json` and the page of curves.
    pub(super) fn write_curves(&self, curves: &MetricCurves, table: &RunTable<'_>) -> Result<(), Error> {
        write_json(&self.json(), curves)?;
        Ok(ordalia_report::render_curves(curves, table, &self.page())?)
    }

    /// Links `results/comparisons/latest` to this directory. The link is replaced atomically.
    pub(super) fn point_latest(&self, results: &Path) -> Result<(), Error> {
        let name = Path::new(self.root.file_name().unwrap_or_default());
        Ok(link_latest(&results.join("comparisons"), name)?)
    }
}
