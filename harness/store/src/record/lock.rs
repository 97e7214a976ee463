//! Locks of the directories in `results/`, so that each has one writer.
//!
//! The process that makes a directory has locked `run.lock`. Those who later judge or compress a stored run share this
//! lock, and lock `report.lock` one after the other. The operating system ends a lock with its process, so after a crash
//! nothing is locked, although the files stay.

use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::record::{ConfinedPath, RecordError, RunDirectory};

/// A lock on a directory, released on drop.
#[derive(Debug)]
pub struct DirectoryLock {
    _files: Vec<LockFile>,
}

impl DirectoryLock {
    /// Stands for a lock that the process's parent holds on its behalf.
    pub(super) const HELD_BY_PARENT: Self = Self { _files: Vec::new() };

    /// Locks a directory for the process that creates, changes or removes it.
    ///
    /// # Errors
    /// Fails with [`RecordError::UnderWay`] if another process holds the lock, and with an I/O error if the lock files
    /// cannot be written.
    pub fn new(directory: &Path) -> Result<Self, RecordError> {
        let run = LockFile::open(directory, "run.lock")?;
        run.file.try_lock().map_err(|error| run.refused(error))?;
        remove_parts(directory)?;
        Ok(Self { _files: vec![run] })
    }

    /// Returns true if a process is currently recording to the directory. This reads the kernel's lock table,
    /// because trying to acquire the lock could make that process fail.
    #[expect(clippy::disallowed_methods, reason = "reads a system file")]
    pub fn is_held(directory: &Path) -> bool {
        let Ok(lock) = ConfinedPath::new(directory).join("run.lock").open().and_then(|file| file.metadata())
        else {
            return false;
        };
        let inode = format!(":{} ", std::os::unix::fs::MetadataExt::ino(&lock));
        std::fs::read_to_string("/proc/locks")
            .is_ok_and(|locks| locks.lines().any(|line| line.contains("WRITE") && line.contains(&inode)))
    }

    /// Locks a run that has ended, or whose process was killed. Waits for others who do the same.
    fn lock_stored(directory: &Path) -> Result<Self, RecordError> {
        let run = LockFile::open(directory, "run.lock")?;
        run.file.try_lock_shared().map_err(|error| run.refused(error))?;
        let report = LockFile::open(directory, "report.lock")?;
        report.file.lock().map_err(|source| report.refused(TryLockError::Error(source)))?;
        remove_parts(directory)?;
        Ok(Self { _files: vec![run, report] })
    }
}

/// Removes the temporary files that killed processes left in a directory. The directory must be locked.
fn remove_parts(directory: &Path) -> Result<(), RecordError> {
    let directory = ConfinedPath::new(directory);
    directory.remove_parts().map_err(RecordError::at(&directory))
}

impl RunDirectory {
    /// Locks the directory until the returned value and its clones are dropped. Waits while another process judges or
    /// compresses the run. The directory of [`RunDirectory::create`] is locked from the beginning.
    ///
    /// # Errors
    /// Fails with [`RecordError::UnderWay`] if the run is still going on, and with an I/O error if the lock files cannot be
    /// written.
    pub fn locked(&self) -> Result<Self, RecordError> {
        let lock = match &self.lock {
            Some(lock) => Arc::clone(lock),
            None => Arc::new(DirectoryLock::lock_stored(&self.root)?),
        };
        Ok(Self { lock: Some(lock), ..self.clone() })
    }
}

/// An open file that may be locked.
#[derive(Debug)]
struct LockFile {
    path: PathBuf,
    file: File,
}

impl LockFile {
    fn open(directory: &Path, name: &str) -> Result<Self, RecordError> {
        let path = ConfinedPath::new(directory).join(name);
        let file = path.open_to_append().map_err(RecordError::at(&path))?;
        Ok(Self { path: directory.join(name), file })
    }

    fn refused(&self, error: TryLockError) -> RecordError {
        match error {
            TryLockError::WouldBlock => {
                RecordError::UnderWay { path: self.path.parent().unwrap_or(&self.path).to_owned() }
            }
            TryLockError::Error(source) => RecordError::Io { path: self.path.clone(), source },
        }
    }
}

impl Drop for LockFile {
    fn drop(&mut self) {
        // To close the file is not enough: a process that is just being started has a copy of it until its exec.
        let _ = self.file.unlock();
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn run(results: &Path) -> RunDirectory {
        let directory = RunDirectory::create(results, "t.w", "20260102T030405Z", 7).unwrap();
        fs::write(directory.run_json(), "{}").unwrap();
        fs::write(directory.history(), "").unwrap();
        directory
    }

    #[test]
    fn nobody_writes_to_a_run_that_is_under_way() {
        let results = tempfile::tempdir().unwrap();
        let made = run(results.path());
        let other = RunDirectory::open(made.root()).unwrap();
        let error = other.locked().unwrap_err();
        assert!(matches!(error, RecordError::UnderWay { .. }), "{error}");
        assert!(error.to_string().contains("-7 is still in progress"), "{error}");
        assert!(matches!(other.compress(), Err(RecordError::UnderWay { .. })));
        let clone = made.locked().unwrap();
        drop(made);
        assert!(other.locked().is_err(), "a clone keeps the lock");
        drop(clone);
        let locked = other.locked().unwrap();
        assert!(DirectoryLock::new(other.root()).is_err(), "it is being judged, so it cannot be removed");
        drop(locked);
        assert!(DirectoryLock::new(other.root()).is_ok());
    }

    #[test]
    fn files_that_a_killed_writer_left_are_removed() {
        let results = tempfile::tempdir().unwrap();
        let root = run(results.path()).root().to_owned();
        for name in ["x1.part", "run.json.part"] {
            fs::write(root.join(name), "{").unwrap();
        }
        drop(RunDirectory::open(&root).unwrap().locked().unwrap());
        let names =
            fs::read_dir(&root).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
        let mut names: Vec<String> = names.collect();
        names.sort();
        assert_eq!(names, ["history.jsonl", "report.lock", "run.json", "run.lock"]);
    }

    #[test]
    fn a_link_is_followed_when_the_run_is_opened() {
        let results = tempfile::tempdir().unwrap();
        let first = run(results.path());
        let latest = RunDirectory::open(&results.path().join("latest/")).unwrap();
        run(results.path());
        assert_eq!(latest.root(), first.root(), "the link names another run by now");
    }
}
