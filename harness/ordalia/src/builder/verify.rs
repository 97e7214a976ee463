//! Verifies a fix from a test function.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use ordalia_store::record::RunDirectory;
use tokio::sync::watch;

use super::real::catalog_with_files;
use crate::Error;
use crate::verify::{DEFAULT_BUDGET, Verifier, VerifyReport};

/// The verification of a fix. Create one with [`verify`].
#[derive(Clone, Debug)]
#[must_use = "a verification does nothing until it is run"]
pub struct Verification {
    run: PathBuf,
    options: BTreeMap<String, String>,
    budget: Duration,
}

/// Prepares to verify that the finding of a stored run of a [`system`](crate::system) no longer occurs.
///
/// This starts the programs of the run's target file without asking, so pass only a run that you trust.
///
/// ```no_run
/// ordalia::verify("results/latest").option("sync", "always").run()?.assert_fixed();
/// # Ok::<(), ordalia::Error>(())
/// ```
pub fn verify(run: impl AsRef<Path>) -> Verification {
    Verification { run: run.as_ref().to_owned(), options: BTreeMap::new(), budget: DEFAULT_BUDGET }
}

impl Verification {
    /// Changes an option of the target, for a fix that is a matter of configuration.
    pub fn option(mut self, name: &str, value: &str) -> Self {
        self.options.insert(name.to_owned(), value.to_owned());
        self
    }

    /// Sets how long the verification takes, unless a test fails. A longer one rules out lower failure rates. The default is ten
    /// minutes.
    pub fn budget(self, budget: Duration) -> Self {
        Self { budget, ..self }
    }

    /// Reruns the failing test and similar ones, until one fails or the budget ends.
    ///
    /// # Errors
    /// Fails if the run is corrupt or has no violation, or if its test cannot be run. A test that still fails is not an error:
    /// check [`VerifyReport::conclusion`].
    pub fn run(self) -> Result<VerifyReport, Error> {
        if tokio::runtime::Handle::try_current().is_ok() {
            return Err(Error::usage(
                "a verification starts its own runtime; call it from a #[test], not from async code",
            ));
        }
        let catalog = catalog_with_files().with_built_in_workloads();
        let run = RunDirectory::open(&self.run)?;
        let (_sender, never) = watch::channel(false);
        Verifier::new(&catalog, &run, self.options)?.run(self.budget, None, &never, &|_| {})
    }
}
