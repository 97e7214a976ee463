//! Detects a service that uses the files of the turmoil crate instead of the host's [disk](crate::disk).
//!
//! turmoil corrupts such files when they are renamed or removed, so the service cannot be blamed for a violation.

use std::cell::OnceCell;
use std::io;
use std::path::{Path, PathBuf};

use turmoil::fs::FsHandle;
use turmoil::fs::shim::std::fs;

use crate::DATA;
use crate::disk::MARKERS;

/// Watches turmoil's own file system on one host.
#[derive(Default)]
pub(super) struct BypassDetector {
    files: OnceCell<FsHandle>,
    found: OnceCell<PathBuf>,
}

impl BypassDetector {
    /// Starts to watch the running host. It gets a data directory, so that a bypass leaves files behind.
    pub(super) fn watch(&self) -> io::Result<()> {
        self.files.get_or_init(FsHandle::current);
        fs::create_dir_all(DATA)?;
        fs::sync_dir("/")
    }

    /// A path that the service has created, if one exists now or existed at an earlier call.
    pub(super) fn inspect(&self) -> Option<&Path> {
        let _entered = self.files.get()?.enter();
        let entries = ["/", DATA].into_iter().flat_map(fs::read_dir).flatten().flatten();
        let is_foreign = |path: &PathBuf| path != Path::new(DATA) && path != Path::new(MARKERS);
        if let Some(path) = entries.map(|entry| entry.path()).filter(is_foreign).min() {
            self.found.get_or_init(|| path);
        }
        self.found.get().map(PathBuf::as_path)
    }
}
