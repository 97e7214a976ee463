//! Why a history could not be read.

use std::io;
use std::path::{Path, PathBuf};

use thiserror::Error;

const EXPECTED: &str =
    "expected a history in JSON, EDN, CSV, Jepsen, Porcupine, Plume, dbcop or Cobra format";

/// Returns the error message for a history that exceeds the given size in bytes.
pub fn too_large(bytes: u64) -> String {
    format!(
        "the history needs more than {} MB up to this line; raise --check-memory, or check only part \
         of the history",
        bytes >> 20
    )
}

/// The error returned when a history file cannot be read.
#[derive(Debug, Error)]
#[non_exhaustive]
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
        /// The 1-based line number.
        line: u64,
        /// Why the content cannot be used.
        why: String,
    },
    /// The content is ambiguous, and a flag is required to select an interpretation.
    #[error("{}:{line}: {why}", path.display())]
    Ambiguous {
        /// The path of the history file.
        path: PathBuf,
        /// The 1-based line number.
        line: u64,
        /// A description of the ambiguity and the flags that resolve it.
        why: String,
    },
    /// The content exceeds a limit.
    #[error("{}:{line}: {why}", path.display())]
    Limit {
        /// The path of the history file.
        path: PathBuf,
        /// The 1-based line number.
        line: u64,
        /// A description of the limit.
        why: String,
    },
    /// The file could not be opened, read or decompressed.
    #[error("{}: {source}", path.display())]
    Io {
        /// The path of the history file.
        path: PathBuf,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// The event indices are not consecutive from 0.
    #[error("{}:{line}: expected index {expected}, found {found}; events must be numbered from 0 without gaps", path.display())]
    Index {
        /// The path of the history file.
        path: PathBuf,
        /// The 1-based line number.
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
        /// The 1-based line number.
        line: u64,
        /// A description of what the format requires on this line.
        expected: String,
        /// What the line contains instead.
        found: String,
    },
}

impl ReadError {
    /// Returns whether the file exceeds one of the limits for histories.
    pub fn exceeds_limit(&self) -> bool {
        match self {
            Self::Io { source, .. } => source.kind() == io::ErrorKind::FileTooLarge,
            other => matches!(other, Self::Limit { .. }),
        }
    }
}

/// The error returned when a history cannot be parsed from an unnamed input.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum ParseError {
    /// The input is not a history in any known format. Contains the start of the input.
    #[error("{EXPECTED}, found {0}")]
    Foreign(String),
    /// The content is well-formed, but cannot be used.
    #[error("line {line}: {why}")]
    Refused {
        /// The 1-based line number.
        line: u64,
        /// Why the content cannot be used.
        why: String,
    },
    /// The content is ambiguous, and a flag is required to select an interpretation.
    #[error("line {line}: {why}")]
    Ambiguous {
        /// The 1-based line number.
        line: u64,
        /// A description of the ambiguity and the flags that resolve it.
        why: String,
    },
    /// The content exceeds a limit.
    #[error("line {line}: {why}")]
    Limit {
        /// The 1-based line number.
        line: u64,
        /// A description of the limit.
        why: String,
    },
    /// The input could not be read.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The event indices are not consecutive from 0.
    #[error(
        "line {line}: expected index {expected}, found {found}; events must be numbered from 0 without gaps"
    )]
    Index {
        /// The 1-based line number.
        line: u64,
        /// The expected index.
        expected: u64,
        /// The index in the file.
        found: u64,
    },
    /// The content does not match the format.
    #[error("line {line}: expected {expected}, found {found}")]
    Form {
        /// The 1-based line number.
        line: u64,
        /// A description of what the format requires on this line.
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

    pub(crate) fn limit(line: u64, expected: impl std::fmt::Display) -> Self {
        ParseError::Limit { line, why: format!("expected {expected}, found more") }
    }

    /// Converts the error to a [`ReadError`] that names the file.
    pub(crate) fn in_file(self, path: &Path) -> ReadError {
        let path = path.to_owned();
        match self {
            ParseError::Foreign(found) => ReadError::Foreign { path, found },
            ParseError::Refused { line, why } => ReadError::Refused { path, line, why },
            ParseError::Ambiguous { line, why } => ReadError::Ambiguous { path, line, why },
            ParseError::Limit { line, why } => ReadError::Limit { path, line, why },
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
