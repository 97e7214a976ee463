//! Errors of the files of a campaign.

use std::path::PathBuf;

use thiserror::Error;

/// Why a campaign could not continue.
#[derive(Debug, Error)]
pub enum CampaignError {
    /// Another process is running the campaign.
    #[error("{}: another process is running this campaign; use --fresh to start a new one", path.display())]
    UnderWay {
        /// The path of the journal, which the other process has locked.
        path: PathBuf,
    },
    /// The operating system refused a thread.
    #[error(transparent)]
    Threads(#[from] crate::pool::PoolError),
    /// A file of the record could not be read or written.
    #[error(transparent)]
    Record(#[from] ordalia_store::record::RecordError),
    /// The directory of an abandoned run could not be marked.
    #[error("{directory}: the abandoned run cannot be marked: {why}")]
    Mark {
        /// The run's directory, relative to the directory of results.
        directory: String,
        /// The reason.
        why: String,
    },
}
