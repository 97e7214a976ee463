//! Finds the results of an earlier process that ran the same batch on the same version of the system.
//!
//! That is certain only for built-in targets. For any other system, the user must vouch for it with `--resume`, which the batches
//! call `is_unchanged`.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use ordalia_campaign::batch::{BatchJournal, Earlier, UNFINISHED};
use ordalia_campaign::shard::checksum;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{ConfinedPath, Fingerprint, Portability, StaleReason};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::Error;

/// Receives a message for the user.
pub type NoteCallback<'a> = &'a dyn Fn(&str);

/// An open journal, and what earlier processes have written to it.
pub(crate) type Opened<R, X> = (BatchJournal<R, X>, Earlier<R, X>);

/// Where a batch keeps its journal.
#[derive(Clone, Copy, Debug)]
pub struct ResumeOptions<'a> {
    /// A results directory, or a shard's work directory.
    pub directory: &'a Path,
    /// True to drop the results of earlier processes.
    pub fresh: bool,
    /// Whether the user vouches that the system under test is the same as in the invocation that is resumed.
    pub is_unchanged: bool,
}

impl ResumeOptions<'_> {
    /// Opens the journal of the batch with these settings and this time limit. `kind` begins the name of its file.
    pub(crate) fn open<R: Serialize + DeserializeOwned, X: Serialize + DeserializeOwned + Default>(
        self,
        kind: &str,
        settings: &impl Serialize,
        system: Fingerprint,
        limit: Option<Duration>,
        note: NoteCallback<'_>,
    ) -> Result<Opened<R, X>, Error> {
        let name = format!("{kind}-{}.jsonl", checksum(&serde_json::to_vec(settings)?));
        let path = ConfinedPath::new(self.directory).join(UNFINISHED).join(name);
        if self.is_unchanged && !path.exists() {
            note("there is nothing to resume with these settings, so the tests start from the beginning");
        }
        let (journal, earlier) =
            BatchJournal::open(path, system.vouched_for(self.is_unchanged), self.fresh, limit)?;
        if self.is_unchanged && earlier.was_finished {
            note(
                "the earlier tests had used up this budget, so they start from the beginning; next time, \
                 use a larger --budget to continue",
            );
        }
        if let Some(stale) = earlier.discarded.as_ref().filter(|_| !self.fresh) {
            note(&discarded(stale));
        }
        Ok((journal, earlier))
    }
}

/// The notice that the results of earlier processes are not used.
pub fn discarded(stale: &StaleReason) -> String {
    format!("{stale}, so the earlier test results are discarded")
}

/// Returns the fingerprint of this build, and of the executables and schedules that the plans name. That is complete for simulated
/// tests. For real ones, `Catalog::fingerprint` adds the programs of their targets.
pub(crate) fn plan_fingerprint<'a>(plans: impl IntoIterator<Item = &'a TestPlan>) -> Fingerprint {
    let mut paths = BTreeSet::new();
    for plan in plans {
        paths.extend(plan.executable.as_deref());
        paths.extend(plan.schedule.as_deref());
    }
    let mut fingerprint = Fingerprint::current_build();
    for path in paths {
        fingerprint.add_file(&path.to_string_lossy(), path, Portability::Portable);
    }
    fingerprint
}
