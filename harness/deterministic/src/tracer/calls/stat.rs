//! The results of `stat`, without the numbers and times that differ between runs.
//!
//! The kernel stamps a changed file with the real time. When a guest looks at such a file, the engine replaces that stamp, in the
//! file itself, by the virtual time of the last write. Calls that change names or times are stamped at once, and
//! other changes get the time of that look. Any later change brings a
//! real stamp again, so no change is missed, however coarse the kernel's clock is.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::fcntl::AT_FDCWD;
use nix::libc;
use nix::sys::stat::{UtimensatFlags, utimensat};
use nix::sys::time::TimeSpec;

use super::open::path_for_engine;
use crate::time::{SECOND, START_NS};
use crate::tracer::Tracer;
use crate::tracer::call::{Action, Call, HandlerResult};

/// The words of a `struct stat`. Each time has two: seconds and nanoseconds.
const WORDS: usize = 18;
const DEVICE: usize = 0;
const INODE: usize = 1;
const LINKS: usize = 2;
const MODE: usize = 3;
const SIZE: usize = 6;
const BLOCKS: usize = 8;
const ACCESSED: usize = 9;
const MODIFIED: usize = 11;
const CHANGED: usize = 13;

impl Tracer {
    /// Makes a call that changes some files or their directories, and stamps these. Each file is given by the descriptor at which
    /// its path starts, and by the address of that path.
    pub(super) fn change_files(&mut self, call: &mut Call, files: &[(i32, u64)]) -> HandlerResult {
        let result = call.perform_ok(call.number, call.arguments)?;
        // A rename or a link does not change the time of the file itself, whose last write may not be stamped yet.
        let is_moved = files.len() > 1;
        for &(directory, path_address) in files {
            let name =
                if path_address == 0 { PathBuf::new() } else { call.memory.read_path(path_address)? };
            let path = path_for_engine(call, directory, &name);
            let file = if is_moved { None } else { Some(path.as_path()) };
            for changed in file.into_iter().chain(path.parent()) {
                let Ok(metadata) = fs::metadata(changed) else { continue };
                let modified_ns =
                    (metadata.mtime() as u64).wrapping_mul(SECOND).wrapping_add(metadata.mtime_nsec() as u64);
                if self.identities.is_own(&metadata) && self.identities.is_real(modified_ns) {
                    stamp(changed, (metadata.dev(), metadata.ino()), self.wall_ns(call.pid, self.now_ns));
                }
            }
        }
        Ok(Action::Return(result))
    }

    /// `path_address` is null for `fstat`.
    pub(super) fn stat(
        &mut self,
        call: &mut Call,
        directory: i32,
        path_address: u64,
        result_address: u64,
    ) -> HandlerResult {
        call.perform_ok(call.number, call.arguments)?;
        let mut stat = call.memory.read_words::<WORDS>(result_address)?;
        let identity = (stat[DEVICE], stat[INODE]);
        let file_type = stat[MODE] as u32 & libc::S_IFMT;
        let mut accessed_ns = time_at(&stat, ACCESSED);
        let mut modified_ns = time_at(&stat, MODIFIED);

        let written_ns =
            self.identities.written_ns.get(&identity).map(|time_ns| self.wall_ns(call.pid, *time_ns));
        let now_ns = self.wall_ns(call.pid, self.now_ns);
        let identities = &mut self.identities;
        if identities.own_devices.contains(&stat[DEVICE]) {
            identities.written_ns.remove(&identity);
            if identities.is_real(modified_ns) {
                modified_ns = written_ns.unwrap_or(now_ns);
                let path = if path_address == 0 {
                    Default::default()
                } else {
                    call.memory.read_path(path_address)?
                };
                stamp(&path_for_engine(call, directory, &path), identity, modified_ns);
            }
            if identities.is_real(accessed_ns) {
                accessed_ns = modified_ns;
            }
        } else {
            // Only the regular files of the machine keep their times. Its directories change, for example with each stored run.
            let is_stored = stat[DEVICE] != identities.proc_device && stat[LINKS] > 0;
            if file_type != libc::S_IFREG || !is_stored {
                modified_ns = START_NS + self.page.wall_offset_ns;
            } else if identities.is_real(modified_ns) {
                // A guest has changed this file in its copy of the working directory.
                modified_ns = written_ns.unwrap_or(START_NS + self.page.wall_offset_ns);
            }
            accessed_ns = modified_ns;
            if stat[DEVICE] == identities.proc_device {
                // The kernel renumbers these whenever it evicts them from its cache.
                stat[INODE] = 1;
            } else if !is_stored
                || identities.overlay_device == Some(stat[DEVICE])
                || [libc::S_IFIFO, libc::S_IFSOCK].contains(&file_type)
            {
                stat[INODE] = identities.inode_number(identity);
            }
            if file_type == libc::S_IFDIR {
                [stat[LINKS], stat[SIZE], stat[BLOCKS]] = [1, 4096, 8];
            }
        }

        stat[DEVICE] = identities.device_number(stat[DEVICE]);
        for (index, time_ns) in [(ACCESSED, accessed_ns), (MODIFIED, modified_ns), (CHANGED, modified_ns)] {
            // A time that stays is not converted back, because it may be before 1970.
            if time_ns != time_at(&stat, index) {
                [stat[index], stat[index + 1]] = [time_ns / SECOND, time_ns % SECOND];
            }
        }
        call.memory.write_words(result_address, &stat)?;
        Ok(Action::Return(0))
    }
}

fn time_at(stat: &[u64; WORDS], index: usize) -> u64 {
    stat[index].wrapping_mul(SECOND).wrapping_add(stat[index + 1])
}

/// Sets the time of modification of the file with this device and inode. If that fails, the next look stamps it again.
fn stamp(path: &Path, identity: (u64, u64), time_ns: u64) {
    let is_it = |metadata: fs::Metadata| (metadata.dev(), metadata.ino()) == identity;
    let flags = if fs::metadata(path).is_ok_and(is_it) {
        UtimensatFlags::FollowSymlink
    } else if fs::symlink_metadata(path).is_ok_and(is_it) {
        UtimensatFlags::NoFollowSymlink
    } else {
        return;
    };
    let time = TimeSpec::new((time_ns / SECOND) as i64, (time_ns % SECOND) as i64);
    let _ = utimensat(AT_FDCWD, path, &TimeSpec::UTIME_OMIT, &time, flags);
}
