//! Errors in a campaign's file, with their line.

use std::path::{Path, PathBuf};

use thiserror::Error;

use ordalia_store::record::RecordError;

/// An error in a campaign file.
#[derive(Debug, Error)]
pub enum FileError {
    /// The file cannot be read.
    #[error(transparent)]
    Read(#[from] RecordError),
    /// A key or value is invalid.
    #[error("{}:{line}: {text}", path.display())]
    Wrong {
        /// The path of the campaign's file.
        path: PathBuf,
        /// The line number, counted from 1.
        line: usize,
        /// What was expected and found, and a similar name if there is one.
        text: String,
    },
}

/// A file's text with its path.
#[derive(Clone, Copy)]
pub(super) struct Source<'a> {
    pub path: &'a Path,
    pub text: &'a str,
}

impl Source<'_> {
    /// The line of a byte, from 1.
    pub fn line(&self, offset: usize) -> usize {
        let before = self.text.as_bytes().iter().take(offset);
        1 + before.filter(|byte| **byte == b'\n').count()
    }

    /// An error at a line.
    pub fn wrong(&self, line: usize, text: impl Into<String>) -> FileError {
        FileError::Wrong { path: self.path.to_owned(), line, text: text.into() }
    }
}
