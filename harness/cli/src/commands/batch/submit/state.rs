//! What a submitter remembers on its own machine: `shards/DIRECTORY/submitter/state.json`.

use std::path::Path;

use ordalia::Error;
use ordalia::shard::{ShardSetDefinition, Submission};
use ordalia_campaign::shard::SHARDS;
use ordalia_store::record::{
    ConfinedPath, DirectoryLock, Fingerprint, RecordError, directories, read_json, write_json,
};
use serde::{Deserialize, Serialize};

use crate::args::LimitArgs;
use crate::streams::note;

/// The state directory. It is separate from the shard directory, because locking a directory removes any
/// files still being written there.
const SUBMITTER: &str = "submitter";
const FILE: &str = "state.json";

#[derive(Serialize, Deserialize)]
struct SubmissionRecord {
    submission: Submission,
    /// The version of the system on the submitter's machine.
    system: Fingerprint,
    scheduler: String,
    /// The path or URL to which the shards write.
    results: String,
    /// Whether all shards were merged. Then the same command starts a new campaign.
    finished: bool,
}

/// The state of a submission, locked against other submitters.
pub struct State {
    file: ConfinedPath,
    stored: SubmissionRecord,
    is_resumed: bool,
    _lock: DirectoryLock,
}

impl State {
    /// Resumes the latest submission of these shards to this scheduler and these results, if it is unfinished and its system is
    /// unchanged. Otherwise it records a new one.
    pub fn open(
        local: &Path,
        definition: &ShardSetDefinition,
        (scheduler, results): (&str, &str),
        limits: &LimitArgs,
    ) -> Result<Self, Error> {
        let shards_directory = ConfinedPath::new(local).join(SHARDS);
        // The same directory of results has many paths, but its state is found only in it.
        let results = if crate::storage::is_url(Path::new(results)) { results } else { "" };
        let submission = |name: &String| {
            let stored: SubmissionRecord =
                read_json(&shards_directory.join(name).join(SUBMITTER).join(FILE), "a submission").ok()?;
            let is_own = *name == definition.directory(Some(&stored.submission));
            (is_own && stored.scheduler == scheduler && stored.results == results).then_some(stored)
        };
        let latest = directories(&shards_directory)?.iter().rev().find_map(submission);
        let mut found = latest.filter(|stored| !stored.finished && !limits.fresh);
        let system = definition.system().clone().vouched_for(limits.resume);
        if let Some(Err(stale)) = found.as_ref().map(|stored| system.check(&stored.system)) {
            note!("{stale}, so the unfinished submission is not resumed");
            found = None;
        }
        let is_resumed = found.is_some();
        let stored = found.unwrap_or_else(|| {
            let scheduler = scheduler.to_owned();
            let results = results.to_owned();
            SubmissionRecord {
                submission: definition.submission(),
                system,
                scheduler,
                results,
                finished: false,
            }
        });
        let directory = shards_directory.join(definition.directory(Some(&stored.submission))).join(SUBMITTER);
        directory.create_dir_all().map_err(RecordError::at(&directory))?;
        let lock = DirectoryLock::new(directory.path())?;
        let file = directory.join(FILE);
        write_json(&file, &stored)?;
        Ok(Self { file, stored, is_resumed, _lock: lock })
    }

    pub fn submission(&self) -> &Submission {
        &self.stored.submission
    }

    pub fn is_resumed(&self) -> bool {
        self.is_resumed
    }

    /// Records that all shards were merged.
    pub fn finish(self) -> Result<(), RecordError> {
        write_json(&self.file, &SubmissionRecord { finished: true, ..self.stored })
    }
}
