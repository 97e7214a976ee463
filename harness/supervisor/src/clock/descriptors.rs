//! Notices when a timer has more than one descriptor, after `dup` or `fork`.

#![expect(unsafe_code, reason = "no wrapper offers kcmp: see the SAFETY comment")]

use std::os::fd::AsRawFd;
use std::{fs, io};

use nix::libc;
use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent};

use crate::untraced::copy_descriptor;

/// A weak reference to an open file of another process. A file leaves each `epoll` set when its last descriptor is closed.
#[derive(Debug)]
pub(super) struct WeakFile(Epoll);

impl WeakFile {
    pub fn new(pid: i32, descriptor: i32) -> io::Result<Self> {
        let epoll = Epoll::new(EpollCreateFlags::EPOLL_CLOEXEC)?;
        epoll.add(copy_descriptor(pid, descriptor)?, EpollEvent::empty())?;
        Ok(Self(epoll))
    }

    pub fn is_open(&self) -> bool {
        let members = fs::read_to_string(format!("/proc/self/fdinfo/{}", self.0.0.as_raw_fd()));
        members.is_ok_and(|members| members.contains("tfd:"))
    }
}

/// Whether two descriptors, each with its process, refer to the same open file; see `kcmp(2)`.
pub(super) fn is_same_file((pid, descriptor): (i32, i32), (other_pid, other): (i32, i32)) -> bool {
    const KCMP_FILE: i64 = 0;
    let [pid, descriptor, other_pid, other] = [pid, descriptor, other_pid, other].map(i64::from);
    // SAFETY: the call takes only integers.
    unsafe { libc::syscall(libc::SYS_kcmp, pid, other_pid, KCMP_FILE, descriptor, other) == 0 }
}
