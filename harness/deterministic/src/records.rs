//! The files in which the engine records a run. All times refer to the guests' monotonic clock.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::Host;

/// The [`Settings::records`](crate::Settings::records) directory.
#[derive(Clone, Copy, Debug)]
pub struct Records<'a>(pub &'a Path);

impl Records<'_> {
    /// Returns the path of the trace, which stores eight bytes per system call and is used to compare runs.
    pub fn trace(self) -> PathBuf {
        self.0.join("trace.bin")
    }

    /// Returns the path of the output log, which contains one [`Output`] per line in write order.
    pub fn output(self) -> PathBuf {
        self.0.join("output.jsonl")
    }

    /// Returns the path of the write log, which contains one [`FileWrite`] per line.
    pub fn file_writes(self) -> PathBuf {
        self.0.join("writes.jsonl")
    }

    /// Returns the path of the traffic log, which contains the data packets between hosts other than the first one.
    /// Read it with [`Transfer::read_all`](ordalia_store::record::Transfer::read_all).
    pub fn traffic(self) -> PathBuf {
        self.0.join("traffic.bin")
    }

    /// Returns the core file directory. If the run was stopped, it contains a core file for every process
    /// except those on the first host.
    pub fn cores(self) -> PathBuf {
        self.0.join("cores")
    }
}

/// A write to a guest's standard output or standard error, recorded only if that stream is a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Output {
    /// The time of the write.
    pub time_ns: u64,
    /// The host of the writer. It is never the first host.
    pub host: Host,
    /// The text written, which may be several lines or part of a line.
    pub text: String,
}

/// A write to a regular file other than the writer's standard output or standard error.
///
/// Only the first write to a file, and each write that follows a second of inactivity, is recorded. Snapshots
/// and persisted votes are therefore visible, while steady log appends are not. [Quoted
/// files](crate::Settings::quoted_files) are the exception.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileWrite {
    /// The time of the write.
    pub time_ns: u64,
    /// The host of the writer. It is never the first host.
    pub host: Host,
    /// The name of the file, without its directory.
    pub name: String,
    /// What was written; `None` unless the file is quoted.
    pub text: Option<String>,
}
