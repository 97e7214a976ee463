//! Tells the data that tests left in a custom directory from the user's own.
//!
//! When a test ends, it records a *stamp*: an empty file in the user's state directory, named after a digest of the
//! directory's listing. Any later change by another program changes the digest, so the data then counts as the user's
//! again. A [`Janitor`] writes the stamp, even if the controller is killed, which is why the digest is computed by a
//! shell.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::SystemTime;
use std::{fs, io};

use super::janitor::{Janitor, quoted_path};
use super::working_copy::{WAIT_FOR_EXIT, has_data, holder_of};

/// Sets `$stamp` to the stamp for the current contents of `$data`. Fails if they cannot be listed.
const FIND_STAMP: &str = r#"list=$(find "$data/" -mindepth 1 -name lost+found -prune -o -printf '%i %T@ %s %P\n') &&
[ -n "$list" ] && digest=$(printf %s "$list" | sha256sum) &&
stamp=${XDG_STATE_HOME:-$HOME/.local/state}/ordalia/data/${digest%% *}"#;

/// Waits until another janitor has replaced any working copy of `$data` with the original.
const WAIT_FOR_ORIGINAL: &str =
    r#"for attempt in $(seq 500); do [ -d "$holder/original" ] || break; sleep 0.02; done"#;

/// A test's use of a custom data directory.
#[derive(Debug)]
pub(super) enum DataClaim {
    /// Only tests have written to the directory. Dropping the janitor stamps it.
    Own { data: PathBuf, janitor: Janitor },
    /// The directory contains these files of the user. They are `None` if they cannot be listed.
    Foreign { data: PathBuf, files: Option<BTreeSet<FileIdentity>> },
}

/// A file's inode number, and its creation time because inodes are reused.
type FileIdentity = (u64, Option<SystemTime>);

impl DataClaim {
    pub(super) fn new(data: PathBuf) -> io::Result<Self> {
        if !belongs_to_tests(&data) {
            return Ok(Self::Foreign { files: files_in(&data).ok(), data });
        }
        let claim = Self::own(data.clone())?;
        // The test is about to outdate the stamp.
        with_stamp(&data, r#"rm -f "$stamp""#);
        Ok(claim)
    }

    fn own(data: PathBuf) -> io::Result<Self> {
        let claim = Self::Own { data, janitor: Janitor::start(Path::new("/"))? };
        claim.note_process(0).map(|()| claim)
    }

    /// Takes over the directory if a reset has removed all of the user's files.
    pub(super) fn after_reset(self) -> io::Result<Self> {
        match self {
            Self::Foreign { data, files: Some(before) }
                if files_in(&data).is_ok_and(|after| after.is_disjoint(&before)) =>
            {
                Self::own(data)
            }
            unchanged => Ok(unchanged),
        }
    }

    /// Tells the janitor which process to wait for. A `pid` of 0 means that no process is using the directory.
    pub(super) fn note_process(&self, pid: i32) -> io::Result<()> {
        let Self::Own { data, janitor } = self else { return Ok(()) };
        let holder = quoted_path(&holder_of(data))?;
        let data = quoted_path(data)?;
        let write = r#"mkdir -p "${stamp%/*}" && : >"$stamp""#;
        janitor.set(&format!("pid={pid} data={data} holder={holder}\n{WAIT_FOR_EXIT}\n{WAIT_FOR_ORIGINAL}\n{FIND_STAMP} && {write}"))
    }
}

/// Returns whether a directory is absent, is empty, or is exactly as a test left it.
pub(crate) fn belongs_to_tests(data: &Path) -> bool {
    matches!(has_data(data), Ok(false)) || with_stamp(data, r#"[ -e "$stamp" ]"#)
}

/// Runs a shell command on the `$stamp` of a directory, and returns whether it succeeded.
fn with_stamp(data: &Path, command: &str) -> bool {
    let mut shell = Command::new("/bin/sh");
    shell.arg("-c").arg(format!("{FIND_STAMP} && {command}")).env("data", data);
    shell.stdin(Stdio::null()).stderr(Stdio::null()).status().is_ok_and(|status| status.success())
}

/// Returns everything below a directory except for subdirectories.
fn files_in(data: &Path) -> io::Result<BTreeSet<FileIdentity>> {
    let mut files = BTreeSet::new();
    let mut directories = Vec::from_iter(data.try_exists()?.then(|| data.to_owned()));
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory)? {
            let path = entry?.path();
            let metadata = path.symlink_metadata()?;
            if !metadata.is_dir() {
                files.insert((metadata.ino(), metadata.created().ok()));
            } else if !path.ends_with("lost+found") {
                directories.push(path);
            }
        }
    }
    Ok(files)
}
