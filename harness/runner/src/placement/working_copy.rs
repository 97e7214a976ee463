//! Replaces a directory with a copy for the duration of a test.
//!
//! The original is only renamed, so neither a fault nor a node's reaction to that fault can change it. The copy has the
//! original's path, which may be fixed in the node's configuration. A [`Janitor`] swaps the two back, even if the
//! controller is killed.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::janitor::{self, Janitor, quoted_path};

/// The maximum size of a directory, measured as disk usage. It is limited because every test makes a new copy.
const MAX_BYTES: u64 = 4 << 30;
const COPY_TIMEOUT: Duration = Duration::from_secs(600);

/// The script that waits for the process `$pid`. If the controller was killed, the node may still be dying and writing.
pub(super) const WAIT_FOR_EXIT: &str =
    r#"for attempt in $(seq 500); do [ -e "/proc/$pid/exe" ] || break; sleep 0.02; done"#;

/// The script that restores the original directory. The original is never passed to `rm`.
const RESTORE: &str = r#"
if [ -d "$holder/original" ]; then
  mv -T "$data" "$holder/copy"
  mv -T "$holder/original" "$data" || exit 1
fi
chmod -R u+rwX "$holder"
rm -rf "$holder/copy"
rmdir "$holder"
exit 0"#;

/// A copy that stands in for a directory. Dropping it discards the copy and restores the original.
#[derive(Debug)]
pub(super) struct WorkingCopy {
    data: PathBuf,
    janitor: Janitor,
}

impl WorkingCopy {
    /// Replaces the directory at the canonical path `data`. After an error, the directory is unchanged.
    pub(super) fn create(data: &Path) -> io::Result<Self> {
        let holder = holder_of(data);
        let original = holder.join("original");
        let copy = holder.join("copy");
        if holder.exists() {
            return Err(io::Error::other(format!(
                "{} belongs to another test; if that test is no longer running, move any `original` \
                 directory in it back, and then remove it",
                holder.display()
            )));
        }
        check_copyable(data)?;

        let working = Self { data: data.to_owned(), janitor: Janitor::start(Path::new("/"))? };
        fs::create_dir(&holder)?;
        working.note_process(0)?;
        let words = ["cp", "-a", "--reflink=auto"].map(str::to_owned);
        let copied = janitor::output(working.janitor.command(&words, COPY_TIMEOUT)?.arg(data).arg(&copy))?;
        if !copied.status.success() {
            let errors = String::from_utf8_lossy(&copied.stderr);
            return Err(io::Error::other(errors.lines().next().unwrap_or("copying timed out").to_owned()));
        }
        fs::rename(data, original)?;
        File::open(&holder)?.sync_all()?;
        fs::rename(copy, data)?;
        Ok(working)
    }

    /// Tells the restore script which process to wait for. A `pid` of 0 means that no process is using the copy.
    pub(super) fn note_process(&self, pid: i32) -> io::Result<()> {
        let data = quoted_path(&self.data)?;
        let holder = quoted_path(&holder_of(&self.data))?;
        self.janitor.set(&format!("pid={pid} data={data} holder={holder}\n{WAIT_FOR_EXIT}{RESTORE}"))
    }
}

impl Drop for WorkingCopy {
    fn drop(&mut self) {
        if !self.janitor.finish() {
            let holder = holder_of(&self.data);
            tracing::error!(
                "cannot restore {}; the original is in {}",
                self.data.display(),
                holder.display()
            );
        }
    }
}

/// Returns whether a directory has any contents, or is a working copy whose original has not been restored.
pub(super) fn has_data(data: &Path) -> io::Result<bool> {
    if holder_of(data).exists() {
        return Ok(true);
    }
    if !data.try_exists()? {
        return Ok(false);
    }
    for entry in fs::read_dir(data)? {
        let path = entry?.path();
        // Ignore `lost+found` if it is empty or unreadable. Even a new file system has one, and usually only root can
        // read it.
        if !path.ends_with("lost+found") || has_data(&path).unwrap_or(false) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The directory that holds the original. It is a sibling, because a rename cannot cross file systems.
pub(super) fn holder_of(data: &Path) -> PathBuf {
    data.with_file_name(format!(".{}.ordalia", data.file_name().unwrap_or_default().display()))
}

/// Checks that a directory is self-contained, movable and small enough to copy.
fn check_copyable(data: &Path) -> io::Result<()> {
    if data.metadata()?.dev() != data.join("..").metadata()?.dev() {
        return Err(io::Error::other("it is a mount point"));
    }
    let mut bytes = 0;
    let mut directories = vec![data.to_owned()];
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory)? {
            let path = entry?.path();
            let metadata = path.symlink_metadata()?;
            bytes += metadata.blocks() * 512;
            if bytes > MAX_BYTES {
                return Err(io::Error::other(format!("it is larger than {} GiB", MAX_BYTES >> 30)));
            }
            // Reject links to outside paths, whose targets would not be restored. For example, a database would be
            // corrupted if its data were rolled back but its linked write-ahead log were not.
            if metadata.is_symlink() && path.canonicalize().is_ok_and(|target| !target.starts_with(data)) {
                return Err(io::Error::other(format!("{} links to a path outside it", path.display())));
            }
            if metadata.is_dir() {
                directories.push(path);
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    fn directory_with_a_file() -> (TempDir, PathBuf) {
        let parent = tempfile::tempdir().unwrap();
        let data = parent.path().canonicalize().unwrap().join("user's data");
        fs::create_dir(&data).unwrap();
        fs::write(data.join("table"), "rows").unwrap();
        (parent, data)
    }

    #[test]
    fn changes_to_the_copy_are_discarded() {
        let (parent, data) = directory_with_a_file();
        let copy = WorkingCopy::create(&data).unwrap();
        assert_eq!(fs::read(data.join("table")).unwrap(), b"rows");
        fs::write(data.join("table"), "garbage").unwrap();
        drop(copy);
        assert_eq!(fs::read(data.join("table")).unwrap(), b"rows");
        assert_eq!(fs::read_dir(&parent).unwrap().count(), 1);
    }

    #[test]
    fn the_original_is_restored_if_the_copy_was_deleted() {
        let (_parent, data) = directory_with_a_file();
        let copy = WorkingCopy::create(&data).unwrap();
        fs::remove_dir_all(&data).unwrap();
        drop(copy);
        assert_eq!(fs::read(data.join("table")).unwrap(), b"rows");
    }

    #[test]
    fn directory_in_use_by_another_test_is_rejected() {
        let (_parent, data) = directory_with_a_file();
        let _first = WorkingCopy::create(&data).unwrap();
        assert!(WorkingCopy::create(&data).unwrap_err().to_string().contains("belongs to another test"));
        assert!(holder_of(&data).join("original/table").exists());
    }

    #[test]
    fn symlink_out_of_the_directory_is_rejected() {
        let (parent, data) = directory_with_a_file();
        std::os::unix::fs::symlink(&parent, data.join("wal")).unwrap();
        assert!(WorkingCopy::create(&data).unwrap_err().to_string().contains("wal links to a path outside"));
    }
}
