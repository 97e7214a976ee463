//! Runs a part of a campaign, a gate, a sweep, a comparison or a search, and merges the parts.
//!
//! [`ordalia_campaign::shard`] describes the files. Here a [`ShardSetDefinition`] says what all shards must agree on, a [`Worker`] publishes
//! the results of one shard, and `import` copies its stored runs to where they are merged.

mod definition;
mod import;
mod sweep;
mod sweep_settings;
mod worker;

use std::path::PathBuf;
use std::sync::Arc;

pub use definition::{ShardSetDefinition, ShardedBatch, Submission};
pub(crate) use import::{import_runs, replace_command};
use ordalia_campaign::shard::{MergedResults, Shard, ShardError, Shards, Storage};
use ordalia_campaign::{Record, Row};
use ordalia_history::verdict::text::many;
use serde::de::DeserializeOwned;
pub use sweep::{merge_sweep, sweep_shard};
pub use sweep_settings::SweepSettings;
pub(crate) use worker::Outcome;
pub use worker::{PublishedShard, Worker};

use crate::Error;
pub use crate::resume::NoteCallback;

/// Where shards write their results.
#[derive(Clone)]
pub struct Destination {
    /// The directory or the bucket that all workers share.
    pub storage: Arc<dyn Storage>,
    /// A local results directory. This is the storage itself, unless the storage is a bucket.
    pub local: PathBuf,
}

/// The shard that this process is to run.
#[derive(Clone)]
pub struct Assignment {
    /// The number of the shard, and how many there are.
    pub shard: Shard,
    /// Where its results go.
    pub destination: Destination,
    /// The submission that started this worker; absent if it was started manually or by a CI matrix.
    pub submission: Option<Submission>,
    /// True to start over, even if an earlier attempt at the shard left a work directory behind.
    pub fresh: bool,
    /// Whether the system under test is the same as in earlier attempts, according to the user or the submitter.
    pub is_unchanged: bool,
}

/// Converts a shard error. Everything except a storage error is a usage error.
pub fn as_failure(error: ShardError) -> Error {
    match error {
        ShardError::Storage(error) => error.into(),
        _ => Error::usage_from(error),
    }
}

/// Reads the results of all shards. `belongs` returns whether a row is assigned to a shard. The notes say which results were
/// dropped, and from when the others are if the system under test may have changed since.
pub(crate) fn merge_shards<X: DeserializeOwned, T: Record>(
    shards: &Shards,
    belongs: impl Fn(Shard, &Row) -> bool,
    note: NoteCallback<'_>,
) -> Result<MergedResults<X, T>, Error> {
    let merged = shards.merge(|shard, test: &T| belongs(shard, test.row())).map_err(as_failure)?;
    if merged.outdated > 0 {
        let results = many(merged.outdated, "result");
        note(&format!(
            "ignoring {results} from an earlier submission, because a shard was started again; pass --resume \
             to a shard that only replaces a lost attempt"
        ));
    }
    let headers = merged.attempts.iter().map(|attempt| &attempt.header);
    let real = headers.filter(|header| header.can_be_outdated);
    let first_start = real.clone().map(|header| &header.started).min();
    let last_end = real.map(|header| &header.ended).max();
    if let Some((first_start, last_end)) = first_start.zip(last_end) {
        note(&format!(
            "the shards ran from {first_start} to {last_end}; the verdict does not cover changes made \
             to the system under test after the first shard started"
        ));
    }
    if merged.repeated > 0 {
        let results = many(merged.repeated, "result");
        note(&format!(
            "some shards ran more than once; keeping the worst verdict for each test, and dropping \
             {results}"
        ));
    }
    Ok(merged)
}
