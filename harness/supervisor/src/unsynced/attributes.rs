//! The attributes with which the kernel syncs without being asked; see `chattr(1)`.

use std::fs::File;
use std::path::Path;

use rustix::fs::{IFlags, ioctl_getflags};

/// Whether each write to a file is durable when it returns, as after `chattr +S`.
pub(super) fn syncs_writes(file: &File) -> bool {
    has_any(file, IFlags::SYNC)
}

/// Whether each change to a directory is durable when it returns, as after `chattr +D`.
pub(super) fn syncs_names(directory: &Path) -> bool {
    File::open(directory).is_ok_and(|directory| has_any(&directory, IFlags::SYNC | IFlags::DIRSYNC))
}

/// A file system without attributes refuses the question.
fn has_any(file: &File, wanted: IFlags) -> bool {
    ioctl_getflags(file).is_ok_and(|flags| flags.intersects(wanted))
}
