//! Tells whether a descriptor or a mapping belongs to the file system of the data.

use std::path::Path;

use nix::libc;
use nix::sys::statfs::{BTRFS_SUPER_MAGIC, OVERLAYFS_SUPER_MAGIC, statfs};

use crate::{DataDirectory, Mapping, untraced};

/// Whether a `syncfs` through this link writes back the data.
pub(crate) fn is_synced_with(data: &DataDirectory, link: &Path) -> bool {
    let is_inside = || link.read_link().is_ok_and(|path| data.holds(&path));
    untraced::stat(link).is_ok_and(|stat| Some(stat.device) == device(data))
        || is_inside()
        || has_several_devices(link) && has_several_devices(data.path())
}

/// Whether the inode number of a mapping may refer to a file that is in the data directory, or could be moved there.
pub(crate) fn may_hold(data: &DataDirectory, mapping: &Mapping) -> bool {
    let name = |device| format!("{:02x}:{:02x}", libc::major(device), libc::minor(device));
    data.holds(Path::new(&mapping.path))
        || device(data).is_some_and(|device| name(device) == mapping.device)
        || has_several_devices(data.path())
}

fn device(data: &DataDirectory) -> Option<u64> {
    untraced::stat(data.path()).ok().map(|stat| stat.device)
}

/// Whether files of one file system can have different devices here, because of subvolumes or layers.
fn has_several_devices(path: &Path) -> bool {
    statfs(path)
        .is_ok_and(|stat| [BTRFS_SUPER_MAGIC, OVERLAYFS_SUPER_MAGIC].contains(&stat.filesystem_type()))
}
