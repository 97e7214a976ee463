//! Distinguishes the server from the scripts that install and start it.

use std::fs;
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

    /// Whether the process still runs the same program, and is neither a shell nor another launcher.
    pub(super) fn is_server(&self) -> bool {
        // A launcher may stay alive to wait for its server. A server may have children too, but it owns the port.
        !is_shell(&self.executable)
            && self.process.executable().as_ref() == Some(&self.executable)
            && (!has_children(self.process) || listens(self.process))
    }
}

fn has_children(process: Caller) -> bool {
    let mut threads = fs::read_dir(process.entry("task")).into_iter().flatten().flatten();
    threads.any(|thread| fs::read(thread.path().join("children")).is_ok_and(|ids| !ids.is_empty()))
}

/// Whether a process has a listening TCP socket.
fn listens(process: Caller) -> bool {
    const LISTEN: &str = "0A";
    let descriptors = fs::read_dir(process.entry("fd")).into_iter().flatten().flatten();
    let files = Vec::from_iter(descriptors.filter_map(|descriptor| fs::read_link(descriptor.path()).ok()));
    let tables =
        ["net/tcp", "net/tcp6"].map(|table| fs::read_to_string(process.entry(table)).unwrap_or_default());
    tables.iter().flat_map(|table| table.lines()).any(|line| {
        match Vec::from_iter(line.split_whitespace())[..] {
            [_, _, _, LISTEN, _, _, _, _, _, inode, ..] => {
                files.contains(&format!("socket:[{inode}]").into())
            }
            _ => false,
        }
    })
}
