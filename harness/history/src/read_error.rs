//! Why a history could not be read.

use std::io;
use std::path::{Path, PathBuf};

use thiserror::Error;

const EXPECTED: &str =
    "expected a history as JSON, EDN or CSV, or one of Jepsen, Porcupine, Plume, dbcop or Cobra";

/// The reason for which a history beyond this many bytes is refused.
pub fn too_large(bytes: u64) -> String {
    format!(
        "the history needs more than {} MB by this line; raise --check-memory, or check a part of it",
        bytes >> 20
    )
}

/// Why a history could not be read.
#[derive(Debug, Error)]
pub enum ReadError {
    /// The file is not a history in any known format.
    #[error("{}: {EXPECTED}, found {found}", path.display())]
    Foreign {
        /// The path of the history file.
        path: PathBuf,
        /// The beginning of the file's content.
        found: String,
    },
    /// The content is well-formed, but cannot be used.
    #[error("{}:{line}: {why}", path.display())]
    Refused {
        /// The path of the history file.
        path: PathBuf,
        /// The line number, counted from 1.
        line: u64,
        /// Why the content cannot be used.
        why: String,
    },
    /// The content can be read in several ways, and a flag must say which one is meant.
    #[error("{}:{line}: {why}", path.display())]
    Ambiguous {
        /// The path of the history file.
        path: PathBuf,
        /// The line number, counted from 1.
        line: u64,
        /// What is unclear, and the flags that decide it.
        why: String,
    },
    /// The file could not be opened, read or decompressed.
    #[error("{}: {source}", path.display())]
    Io {
        /// The path of the history file.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The indices of the events are not 0, 1, 2, ….
    #[error("{}:{line}: expected index {expected}, found {found}; events must be numbered from 0 without gaps", path.display())]
    Index {
        /// The path of the history file.
        path: PathBuf,
        /// The line number, counted from 1.
        line: u64,
        /// The expected index.
        expected: u64,
        /// The index in the file.
        found: u64,
    },
    /// The content does not match the format, or the format is unknown.
    #[error("{}:{line}: expected {expected}, found {found}", path.display())]
    Form {
        /// The path of the history file.
        path: PathBuf,
        /// The line number, counted from 1.
        line: u64,
        /// What the format requires at this line, in words.
        expected: String,
        /// What the line contains instead.
        found: String,
    },
}

/// Why an input without a name could not be read.
#[derive(Debug, Error)]
pub enum ParseError {
    /// The input is not a history in any known format. The text is its beginning.
    #[error("{EXPECTED}, found {0}")]
    Foreign(String),
    /// The content is well-formed, but cannot be used.
    #[error("line {line}: {why}")]
    Refused {
        /// The line number, counted from 1.
        line: u64,
        /// Why the content cannot be used.
        why: String,
    },
    /// The content can be read in several ways, and a flag must say which one is meant.
    #[error("line {line}: {why}")]
    Ambiguous {
        /// The line number, counted from 1.
        line: u64,
        /// What is unclear, and the flags that decide it.
        why: String,
    },
    /// The input could not be read.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The indices of the events are not 0, 1, 2, ….
    #[error(
        "line {line}: expected index {expected}, found {found}; events must be numbered from 0 without gaps"
    )]
    Index {
        /// The line number, counted from 1.
        line: u64,
        /// The expected index.
        expected: u64,
        /// The index in the file.
        found: u64,
    },
    /// The content does not match the format.
    #[error("line {line}: expected {expected}, found {found}")]
    Form {
        /// The line number, counted from 1.
        line: u64,
        /// What the format requires at this line, in words.
        expected: String,
        /// What the line contains instead.
        found: String,
    },
}

impl From<Box<ParseError>> for ParseError {
    fn from(boxed: Box<ParseError>) -> Self {
        *boxed
    }
}

impl ParseError {
    pub(crate) fn form(line: u64, expected: impl Into<String>, found: impl Into<String>) -> Self {
        ParseError::Form { line, expected: expected.into(), found: found.into() }
    }

    /// Converts the error to a [`ReadError`] that names the file.
    pub(crate) fn in_file(self, path: &Path) -> ReadError {
        let path = path.to_owned();
        match self {
            ParseError::Foreign(found) => ReadError::Foreign { path, found },
            ParseError::Refused { line, why } => ReadError::Refused { path, line, why },
            ParseError::Ambiguous { line, why } => ReadError::Ambiguous { path, line, why },
            ParseError::Io(source) => ReadError::Io { path, source },
            ParseError::Index { line, expected, found } => ReadError::Index { path, line, expected, found },
            ParseError::Form { line, expected, found } => ReadError::Form { path, line, expected, found },
        }
    }
}

/// The beginning of a text from a file, for an error message: one short line.
pub(crate) fn excerpt(text: &[u8]) -> String {
    const LENGTH: usize = 40;
    // A character has at most four bytes, so all shown characters are complete.
    let text = String::from_utf8_lossy(&text[..text.len().min(4 * (LENGTH + 1))]);
    let mut characters = text.trim().chars();
    let shown: String = characters.by_ref().take(LENGTH).collect();
    let more = if characters.next().is_some() { "…" } else { "" };
    format!("{:?}{more}", shown)
}
