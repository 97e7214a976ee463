//! The identities and the times of files.

use std::collections::HashMap;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::SystemTime;
use std::{fs, io};

use nix::sys::stat::FileStat;

use crate::time::{SECOND, in_ns};

/// What is needed to give each file the same identity and times in each run. No map is iterated.
#[derive(Debug)]
pub(in crate::tracer) struct FileIdentities {
    /// The devices of the file systems in memory that belong to this run.
    pub own_devices: Vec<u64>,
    pub proc_device: u64,
    /// The device of the directories in the private copy of the working directory. Their inode numbers are not stable.
    pub overlay_device: Option<u64>,
    /// The real time at which these were made, in nanoseconds since 1970.
    mounted_ns: u64,
    /// The devices in the order in which guests have seen them.
    devices: Vec<u64>,
    /// The numbers that pipes, sockets and the like were given, by device and inode.
    numbers: HashMap<(u64, u64), u64>,
    /// When each file was last written, unless it was stamped since.
    pub written_ns: HashMap<(u64, u64), u64>,
}

impl FileIdentities {
    pub fn new() -> io::Result<Self> {
        let root_device = fs::metadata("/")?.dev();
        let mut own_devices = Vec::new();
        let mut mounted_ns = u64::MAX;
        for directory in ["/tmp", "/run", "/dev", "/sys"] {
            let metadata = fs::metadata(directory)?;
            let is_writable = nix::unistd::access(directory, nix::unistd::AccessFlags::W_OK).is_ok();
            if is_writable && metadata.dev() != root_device {
                own_devices.push(metadata.dev());
                // These file systems never change the time of access.
                mounted_ns = mounted_ns.min(metadata.atime() as u64 * SECOND + metadata.atime_nsec() as u64);
            }
        }
        let proc_device = fs::metadata("/proc")?.dev();
        Ok(Self {
            own_devices,
            proc_device,
            overlay_device: None,
            mounted_ns,
            devices: Vec::new(),
            numbers: HashMap::new(),
            written_ns: HashMap::new(),
        })
    }

    /// Returns whether a path refers to a regular file that the guests did not create.
    pub fn is_of_machine(&self, path: &Path) -> bool {
        let is_special = path.starts_with("/dev") || path.starts_with("/proc");
        !is_special
            && fs::metadata(path)
                .is_ok_and(|metadata| metadata.is_file() && !self.own_devices.contains(&metadata.dev()))
    }

    /// Returns whether the guests created a file.
    pub fn is_own(&self, metadata: &fs::Metadata) -> bool {
        self.own_devices.contains(&metadata.dev())
    }

    pub fn is_in_proc(&self, metadata: &fs::Metadata) -> bool {
        metadata.dev() == self.proc_device
    }

    pub fn note_write(&mut self, stat: &FileStat, now_ns: u64) {
        self.written_ns.insert((stat.st_dev, stat.st_ino), now_ns);
    }

    /// Whether a time is one that the kernel has set during this run.
    pub fn is_real(&self, time_ns: u64) -> bool {
        let now_ns = in_ns(SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default());
        (self.mounted_ns..now_ns + SECOND).contains(&time_ns)
    }

    pub fn device_number(&mut self, device: u64) -> u64 {
        let known = self.devices.iter().position(|known| *known == device);
        1 + known.unwrap_or_else(|| {
            self.devices.push(device);
            self.devices.len() - 1
        }) as u64
    }

    pub fn inode_number(&mut self, identity: (u64, u64)) -> u64 {
        let next = 1 + self.numbers.len() as u64;
        *self.numbers.entry(identity).or_insert(next)
    }
}
