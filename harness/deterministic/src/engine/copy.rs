//! Copies the files of the guests out of their directory. Symbolic links are copied as links, and never followed.

use std::fs::{self, File};
use std::io::{self, Seek, SeekFrom};
use std::os::unix::fs::{FileExt, PermissionsExt, symlink};
use std::path::Path;

use nix::errno::Errno;
use nix::unistd::{Whence, lseek};

/// Copies a directory recursively, overwriting existing files. Sockets and named pipes are skipped.
///
/// # Errors
/// Returns the first error, after copying all remaining files.
pub fn copy_directory(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    let mut outcome = Ok(());
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let source = entry.path();
        let target = to.join(entry.file_name());
        let kind = entry.file_type()?;
        if kind.is_dir() {
            outcome = outcome.and(copy_directory(&source, &target));
        } else if kind.is_file() {
            outcome = outcome.and(copy_sparse(&source, &target));
        } else if kind.is_symlink() {
            outcome = outcome.and(fs::read_link(&source).and_then(|link| symlink(link, &target)));
        }
    }
    outcome
}

/// Updates the copies of a directory's `*.jsonl` files by appending the data written since the last call.
///
/// # Errors
/// Fails if a file cannot be read or written.
pub fn copy_new_lines(from: &Path, to: &Path) -> io::Result<()> {
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        if !entry.file_type()?.is_file()
            || entry.path().extension().is_none_or(|extension| extension != "jsonl")
        {
            continue;
        }
        let mut copy = File::options().create(true).append(true).open(to.join(entry.file_name()))?;
        let mut original = File::open(entry.path())?;
        original.seek(SeekFrom::Start(copy.metadata()?.len()))?;
        io::copy(&mut original, &mut copy)?;
    }
    Ok(())
}

/// Databases allocate large files in advance. The parts that were never written stay holes in the copy.
fn copy_sparse(from: &Path, to: &Path) -> io::Result<()> {
    let original = File::open(from)?;
    let metadata = original.metadata()?;
    // The file is not emptied first, so that a kill during the copy leaves what was copied earlier.
    let copy = File::options().create(true).write(true).truncate(false).open(to)?;
    let mut buffer = vec![0; 1 << 16];
    let mut offset = 0;
    loop {
        offset = match lseek(&original, offset as i64, Whence::SeekData) {
            Ok(start) => start as u64,
            Err(Errno::ENXIO) => break,
            Err(errno) => return Err(errno.into()),
        };
        let length = original.read_at(&mut buffer, offset)?;
        if length == 0 {
            break;
        }
        copy.write_all_at(&buffer[..length], offset)?;
        offset += length as u64;
    }
    copy.set_len(metadata.len())?;
    copy.set_permissions(fs::Permissions::from_mode(metadata.permissions().mode() & 0o777))
}
