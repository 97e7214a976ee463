//! Recognizes tests that failed because the results disk was full. Such a test says nothing about the system, so a batch
//! stops without recording it, and repeats it when it is resumed.

use std::error::Error;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// With less free space than this, a failed test is attributed to the disk. Servers preallocate files of this size, and
/// report a failure only in their own logs.
const LOW_BYTES: u64 = 64 << 20;
/// With less free space than this, the writes of any node may have failed.
const EXHAUSTED_BYTES: u64 = 64 << 10;
const EXHAUSTED_INODES: u64 = 8;

/// A test could not be completed for lack of disk space.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{symptom}\nthe disk is full; free some space for {}, and run the command again; --resume continues a batch", results.display())]
pub struct DiskFull {
    /// The directory in which the run was to be stored.
    pub results: PathBuf,
    /// The message of the error that ended the test.
    pub symptom: String,
}

impl DiskFull {
    /// Checks that the disk still has room after a run. Otherwise the nodes may have failed through no fault of their own.
    ///
    /// # Errors
    /// Fails if the file system has almost no free blocks or inodes.
    pub fn check(results: &Path) -> Result<(), Self> {
        if has_less_than(results, EXHAUSTED_BYTES) {
            return Err(Self { results: results.to_owned(), symptom: "the run cannot be judged".to_owned() });
        }
        Ok(())
    }

    /// Checks that a lack of space does not explain why a node has exited or has never responded.
    ///
    /// # Errors
    /// Fails if the file system has too little room for a preallocated file.
    pub fn check_after_node_failure(results: &Path) -> Result<(), Self> {
        if has_less_than(results, LOW_BYTES) {
            let symptom = "a node failed, possibly because it could not allocate a file".to_owned();
            return Err(Self { results: results.to_owned(), symptom });
        }
        Ok(())
    }

    /// Returns `Some` if a lack of space explains the error that has just ended a test.
    pub fn diagnose(error: &(dyn Error + 'static), results: &Path) -> Option<Self> {
        let mut is_full = has_less_than(results, LOW_BYTES);
        for cause in std::iter::successors(Some(error), |&cause| cause.source()) {
            if let Some(known) = cause.downcast_ref::<Self>() {
                return Some(known.clone());
            }
            let kind = cause.downcast_ref::<io::Error>().map(io::Error::kind);
            is_full |= matches!(kind, Some(ErrorKind::StorageFull | ErrorKind::QuotaExceeded));
        }
        is_full.then(|| Self { results: results.to_owned(), symptom: error.to_string() })
    }
}

/// Returns whether the file system of `directory` has room for this many more bytes, or does not say.
pub fn has_room_for(directory: &Path, bytes: u64) -> bool {
    !has_less_than(directory, bytes.saturating_add(LOW_BYTES))
}

fn has_less_than(directory: &Path, bytes: u64) -> bool {
    let Ok(disk) = rustix::fs::statvfs(directory) else { return false };
    // Root can also use the reserved blocks.
    let is_root = rustix::fs::stat("/proc/self").is_ok_and(|process| process.st_uid == 0);
    let blocks = if is_root { disk.f_bfree } else { disk.f_bavail };
    // A file system without a fixed limit reports a total of zero.
    let lacks_blocks = disk.f_blocks > 0 && blocks.saturating_mul(disk.f_frsize) < bytes;
    lacks_blocks || (disk.f_files > 0 && disk.f_ffree < EXHAUSTED_INODES)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::RecordError;

    #[test]
    fn the_cause_of_an_error_shows_a_full_disk_even_if_space_has_been_freed() {
        let is_full = |kind: ErrorKind| {
            let error = RecordError::Io { path: "run.json".into(), source: kind.into() };
            DiskFull::diagnose(&error, Path::new("/proc")).is_some()
        };
        assert!(is_full(ErrorKind::StorageFull) && is_full(ErrorKind::QuotaExceeded));
        assert!(!is_full(ErrorKind::PermissionDenied));
    }
}
