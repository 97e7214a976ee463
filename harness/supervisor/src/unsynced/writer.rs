//! Distinguishes the server from the scripts that install and start it.

use std::path::PathBuf;

use crate::caller::{Caller, is_shell};

/// A process that has written a file, with the program that it ran at that time.
#[derive(Debug)]
pub(super) struct Writer {
    process: Caller,
    executable: PathBuf,
}

impl Writer {
    /// Returns `None` if the thread has exited.
    pub(super) fn new(thread: Caller) -> Option<Self> {
        Some(Self { process: thread.process()?, executable: thread.executable()? })
    }

    /// Whether the process still runs the same program, and that program is not a shell.
    pub(super) fn is_server(&self) -> bool {
        // A start script may stay alive to wait for its server.
        !is_shell(&self.executable) && self.process.executable().as_ref() == Some(&self.executable)
    }
}
