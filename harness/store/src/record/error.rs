//! The errors of reading and writing the files of a run.

use std::io;
use std::path::PathBuf;

use ordalia_history::jsonl;
use thiserror::Error;

use crate::record::ConfinedPath;

/// Why a file of a run could not be read or written.
#[derive(Debug, Error)]
pub enum RecordError {
    /// An I/O error.
    #[error("{}: {source}", path.display())]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The file does not have the expected content.
    #[error("{}:{line}: expected {expected}: {source}", path.display())]
    Shape {
        /// The file.
        path: PathBuf,
        /// The line, from 1.
        line: usize,
        /// What was expected.
        expected: &'static str,
        /// The error of the parser.
        source: serde_json::Error,
    },
    /// The file, or one of its lines, is larger than what is read.
    #[error("{}: expected {expected}, found more", path.display())]
    TooLarge {
        /// The file.
        path: PathBuf,
        /// What was expected.
        expected: String,
    },
    /// A file names a directory that is not one of the results.
    #[error("expected a directory in {}, found {name:?}", results.display())]
    Outside {
        /// The directory of results.
        results: PathBuf,
        /// What the file names.
        name: String,
    },
    /// The history could not be read.
    #[error(transparent)]
    History(#[from] jsonl::ReadError),
    /// There is no run in the directory.
    #[error("{} holds no run: expected a directory with run.json and history.jsonl, such as results/latest", path.display())]
    NoRun {
        /// The directory.
        path: PathBuf,
    },
    /// Another process writes to the directory.
    #[error("{} is still under way: another process writes to it; wait for its end", path.display())]
    UnderWay {
        /// The directory.
        path: PathBuf,
    },
}

impl RecordError {
    /// A function that adds the path to an I/O error.
    pub fn at(path: &ConfinedPath) -> impl Fn(io::Error) -> Self + Copy {
        move |source| Self::Io { path: path.path().to_owned(), source }
    }
}
