//! Finds the results of an earlier process that ran the same batch.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use ordalia_campaign::Checkpoint;
use ordalia_campaign::shard::checksum;
use ordalia_store::plan::TestPlan;
use ordalia_store::record::{RecordError, binary_checksum};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::Failure;

/// Receives a message for the user.
pub type Note<'a> = &'a dyn Fn(&str);

/// Where a batch keeps its [`Checkpoint`].
#[derive(Clone, Copy, Debug)]
pub struct Resume<'a> {
    /// A directory of results, or the work directory of a shard.
    pub directory: &'a Path,
    /// True to drop the results of earlier processes.
    pub fresh: bool,
}

impl Resume<'_> {
    /// Opens the checkpoint of a batch, and returns it with the lines of earlier processes. These count only if they had the same
    /// `settings`, the same program, and the same content of the files that `plans` name. `kind` begins the name of the file.
    pub(crate) fn open<T: Serialize + DeserializeOwned>(
        self,
        kind: &str,
        settings: &impl Serialize,
        plans: &[TestPlan],
    ) -> Result<(Checkpoint<T>, Vec<T>), Failure> {
        let identity = serde_json::to_vec(&(settings, plans, fingerprint(plans)?))?;
        let name = format!("{kind}-{}", checksum(&identity));
        Ok(Checkpoint::open(self.directory, &name, self.fresh)?)
    }

    /// Notes that a batch has used up its time limit without a finding. The caller keeps its checkpoint.
    pub(crate) fn note_exhausted(
        self,
        kind: &str,
        settings: &impl Serialize,
        plans: &[TestPlan],
        time: Duration,
    ) -> Result<(), Failure> {
        let (mut limits, _) = Self { fresh: true, ..self }.open(&exhausted(kind), settings, plans)?;
        Ok(limits.add(&time)?)
    }

    /// Decides whether a batch with this time limit goes on from one that was [exhausted](Self::note_exhausted). It does so only
    /// with more time. With the same time again, the user wants to test anew, probably because the system has changed.
    pub(crate) fn with_time_limit(
        self,
        kind: &str,
        settings: &impl Serialize,
        plans: &[TestPlan],
        time: Option<Duration>,
    ) -> Result<Self, Failure> {
        let (limits, mut earlier) = self.open::<Duration>(&exhausted(kind), settings, plans)?;
        limits.finish()?;
        let has_no_more_time = earlier.pop().zip(time).is_some_and(|(earlier, time)| time <= earlier);
        Ok(Self { fresh: self.fresh || has_no_more_time, ..self })
    }
}

/// The kind of the checkpoint that has the time limit of an exhausted batch.
fn exhausted(kind: &str) -> String {
    format!("{kind}-exhausted")
}

/// A checksum of this program and of the files that the plans name. If it has changed, earlier results are about other tests.
pub(crate) fn fingerprint(plans: &[TestPlan]) -> Result<String, RecordError> {
    let text = binary_checksum() + &input_checksums(plans)?.concat();
    Ok(checksum(text.as_bytes()))
}

/// The checksums of the target files, executables and schedules of the plans.
pub(crate) fn input_checksums<'a>(
    plans: impl IntoIterator<Item = &'a TestPlan>,
) -> Result<Vec<String>, RecordError> {
    let mut paths: BTreeSet<&Path> = BTreeSet::new();
    for plan in plans {
        if TestPlan::is_file(&plan.target) {
            paths.insert(Path::new(&plan.target));
        }
        paths.extend(plan.executable.as_deref());
        paths.extend(plan.schedule.as_deref());
    }

    let mut checksums = Vec::new();
    for path in paths {
        // The path may come from stored settings, and reading a pipe would wait for ever.
        let content = match std::fs::metadata(path) {
            Ok(found) if !found.is_file() => Err(std::io::Error::other("expected a regular file")),
            _ => std::fs::read(path),
        };
        let content = content.map_err(|source| RecordError::Io { path: path.to_owned(), source })?;
        checksums.push(checksum(&content));
    }
    Ok(checksums)
}
