//! Notices when a timer has more than one descriptor, after `dup` or `fork`.

#![expect(unsafe_code, reason = "no wrapper offers kcmp: see the SAFETY comment")]

use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::{fs, io};

use nix::libc;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent};

use super::layout::BILLION;
use super::timeline::real_ns;
use crate::caller::Caller;
use crate::untraced::{copy_descriptor, open_process};

/// The real time that a process's children get to close their copies of a descriptor.
const CLOSING_TIME_NS: i64 = BILLION / 2;

/// A weak reference to an open file of another process. A file leaves each `epoll` set when its last descriptor is closed.
#[derive(Debug)]
pub(super) struct WeakFile(Epoll);

impl WeakFile {
    pub fn new(pid: i32, descriptor: i32) -> io::Result<Self> {
        let epoll = Epoll::new(EpollCreateFlags::EPOLL_CLOEXEC)?;
        epoll.add(copy_descriptor(pid, descriptor)?, EpollEvent::empty())?;
        Ok(Self(epoll))
    }

    fn is_open(&self) -> bool {
        let members = fs::read_to_string(format!("/proc/self/fdinfo/{}", self.0.0.as_raw_fd()));
        members.is_ok_and(|members| members.contains("tfd:"))
    }
}

/// The file of an armed timer whose descriptor is gone.
#[derive(Debug)]
pub(super) struct Abandoned {
    file: WeakFile,
    owner: Caller,
    /// The owner's pidfd, unless it has been reaped.
    handle: Option<OwnedFd>,
    is_exiting: bool,
    /// The real time by which no copy of the descriptor may be left.
    pub limit_ns: i64,
}

impl Abandoned {
    pub fn new(file: WeakFile, pid: i32, is_exiting: bool) -> Self {
        let handle = open_process(pid).ok();
        let limit_ns = real_ns() + CLOSING_TIME_NS;
        Self { file, owner: Caller(pid), handle, is_exiting, limit_ns }
    }

    /// Returns whether a copy is open. `None`, with a new limit, if the owner is still exiting, which a busy machine may delay.
    pub fn has_copy(&mut self) -> Option<bool> {
        let is_running = self.handle.as_ref().is_some_and(|handle| {
            poll(&mut [PollFd::new(handle.as_fd(), PollFlags::POLLIN)], PollTimeout::ZERO) == Ok(0)
        });
        if is_running && (self.is_exiting || self.owner.executable().is_none()) {
            self.limit_ns = real_ns() + CLOSING_TIME_NS;
            return None;
        }
        Some(self.file.is_open())
    }
}

/// Whether two descriptors, each with its process, refer to the same open file; see `kcmp(2)`.
pub(super) fn is_same_file((pid, descriptor): (i32, i32), (other_pid, other): (i32, i32)) -> bool {
    const KCMP_FILE: i64 = 0;
    let [pid, descriptor, other_pid, other] = [pid, descriptor, other_pid, other].map(i64::from);
    // SAFETY: the call takes only integers.
    unsafe { libc::syscall(libc::SYS_kcmp, pid, other_pid, KCMP_FILE, descriptor, other) == 0 }
}
