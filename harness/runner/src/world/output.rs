//! Chooses where a test's programs write their logs and data.

use std::path::{Path, PathBuf};

use ordalia_node::NodeId;
use ordalia_store::record::{Redactor, RunDirectory};

use crate::placement::{PlacementError, ScratchDirectory, Staging, copy_redacted_logs};
use crate::target::Target;
use crate::{RunError, TestSettings};

/// The run directory itself, or a [`Staging`] directory if the target has secrets.
pub(super) struct OutputDirectory {
    /// The run directory. The path is absolute, because nodes may have a different working directory.
    run: PathBuf,
    scratch: Option<ScratchDirectory>,
}

impl OutputDirectory {
    pub(super) fn new(
        target: &dyn Target,
        settings: &TestSettings,
        run: &RunDirectory,
    ) -> Result<Self, RunError> {
        let run =
            std::path::absolute(run.root()).map_err(RunError::system("cannot find the run directory"))?;
        // A deterministic run needs no staging: its files are already private, and the controller redacts them on
        // export.
        let is_staged = target.inspector().has_secrets() && !settings.plan.is_deterministic();
        let scratch = is_staged.then(ScratchDirectory::new).transpose();
        Ok(Self { run, scratch: scratch.map_err(RunError::system("cannot create a directory in $TMPDIR"))? })
    }

    pub(super) fn path(&self) -> &Path {
        self.scratch.as_ref().map_or(&self.run, ScratchDirectory::path)
    }

    pub(super) fn node(&self, node: NodeId) -> PathBuf {
        self.path().join("nodes").join(node.to_string())
    }

    /// Starts copying staged logs to the run. The redactor must have all of the target's secrets.
    pub(super) fn publish(self, redactor: &Redactor) -> Result<Option<Staging>, RunError> {
        let staging = self.scratch.map(|scratch| Staging::start(scratch, &self.run, redactor));
        staging.transpose().map_err(RunError::system("cannot start copying the logs"))
    }

    /// Saves the logs of a placement that failed to open, and redacts its error, which may quote them.
    pub(super) fn abandon(&self, target: &dyn Target, error: PlacementError) -> RunError {
        let Some(scratch) = &self.scratch else { return error.into() };
        let redactor = Redactor::new(target.inspector().secrets());
        // The placement's error matters more than a log that cannot be saved.
        let _ = copy_redacted_logs(scratch.path(), &self.run, &redactor);
        let original = error.to_string();
        let shown = redactor
            .redact(original.replace(&*scratch.path().to_string_lossy(), &self.run.to_string_lossy()));
        if shown == original { error.into() } else { RunError::Settings(shown) }
    }
}
