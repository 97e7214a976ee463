//! Chooses where a test's programs write their logs and data.

use std::path::{Path, PathBuf};

use ordalia_node::NodeId;
use ordalia_store::record::{Redactor, RunDirectory};

use crate::placement::{PlacementError, ScratchDirectory, Staging, copy_redacted_logs};
use crate::target::Target;
use crate::{RunError, TestSettings};

/// The run directory itself, or a [`Staging`] directory if the target has secrets or the cluster may outlive the run.
pub(crate) struct OutputDirectory {
    /// The path is absolute, because nodes may have a different working directory.
    path: PathBuf,
    is_staged: bool,
    /// Copies the logs to the current run.
    staging: Option<Staging>,
    /// Dropped after the logs have been copied.
    _scratch: Option<ScratchDirectory>,
}

impl OutputDirectory {
    pub(super) fn new(
        target: &dyn Target,
        settings: &TestSettings,
        run: &RunDirectory,
    ) -> Result<Self, RunError> {
        let shared = settings.cluster.as_ref().map(|cluster| cluster.directory.as_path());
        // A deterministic run needs no staging: its files are already private, and the controller redacts them on
        // export.
        let is_secret = target.inspector().has_secrets() && !settings.plan.is_deterministic();
        let scratch = (is_secret && shared.is_none()).then(ScratchDirectory::new).transpose();
        let scratch = scratch.map_err(RunError::system("cannot create a directory in $TMPDIR"))?;
        let staged = shared.or(scratch.as_ref().map(ScratchDirectory::path));
        let path = std::path::absolute(staged.unwrap_or(run.root()));
        Ok(Self {
            path: path.map_err(RunError::system("cannot find the run directory"))?,
            is_staged: staged.is_some(),
            staging: None,
            _scratch: scratch,
        })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn is_staged(&self) -> bool {
        self.is_staged
    }

    pub(super) fn node(&self, node: NodeId) -> PathBuf {
        self.path.join("nodes").join(node.to_string())
    }

    /// Starts copying staged logs to a run, from their beginning. The redactor must have all of the target's secrets.
    pub(super) fn publish(&mut self, run: &RunDirectory, redactor: &Redactor) -> Result<(), RunError> {
        let staging = self.is_staged.then(|| Staging::start(&self.path, run.root(), redactor));
        self.staging = staging.transpose().map_err(RunError::system("cannot start copying the logs"))?;
        Ok(())
    }

    /// Copies what the programs have logged so far.
    pub(crate) fn flush(&self) -> std::io::Result<()> {
        self.staging.as_ref().map_or(Ok(()), Staging::flush)
    }

    /// Leaves the current run's logs as they are, while the programs continue.
    pub(super) fn withdraw(&mut self) {
        self.staging = None;
    }

    /// Saves the logs of a placement that failed to open, and redacts its error, which may quote them.
    pub(super) fn abandon(&self, target: &dyn Target, run: &RunDirectory, error: PlacementError) -> RunError {
        if !self.is_staged {
            return error.into();
        }
        let redactor = Redactor::new(target.inspector().secrets());
        // The placement's error matters more than a log that cannot be saved.
        let _ = copy_redacted_logs(&self.path, run.root(), &redactor);
        let original = error.to_string();
        let shown =
            redactor.redact(original.replace(&*self.path.to_string_lossy(), &run.root().to_string_lossy()));
        if shown == original { error.into() } else { RunError::Settings(shown) }
    }
}
