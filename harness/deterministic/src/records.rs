//! The files in which the engine records a run. All times are those of the guests' monotonic clock.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::Host;

/// The directory [`Settings::records`](crate::Settings::records).
#[derive(Clone, Copy, Debug)]
pub struct Records<'a>(pub &'a Path);

impl Records<'_> {
    /// Eight bytes for each system call, with which another run is compared.
    pub fn trace(self) -> PathBuf {
        self.0.join("trace.bin")
    }

    /// One [`Output`] on each line, in the order of the writes.
    pub fn output(self) -> PathBuf {
        self.0.join("output.jsonl")
    }

    /// One [`FileWrite`] on each line.
    pub fn file_writes(self) -> PathBuf {
        self.0.join("writes.jsonl")
    }

    /// One [`Transmission`] on each line.
    pub fn traffic(self) -> PathBuf {
        self.0.join("traffic.jsonl")
    }

    /// The directory with a core file for each process of each host but the first, if the run was stopped.
    pub fn cores(self) -> PathBuf {
        self.0.join("cores")
    }
}

/// A write to the standard output or the standard error of a guest, if that is a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Output {
    /// When it was written.
    pub time_ns: u64,
    /// The host of the writer. It is never the first host.
    pub host: Host,
    /// What was written. It may be several lines, or a part of a line.
    pub text: String,
}

/// A write to a regular file that is not the output of its writer.
///
/// Only the first write to a file is recorded, and each write after a second without any. So a snapshot or a stored vote shows, and
/// the steady appends to a log do not. The exception are [quoted files](crate::Settings::quoted_files).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileWrite {
    /// When it was written.
    pub time_ns: u64,
    /// The host of the writer. It is never the first host.
    pub host: Host,
    /// The name of the file, without its directory.
    pub name: String,
    /// What was written; `None` unless the file is quoted.
    pub text: Option<String>,
}

/// A packet with data between two hosts, of which neither is the first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transmission {
    /// The sender.
    pub from: Host,
    /// The receiver.
    pub to: Host,
    /// When it was sent.
    pub sent_ns: u64,
    /// When it arrived; `None` if a fault has dropped it.
    pub arrived_ns: Option<u64>,
    /// The length of its data.
    pub bytes: u64,
    /// The beginning of each line of its data, if its [`Relay`](crate::Relay) has lines.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lines: Vec<String>,
}
