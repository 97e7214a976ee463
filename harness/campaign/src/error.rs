//! Errors that occur while running a campaign.

use thiserror::Error;

/// Why a campaign could not continue.
#[derive(Debug, Error)]
pub enum CampaignError {
    /// A worker thread could not be spawned.
    #[error(transparent)]
    Threads(#[from] crate::batch::ThreadError),
    /// A stored file could not be read or written.
    #[error(transparent)]
    Record(#[from] ordalia_store::record::RecordError),
    /// A job failed because the results disk is full.
    #[error(transparent)]
    DiskFull(ordalia_store::record::DiskFull),
    /// The directory of an abandoned run could not be marked.
    #[error("{directory}: cannot mark the run as abandoned: {why}")]
    Mark {
        /// The run directory, relative to the results directory.
        directory: String,
        /// The reason.
        why: String,
    },
}
