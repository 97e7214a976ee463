//! Tells another process that one of its timers has expired.

#![expect(unsafe_code, reason = "calls that no wrapper offers: see the SAFETY comments")]

use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::{fs, io, ptr};

use nix::errno::Errno;
use nix::libc;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::caller::Caller;
use crate::untraced::copy_descriptor;

/// Sets the number of expiries of a timer descriptor, and wakes its readers; see `timerfd_create(2)`.
const TFD_IOC_SET_TICKS: u64 = 0x4008_5400;

/// How a process learns of an expiry.
#[derive(Clone, Copy, Debug)]
pub(super) enum Delivery {
    Alarm,
    /// The signal of a POSIX timer, which is 0 if it has none. It goes to `thread`, or else to the whole process.
    Signal {
        id: i32,
        signal: i32,
        value: u64,
        thread: Option<i32>,
    },
    /// A copy of the descriptor is never kept, because the timer would then stay in its `epoll` sets after it is closed.
    Descriptor(i32),
}

impl Delivery {
    /// Discards the expiries that have not been read.
    pub fn reset(self, pid: i32) -> io::Result<()> {
        let Self::Descriptor(descriptor) = self else { return Ok(()) };
        let timer = copy_descriptor(pid, descriptor)?;
        // SAFETY: the structure has only integers, and the kernel only reads it.
        Errno::result(unsafe {
            libc::timerfd_settime(timer.as_raw_fd(), 0, &std::mem::zeroed(), ptr::null_mut())
        })?;
        Ok(())
    }

    /// Delivers `count` expiries. Those of a periodic timer add to the ones that have not been read.
    pub fn deliver(self, pid: i32, count: i64, is_periodic: bool) -> io::Result<()> {
        match self {
            Self::Alarm => Ok(kill(Pid::from_raw(pid), Signal::SIGALRM)?),
            Self::Descriptor(descriptor) => {
                let timer = copy_descriptor(pid, descriptor)?;
                let unread = if is_periodic { descriptor_field(pid, descriptor, "ticks:")? } else { 0 };
                set_ticks(&timer, unread + count)
            }
            Self::Signal { id, signal, value, thread } => {
                // A `siginfo_t` has the signal, an error, a code and padding, and then the timer, its overruns and the value.
                let mut info = [0; 32];
                let overruns = i32::try_from(count - 1).unwrap_or(i32::MAX);
                info[..8].copy_from_slice(&[
                    signal,
                    0,
                    libc::SI_TIMER,
                    0,
                    id,
                    overruns,
                    value as i32,
                    (value >> 32) as i32,
                ]);
                // SAFETY: the kernel only reads the structure, which has its full size.
                Errno::result(unsafe {
                    match thread {
                        Some(thread) => {
                            libc::syscall(libc::SYS_rt_tgsigqueueinfo, pid, thread, signal, &raw const info)
                        }
                        None => libc::syscall(libc::SYS_rt_sigqueueinfo, pid, signal, &raw const info),
                    }
                })?;
                Ok(())
            }
        }
    }
}

fn set_ticks(timer: &OwnedFd, ticks: i64) -> io::Result<()> {
    // SAFETY: the kernel only reads the number.
    Errno::result(unsafe {
        libc::syscall(libc::SYS_ioctl, timer.as_raw_fd(), TFD_IOC_SET_TICKS, &raw const ticks)
    })?;
    Ok(())
}

/// Reads a number from the `fdinfo` of a timer descriptor. Fails with `EINVAL` for any other descriptor.
pub(super) fn descriptor_field(pid: i32, descriptor: i32, name: &str) -> io::Result<i64> {
    let text = fs::read_to_string(Caller(pid).entry(&format!("fdinfo/{descriptor}")))?;
    let value = text.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok());
    Ok(value.ok_or(Errno::EINVAL)?)
}

/// Fails if this kernel or container does not let one process expire the timer descriptor of another.
pub(super) fn check() -> io::Result<()> {
    // SAFETY: the call takes only integers, and returns a new descriptor that nothing else owns.
    let timer = unsafe {
        OwnedFd::from_raw_fd(Errno::result(libc::timerfd_create(libc::CLOCK_MONOTONIC, libc::TFD_CLOEXEC))?)
    };
    Delivery::Descriptor(timer.as_raw_fd()).deliver(std::process::id() as i32, 1, true)
}

/// Fails if this kernel lacks `epoll_pwait2`, which the stub needs for timeouts below a millisecond.
pub(super) fn check_precise_epoll() -> io::Result<()> {
    // SAFETY: the kernel rejects the descriptor or the count before it uses a pointer.
    match Errno::result(unsafe {
        libc::syscall(libc::SYS_epoll_pwait2, -1_i64, 0_u64, 0_u64, 0_u64, 0_u64, 0_u64)
    }) {
        Err(Errno::EINVAL | Errno::EBADF) | Ok(_) => Ok(()),
        Err(errno) => Err(errno.into()),
    }
}
