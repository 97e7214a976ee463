//! Durable storage errors.

use std::io;

use thiserror::Error;

/// A fatal error indicating that the durable state is damaged or can no longer be written.
#[derive(Debug, Error)]
pub enum StorageError {
    /// A file system error.
    #[error("cannot {action} {file}: {source}")]
    Io {
        /// The attempted operation, as a verb.
        action: &'static str,
        /// The name of the file on which the operation failed.
        file: String,
        /// The error that the operating system reported.
        source: io::Error,
    },
    /// A file is damaged.
    #[error("{file} is damaged at offset {offset}: {problem}")]
    Damaged {
        /// The name of the damaged file.
        file: String,
        /// The first byte of the damaged frame.
        offset: u64,
        /// What was expected and what was found.
        problem: String,
    },
    /// A file is missing.
    #[error("{file} is missing, but {because}")]
    Missing {
        /// The name of the missing file.
        file: String,
        /// Why the file must exist.
        because: String,
    },
    /// A record or a snapshot is too long for a frame.
    #[error("a record or snapshot of {bytes} bytes is too large; expected less than 4 GiB")]
    TooLong {
        /// The length of the record or snapshot, in bytes.
        bytes: usize,
    },
    /// A record cannot be serialized as JSON.
    #[error("cannot serialize a record as JSON: {0}")]
    Encode(serde_json::Error),
}
