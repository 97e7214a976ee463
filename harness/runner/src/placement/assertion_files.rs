//! Gives each process a separate output file for Antithesis SDK assertions.
//!
//! The SDK reads the path from the environment, and the Go and Rust SDKs truncate the file at startup, so each launch
//! needs a unique path. However, child processes inherit that path and would erase their parent's and siblings'
//! assertions. To prevent this, a background thread renames the file as soon as it is created. The writer keeps its
//! open descriptor, and the next process creates a new file.
//!
//! Two processes can still share a file if both open it before the rename. One may then overwrite the other's lines
//! without a trace, so the file is marked as shared.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock};
use std::thread;

use ordalia_node::assertion::FILES;
use ordalia_store::record::SHARED_ASSERTIONS_EXTENSION;
use rustix::fs::inotify::{self, CreateFlags, WatchFlags};

use crate::lock;
use crate::placement::LaunchSpec;
use crate::placement::proc_stat::overwriting_processes;

/// All paths that this process is currently watching.
static WATCHED: Mutex<Vec<WatchedPath>> = Mutex::new(Vec::new());

/// The assertion files written by one program and its descendants. New files are renamed until this value is dropped.
#[derive(Debug)]
pub(super) struct AssertionFiles {
    path: PathBuf,
}

impl AssertionFiles {
    /// Chooses a unique path, and starts watching it. No file exists until a process creates it.
    pub fn new(spec: &LaunchSpec) -> Self {
        static LAUNCHES: AtomicU64 = AtomicU64::new(1);
        let directory =
            spec.assertion_directory.as_deref().or(spec.log_file.parent()).unwrap_or(Path::new(""));
        let log = spec.log_file.file_stem().unwrap_or_default().display();
        // Include our PID, because files from a remote agent are copied into the same directory.
        let name =
            format!("{FILES}{log}-{}-{}", std::process::id(), LAUNCHES.fetch_add(1, Ordering::Relaxed));

        // Remote hosts mirror `.jsonl` files but not `.new` files, so a file is copied only under its final name.
        let path = directory.join(format!("{name}.new"));
        let mut watched = lock(&WATCHED);
        match watch(directory) {
            Ok(descriptor) => {
                watched.push(WatchedPath { path: path.clone(), descriptor, renamed: 0 });
                Self { path }
            }
            Err(error) => {
                tracing::debug!(%error, "child processes will share an assertion file");
                Self { path: path.with_extension("jsonl") }
            }
        }
    }

    /// Returns the path to pass in the program's environment.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for AssertionFiles {
    fn drop(&mut self) {
        let mut watched = lock(&WATCHED);
        let Some(at) = watched.iter().position(|entry| entry.path == self.path) else { return };
        let mut own = watched.swap_remove(at);
        own.rename();

        // All paths in a directory share one watch, so remove it only when its last user is gone.
        if !watched.iter().any(|other| other.descriptor == own.descriptor)
            && let Some(inotify) = instance()
        {
            // The watch is already gone if the directory was removed.
            let _ = inotify::remove_watch(inotify, own.descriptor);
        }
    }
}

#[derive(Debug)]
struct WatchedPath {
    path: PathBuf,
    /// The inotify watch on the path's directory.
    descriptor: i32,
    /// The number of files that have been renamed.
    renamed: u64,
}

impl WatchedPath {
    /// Gives the file its final name, if it exists.
    fn rename(&mut self) {
        let name = self.path.with_extension(format!("{}.jsonl", self.renamed + 1));
        if fs::rename(&self.path, &name).is_err() {
            return;
        }
        self.renamed += 1;
        if overwriting_processes(&name) > 1 {
            let mark = name.with_extension(SHARED_ASSERTIONS_EXTENSION);
            if let Err(error) = fs::write(&mark, "\n") {
                tracing::warn!(%error, "cannot write {}", mark.display());
            }
        }
    }
}

fn watch(directory: &Path) -> io::Result<i32> {
    let inotify = instance().ok_or(ErrorKind::Unsupported)?;
    Ok(inotify::add_watch(inotify, directory, WatchFlags::CREATE)?)
}

/// Returns the process-wide inotify instance, or `None` if it cannot be created. All launches share it, because the
/// default limit is 128 instances per user.
fn instance() -> Option<&'static OwnedFd> {
    static INSTANCE: OnceLock<io::Result<OwnedFd>> = OnceLock::new();
    let start = || {
        let inotify = inotify::init(CreateFlags::CLOEXEC)?;
        let events = File::from(inotify.try_clone()?);
        thread::Builder::new().name("assertion-files".to_owned()).spawn(move || rename_new_files(events))?;
        Ok(inotify)
    };
    INSTANCE.get_or_init(start).as_ref().ok()
}

/// Renames new files as inotify reports them. Any event triggers a check of every watched path, so it does not matter
/// if the kernel drops some events.
fn rename_new_files(mut events: File) {
    let mut buffer = [0; 4096];
    loop {
        match events.read(&mut buffer) {
            Ok(_) => lock(&WATCHED).iter_mut().for_each(WatchedPath::rename),
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(_) => return,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Stdio};

    use super::*;

    /// Returns whether a file that this process and a child have opened is marked as shared.
    fn is_marked(appends: bool) -> bool {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("assertions-1.new");
        let open = || File::options().create(true).write(true).append(appends).open(&path).unwrap();
        let _own = open();
        let mut child = Command::new("cat").stdin(Stdio::piped()).stdout(open()).spawn().unwrap();
        WatchedPath { path: path.clone(), descriptor: 0, renamed: 0 }.rename();
        child.wait().unwrap();
        directory.path().join("assertions-1.1.shared.jsonl").exists()
    }

    #[test]
    fn a_file_is_marked_if_two_processes_can_overwrite_each_other() {
        assert!(is_marked(false));
        assert!(!is_marked(true));
    }
}
