//! Finds the results of an earlier process that ran the same batch on the same version of the system.
//!
//! That is certain only for built-in targets. For any other system, the user must vouch for it with `--resume`, which the batches
//! call `is_unchanged`.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use ordalia_campaign::Checkpoint;
use ordalia_campaign::shard::checksum;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{Fingerprint, Portability, StaleReason};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::Error;

/// Receives a message for the user.
pub type NoteCallback<'a> = &'a dyn Fn(&str);

/// Where a batch keeps its [`Checkpoint`].
#[derive(Clone, Copy, Debug)]
pub struct ResumeOptions<'a> {
    /// A results directory, or a shard's work directory.
    pub directory: &'a Path,
    /// True to drop the results of earlier processes.
    pub fresh: bool,
    /// Whether the user vouches that the system under test is the same as in the invocation that is resumed.
    pub is_unchanged: bool,
}

impl<'a> ResumeOptions<'a> {
    /// Locates the stored state of the batch with these settings. `kind` begins the names of its files.
    pub(crate) fn batch(
        self,
        kind: &str,
        settings: &impl Serialize,
        system: Fingerprint,
        note: NoteCallback<'a>,
    ) -> Result<StoredBatch<'a>, Error> {
        let name = format!("{kind}-{}", checksum(&serde_json::to_vec(settings)?));
        let system = system.vouched_for(self.is_unchanged);
        Ok(StoredBatch { directory: self.directory, fresh: self.fresh, name, system, note })
    }
}

/// The stored state of one batch.
pub(crate) struct StoredBatch<'a> {
    pub directory: &'a Path,
    /// True to drop the results of earlier processes.
    pub fresh: bool,
    pub name: String,
    pub system: Fingerprint,
    /// Receives the reason when state is discarded.
    pub note: NoteCallback<'a>,
}

impl StoredBatch<'_> {
    /// Opens the checkpoint, and returns it with the lines of earlier processes. Stale lines are discarded with a note.
    pub fn open<T: Serialize + DeserializeOwned>(&self) -> Result<(Checkpoint<T>, Vec<T>), Error> {
        let (checkpoint, restored) = Checkpoint::open(self.directory, &self.name, &self.system, self.fresh)?;
        if let Err(stale) = &restored {
            (self.note)(&discarded(stale));
        }
        Ok((checkpoint, restored.unwrap_or_default()))
    }

    /// Records that the batch has used up its time limit without a finding. The caller keeps its checkpoint.
    pub fn note_exhausted(&self, time: Duration) -> Result<(), Error> {
        let (mut limits, _) = Checkpoint::open(self.directory, &self.exhausted(), &self.system, true)?;
        Ok(limits.add(&time)?)
    }

    /// Decides whether a batch with this time limit resumes one that was [exhausted](Self::note_exhausted). It does so only with
    /// more time. With the same time again, the user wants new tests.
    pub fn with_time_limit(mut self, time: Option<Duration>) -> Result<Self, Error> {
        let (limits, restored) =
            Checkpoint::<Duration>::open(self.directory, &self.exhausted(), &self.system, self.fresh)?;
        limits.finish()?;
        match restored {
            Ok(mut earlier) => {
                self.fresh |= earlier.pop().zip(time).is_some_and(|(earlier, time)| time <= earlier)
            }
            Err(stale) => {
                (self.note)(&discarded(&stale));
                self.fresh = true;
            }
        }
        Ok(self)
    }

    /// The name of the checkpoint that has the time limit of an exhausted batch.
    fn exhausted(&self) -> String {
        format!("{}-exhausted", self.name)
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
