//! Connects each turmoil host to its disk.
//!
//! turmoil has no interface for finding the running host or noticing its crash, so two markers in the host's
//! own file system serve that purpose: a durable link with the number of the disk, and an unsynced file.

use std::fmt;
use std::io::{Error, Result};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use turmoil::fs::shim::std::fs as host_fs;

use super::Disk;

/// The directory of the markers.
pub(crate) const MARKERS: &str = "/.ordalia";
const DISK_NUMBER: &str = "/.ordalia/disk";
const HAS_POWER: &str = "/.ordalia/power";

static DISKS: Mutex<Vec<SharedDisk>> = Mutex::new(Vec::new());

#[derive(Clone)]
pub(crate) struct SharedDisk(Arc<Mutex<Disk>>);

impl SharedDisk {
    pub(crate) fn lock(&self) -> MutexGuard<'_, Disk> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for SharedDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SharedDisk")
    }
}

/// The disk of the running host. If the host has crashed since the last call, all unsynced changes are lost.
pub(crate) fn current() -> Result<SharedDisk> {
    let mut disks = DISKS.lock().unwrap_or_else(PoisonError::into_inner);
    if !host_fs::exists(MARKERS) {
        host_fs::create_dir(MARKERS)?;
        host_fs::symlink(disks.len().to_string(), DISK_NUMBER)?;
        host_fs::sync_dir("/")?;
        host_fs::sync_dir(MARKERS)?;
        disks.push(SharedDisk(Arc::new(Mutex::new(Disk::new()))));
    }
    let number: usize = host_fs::read_link(DISK_NUMBER)?.to_string_lossy().parse().map_err(Error::other)?;
    let disk = disks[number].clone();
    if !host_fs::exists(HAS_POWER) {
        disk.lock().lose_power();
        host_fs::File::create(HAS_POWER)?;
    }
    Ok(disk)
}
