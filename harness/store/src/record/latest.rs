//! The link `latest` to the newest directory.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::{fs, io};

use crate::record::RecordError;

/// Points the link `latest` in a directory to one of its directories. The link is made under another name and renamed, so
/// that it always exists, even if several runs start at the same time.
///
/// # Errors
/// Fails if the link cannot be created.
pub fn link_latest(results: &Path, run: &Path) -> Result<(), RecordError> {
    static LINKS: AtomicU64 = AtomicU64::new(0);
    let number = LINKS.fetch_add(1, Ordering::Relaxed);
    let fresh = results.join(format!(".latest-{}-{number}", std::process::id()));
    let latest = results.join("latest");
    let io_error = |source| RecordError::Io { path: latest.clone(), source };
    match fs::remove_file(&fresh) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(io_error(error)),
        _ => {}
    }
    std::os::unix::fs::symlink(run, &fresh).map_err(io_error)?;
    fs::rename(&fresh, &latest).map_err(io_error)
}

/// The directory that a link such as `latest` names now. Later it may name another one.
pub(crate) fn followed(path: &Path) -> PathBuf {
    // A slash at the end would follow the link before it is read.
    let path: PathBuf = path.components().collect();
    match fs::read_link(&path) {
        Ok(target) => path.parent().unwrap_or(Path::new("")).join(target),
        Err(_) => path,
    }
}
