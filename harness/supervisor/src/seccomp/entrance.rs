//! Attaches a new process to a supervisor. The process installs the filter and sends the filter's listener to
//! the supervisor thread.

#![expect(unsafe_code, reason = "what a forked process may do: see the SAFETY comments")]

use std::io;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::net::UnixDatagram;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::Arc;
use std::sync::LazyLock;

use nix::errno::Errno;
use nix::libc::{self, c_ulong, sock_filter};
use nix::sys::prctl;

use super::filter;
use crate::clock::NodeEntrance;
use crate::{InterceptOptions, SupervisorError, call};

/// A handle for starting processes under a [`Supervisor`](crate::Supervisor).
#[derive(Clone, Debug)]
pub struct AttachHandle {
    socket: Arc<UnixDatagram>,
    filter: Arc<[sock_filter]>,
    clock: Option<NodeEntrance>,
}

impl AttachHandle {
    pub(crate) fn new(
        socket: UnixDatagram,
        intercept: InterceptOptions,
        clock: Option<NodeEntrance>,
    ) -> Result<Self, SupervisorError> {
        let filter = filter::compile(&call::rules(intercept), filter::notify)?;
        Ok(Self { socket: Arc::new(socket), filter, clock })
    }

    /// Configures a command so that it and all its descendants run under the supervisor. Pre-`exec` hooks
    /// that were added earlier are not supervised.
    ///
    /// If the command fails to start, [`AttachHandle::refusal`] reports whether supervision was the cause. If the node has a
    /// clock, the restriction of [`Clock::admit`](crate::Clock::admit) applies.
    pub fn admit(self, command: &mut Command) {
        if let Some(clock) = &self.clock {
            clock.admit(command);
        }
        // SAFETY: the closure runs between fork and exec. It makes async-signal-safe system calls, and does not allocate.
        unsafe {
            command.pre_exec(move || self.send(&self.install()?));
        }
    }

    /// Returns the cause if a command failed to start because it could not be supervised. These errors never
    /// come from `exec`.
    pub fn refusal(error: &io::Error) -> Option<SupervisorError> {
        let errno = Errno::from_raw(error.raw_os_error()?);
        matches!(errno, Errno::EBUSY | Errno::EINVAL | Errno::ENOSYS)
            .then(|| SupervisorError::Seccomp(errno.into()))
    }

    /// Makes the thread look at its state.
    pub(crate) fn wake(&self) -> io::Result<()> {
        self.socket.send(&[0]).map(drop)
    }

    fn install(&self) -> io::Result<OwnedFd> {
        let flags = libc::SECCOMP_FILTER_FLAG_NEW_LISTENER;
        // Since Linux 5.19, a signal need not interrupt a call that is being decided.
        let listener = match install(&self.filter, flags | libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV) {
            Err(Errno::EINVAL) => install(&self.filter, flags),
            outcome => outcome,
        }?;
        // SAFETY: the kernel has returned a new descriptor that nothing else owns.
        Ok(unsafe { OwnedFd::from_raw_fd(listener as RawFd) })
    }

    /// The `sendmsg` of nix allocates.
    fn send(&self, listener: &OwnedFd) -> io::Result<()> {
        let mut byte = 0_u8;
        let mut control = [0_u64; 4];
        let mut data = libc::iovec { iov_base: (&raw mut byte).cast(), iov_len: 1 };
        // SAFETY: zero is valid for all fields. `control` is aligned for a header, and has room for it and one descriptor.
        let sent = unsafe {
            let mut message: libc::msghdr = std::mem::zeroed();
            message.msg_iov = &raw mut data;
            message.msg_iovlen = 1;
            message.msg_control = control.as_mut_ptr().cast();
            message.msg_controllen = libc::CMSG_SPACE(size_of::<RawFd>() as u32) as _;
            let header = libc::CMSG_FIRSTHDR(&raw const message);
            ((*header).cmsg_level, (*header).cmsg_type) = (libc::SOL_SOCKET, libc::SCM_RIGHTS);
            (*header).cmsg_len = libc::CMSG_LEN(size_of::<RawFd>() as u32) as _;
            libc::CMSG_DATA(header).cast::<RawFd>().write_unaligned(listener.as_raw_fd());
            libc::sendmsg(self.socket.as_raw_fd(), &raw const message, call::HANDOVER_FLAG)
        };
        Ok(Errno::result(sent).map(drop)?)
    }
}

/// Adds a filter to this thread and its future descendants, and returns the kernel's result. It does not allocate.
pub(crate) fn install(filter: &[sock_filter], flags: c_ulong) -> nix::Result<i64> {
    // Without this flag, some kernels switch on slow protections against speculative execution.
    let flags = flags | libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
    let program = libc::sock_fprog { len: filter.len() as u16, filter: filter.as_ptr().cast_mut() };
    // SAFETY: the kernel only reads the program.
    let install = || unsafe {
        libc::syscall(libc::SYS_seccomp, libc::SECCOMP_SET_MODE_FILTER, flags, &raw const program)
    };
    match Errno::result(install()) {
        // An ordinary user must give up setuid programs first.
        Err(Errno::EACCES) => prctl::set_no_new_privs().and_then(|()| Errno::result(install())),
        outcome => outcome,
    }
}

/// Returns whether the kernel keeps signals from interrupting a call that the supervisor has received.
pub(crate) fn protects_received_calls() -> bool {
    static IS_SUPPORTED: LazyLock<bool> = LazyLock::new(|| {
        knows_flags(libc::SECCOMP_FILTER_FLAG_NEW_LISTENER | libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV)
    });
    *IS_SUPPORTED
}

/// The kernel checks the flags of a filter before it reads the program.
fn knows_flags(flags: c_ulong) -> bool {
    // SAFETY: without a program, the call fails and changes nothing.
    let result = unsafe { libc::syscall(libc::SYS_seccomp, libc::SECCOMP_SET_MODE_FILTER, flags, 0_usize) };
    Errno::result(result) != Err(Errno::EINVAL)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flag_that_the_kernel_lacks_is_noticed() {
        assert!(knows_flags(libc::SECCOMP_FILTER_FLAG_NEW_LISTENER));
        assert!(!knows_flags(1 << 30));
    }
}
