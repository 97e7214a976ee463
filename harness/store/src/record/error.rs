//! The errors of reading and writing the files of a run.

use std::io;
use std::path::PathBuf;

use ordalia_history::jsonl;
use ordalia_history::{EventPairingError, ReadError};
use thiserror::Error;

use crate::format::VersionError;
use crate::record::ConfinedPath;

/// Why a file of a run could not be read or written.
#[derive(Debug, Error)]
pub enum RecordError {
    /// An I/O error.
    #[error("{}: {source}", path.display())]
    Io {
        /// The path of the file or directory that caused the error.
        path: PathBuf,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// The file does not have the expected content.
    #[error("{}:{line}: expected {expected}: {source}", path.display())]
    Shape {
        /// The path of the malformed file.
        path: PathBuf,
        /// The line number, counted from 1.
        line: usize,
        /// What the file should contain, in words.
        expected: &'static str,
        /// The error of the parser.
        source: serde_json::Error,
    },
    /// The file has a format version that this build cannot read.
    #[error(transparent)]
    Version(#[from] VersionError),
    /// The file, or one of its lines, exceeds the size limit.
    #[error("{}: expected {expected}, found more", path.display())]
    TooLarge {
        /// The path of the file that is too large.
        path: PathBuf,
        /// The size limit, in words.
        expected: String,
    },
    /// A file refers to a directory outside the results directory.
    #[error("expected a directory in {}, found {name:?}", results.display())]
    Outside {
        /// The results directory.
        results: PathBuf,
        /// The name of the directory, as the file gives it.
        name: String,
    },
    /// The history could not be read.
    #[error(transparent)]
    History(#[from] jsonl::ReadError),
    /// There is no run in the directory.
    #[error("{} is not a run directory: expected a directory with run.json and history.jsonl, such as \
         results/latest", path.display())]
    NoRun {
        /// The path of the directory that holds no run.
        path: PathBuf,
    },
    /// Another process is writing to the directory.
    #[error("{} is still in progress: another process is writing to it; wait for it to finish", path.display())]
    UnderWay {
        /// The path of the locked directory.
        path: PathBuf,
    },
}

impl RecordError {
    /// Returns whether the file could be opened, but is too large or is no text.
    pub fn is_bad_content(&self) -> bool {
        match self {
            Self::Io { source, .. } => source.kind() == io::ErrorKind::InvalidData,
            other => matches!(other, Self::TooLarge { .. }),
        }
    }

    /// Returns a function that attaches the path to an I/O error.
    pub fn at(path: &ConfinedPath) -> impl Fn(io::Error) -> Self + Copy {
        move |source| Self::Io { path: path.path().to_owned(), source }
    }
}

/// Why a stored run could not be judged or measured.
#[derive(Debug, Error)]
pub enum JudgeError {
    /// A file of the run could not be read or written.
    #[error(transparent)]
    Record(#[from] RecordError),
    /// The history could not be read.
    #[error(transparent)]
    History(#[from] ReadError),
    /// The history is not well formed.
    #[error("{location}: {source}")]
    Pairing {
        /// The path of the history, and the line of the event if it is known.
        location: String,
        /// The event that cannot be paired, and why.
        source: EventPairingError,
    },
    /// A checker failed to run. The run has no verdict, but all its other files are present.
    #[error("{0}")]
    Checker(String),
}
