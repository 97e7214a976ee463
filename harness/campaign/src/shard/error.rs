//! The errors of writing and merging shards.

use thiserror::Error;

use ordalia_store::record::RecordError;

/// Why shards cannot be written or merged.
#[derive(Debug, Error)]
pub enum ShardError {
    /// A file or directory cannot be read or written.
    #[error(transparent)]
    Storage(#[from] RecordError),
    /// None of the given directories has shards.
    #[error("expected shard results in {places}, found none")]
    Absent {
        /// The directories that were searched, separated by commas.
        places: String,
    },
    /// Two shards do not belong together.
    #[error(
        "{first} and {second} cannot be merged: {why}; specify a directory that contains only one of \
         these sets of shards"
    )]
    Mixed {
        /// The address of the shards that were found first.
        first: String,
        /// The location of the conflicting shards.
        second: String,
        /// How they differ.
        why: String,
    },
    /// The settings of the shards are malformed or impossible.
    #[error("{address}: {why}")]
    Settings {
        /// The address of `settings.json`.
        address: String,
        /// What was expected and what was found.
        why: String,
    },
}
