//! Opening files. The engine records which files a run depends on, and replaces the `/proc` files that differ
//! between runs.

use std::fs;
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::libc;
use nix::sys::statvfs::{FsFlags, statvfs};

use super::proc_files::ProcFile;
use crate::tracer::Tracer;
use crate::tracer::call::{Action, Call, HandlerResult};
use crate::tracer::state::Kind;
use crate::{Failure, control};

/// A made-up file has this name only until its reader has opened it.
const MADE_UP: &str = "/dev/.made-up";

/// The paths that mean something else for each thread, and their places in the thread's directory in `/proc`.
const OWN_PATHS: [(&str, &str); 5] = [
    ("/proc/thread-self", ""),
    ("/dev/fd", "fd"),
    ("/dev/stdin", "fd/0"),
    ("/dev/stdout", "fd/1"),
    ("/dev/stderr", "fd/2"),
];

/// A path with which the engine finds the file that a call names. `directory` is the descriptor at which it starts.
pub(super) fn path_for_engine(call: &Call, directory: i32, path: &Path) -> PathBuf {
    let own = PathBuf::from(format!("/proc/{}", call.tid));
    if let Ok(rest) = path.strip_prefix("/proc/self") {
        return Path::new("/proc").join(call.pid.to_string()).join(rest).components().collect();
    }
    for (prefix, replacement) in OWN_PATHS {
        if let Ok(rest) = path.strip_prefix(prefix) {
            return own.join(replacement).join(rest).components().collect();
        }
    }
    let start =
        if directory == libc::AT_FDCWD { own.join("cwd") } else { own.join(format!("fd/{directory}")) };
    if path.as_os_str().is_empty() { start } else { start.join(path) }
}

/// Whether a file is on a mount of the machine.
pub(super) fn is_read_only(path: &Path) -> bool {
    statvfs(path).is_ok_and(|mount| mount.flags().contains(FsFlags::ST_RDONLY))
}

/// The absolute form of a path, which is still valid after the run.
fn lasting_path(call: &Call, directory: i32, path: &Path) -> Option<PathBuf> {
    if path.is_absolute() {
        return Some(path.to_owned());
    }
    Some(fs::read_link(path_for_engine(call, directory, Path::new(""))).ok()?.join(path))
}

impl Tracer {
    pub(super) fn open(
        &mut self,
        call: &mut Call,
        directory: i32,
        path_address: u64,
        flags: u64,
    ) -> HandlerResult {
        if flags as i32 & (libc::O_PATH | libc::O_DIRECTORY) != 0 {
            return Ok(Action::Kernel);
        }
        let path = call.memory.read_path(path_address)?;
        if path == Path::new(control::DEVICE) && call.pid == self.first_pid {
            return Ok(Action::Return(self.create_descriptor(call, flags, |_| Kind::Control(Vec::new()))?.0));
        }

        // The file itself decides, because many paths lead to it.
        let found = path_for_engine(call, directory, &path);
        let metadata = fs::metadata(&found);
        let changes = match &metadata {
            Ok(metadata) => metadata.is_file() && flags as i32 & libc::O_TRUNC != 0,
            Err(_) => flags as i32 & libc::O_CREAT != 0,
        };
        match metadata {
            Ok(metadata) if self.identities.is_in_proc(&metadata) => {
                return self.open_in_proc(call, &found, flags);
            }
            Ok(metadata) if self.identities.is_own(&metadata) || metadata.is_dir() => {}
            // A file that is truncated, such as a PID file, is no input.
            Ok(_) if changes => {}
            Ok(metadata) if metadata.is_file() => self.opened.extend(lasting_path(call, directory, &path)),
            // A read-only mount does not protect the named pipes and the devices of the machine.
            Ok(_)
                if is_read_only(&found)
                    && !fs::canonicalize(&found).is_ok_and(|real| real.starts_with("/dev")) =>
            {
                return Err(Errno::EACCES.into());
            }
            _ => {}
        }
        if changes { self.change_files(call, &[(directory, path_address)]) } else { Ok(Action::Kernel) }
    }

    fn open_in_proc(&mut self, call: &mut Call, path: &Path, flags: u64) -> HandlerResult {
        let path = fs::canonicalize(path).map_err(|_| Errno::ENOENT)?;
        let name = path.strip_prefix("/proc").map_err(|_| Errno::ENOENT)?;
        match self.proc_file(call, &name.to_string_lossy()) {
            ProcFile::Real => Ok(Action::Kernel),
            ProcFile::MadeUp(_) if flags as i32 & libc::O_ACCMODE != libc::O_RDONLY => {
                Err(Errno::EACCES.into())
            }
            ProcFile::MadeUp(text) => self.open_made_up(call, &text, flags),
            ProcFile::Missing => Err(Errno::ENOENT.into()),
        }
    }

    fn open_made_up(&mut self, call: &mut Call, text: &str, flags: u64) -> HandlerResult {
        let scratch = self.scratch(call);
        call.memory.write(scratch, format!("{MADE_UP}\0").as_bytes())?;
        fs::write(MADE_UP, text).map_err(Failure::internal("create a synthetic file"))?;
        let result = call.perform(libc::SYS_open, [scratch, flags & libc::O_CLOEXEC as u64, 0, 0, 0, 0])?;
        fs::remove_file(MADE_UP).map_err(Failure::internal("remove a synthetic file"))?;
        Ok(Action::Return(result))
    }
}
