//! What a process does to get onto a clock, and what it can then ask of its tracer.

#![expect(unsafe_code, reason = "what a forked process may do: see the SAFETY comments")]

use std::io::{self, IoSliceMut, Read, Write};
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Output};
use std::sync::{Arc, LazyLock};
use std::thread;
use std::time::Duration;

use nix::errno::Errno;
use nix::libc::{self, sock_filter};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::socket::{ControlMessageOwned, MsgFlags, UnixCredentials, recvmsg, setsockopt, sockopt};

use super::layout::{REQUEST, Request};
use super::tracer::{self, Tracer};
use super::{Inner, rules};
use crate::tracee::Tracee;
use crate::{SupervisorError, seccomp, untraced};

/// Makes a command wait for a new thread to trace it, and then install `filter`.
pub(super) fn admit(command: &mut Command, clock: &Arc<Inner>, filter: Arc<[sock_filter]>) {
    let connect = || -> io::Result<UnixStream> {
        let (inner, outer) = UnixStream::pair()?;
        setsockopt(&outer, sockopt::PassCred, &true)?;
        let clock = Arc::clone(clock);
        thread::Builder::new().name("clock tracer".to_owned()).spawn(move || serve(outer, clock))?;
        Ok(inner)
    };
    let socket = connect().map_err(|error| Errno::try_from(error).unwrap_or(Errno::EAGAIN));
    let enter = move || {
        let mut socket = socket.as_ref().map_err(|errno| *errno)?;
        let mut result = [0];
        socket.write_all(&result)?;
        socket.read_exact(&mut result)?;
        match result {
            [0] => Ok(seccomp::install(&filter, 0).map(drop)?),
            [errno] => Err(io::Error::from_raw_os_error(errno.into())),
        }
    };
    // SAFETY: the closure runs between fork and exec. It makes async-signal-safe system calls, and does not allocate.
    unsafe {
        command.pre_exec(enter);
    }
}

/// Traces the process that writes to the socket, and all of its descendants. The kernel translates the sender's ID, which
/// matters if it is in a PID namespace.
fn serve(mut socket: UnixStream, clock: Arc<Inner>) -> io::Result<()> {
    let mut byte = [0];
    let mut control = nix::cmsg_space!(UnixCredentials);
    let mut data = [IoSliceMut::new(&mut byte)];
    let message = recvmsg::<()>(socket.as_raw_fd(), &mut data, Some(&mut control), MsgFlags::empty())?;
    let sender = match message.cmsgs()?.next() {
        Some(ControlMessageOwned::ScmCredentials(sender)) if message.bytes > 0 => Tracee(sender.pid()),
        // The command was dropped without being started.
        _ => return Ok(()),
    };
    let seized = sender.seize(tracer::OPTIONS);
    let errno = seized.as_ref().err().map_or(0, |error| error.raw_os_error().unwrap_or(libc::EPERM));
    // If the process has been killed meanwhile, the tracer must still collect it.
    let _ = socket.write_all(&[errno as u8]);
    drop(socket);
    seized.map(|()| Tracer::new(clock, sender).run())
}

/// Waits for a direct child that is on a clock, and returns what it has written to its pipes, which must fit into them.
/// [`Child::wait`] would take the child's stops from its tracer.
///
/// # Errors
/// Fails if the child was killed, and its tracer has collected it.
pub fn wait(child: Child) -> io::Result<Output> {
    let handle = untraced::open_process(child.id() as i32)?;
    while poll(&mut [PollFd::new(handle.as_fd(), PollFlags::POLLIN)], PollTimeout::NONE) == Err(Errno::EINTR)
    {
    }
    child.wait_with_output()
}

/// Makes a command use the wall clock with this ID. It must be on a clock by then.
pub(super) fn join(command: &mut Command, id: i32) {
    // SAFETY: the closure runs between fork and exec, and makes one system call.
    unsafe {
        command.pre_exec(move || Ok(request(Request::Join, id.into()).map(drop)?));
    }
}

/// Fails with `EINVAL` if this thread is not on a clock.
fn request(request: Request, value: i64) -> nix::Result<i64> {
    // SAFETY: the call takes only integers.
    let result = unsafe { libc::syscall(libc::SYS_getpriority, i64::from(REQUEST), request as i64, value) };
    Errno::result(result)
}

/// Whether this process is on a clock, or in the deterministic engine, which answers the same requests.
pub(crate) fn is_inherited() -> bool {
    static IS_INHERITED: LazyLock<bool> = LazyLock::new(|| request(Request::Probe, 0).is_ok());
    *IS_INHERITED
}

/// Returns the highest rate that this process's clock may now have.
pub fn max_rate() -> u32 {
    if is_inherited() { request(Request::Probe, 0).map_or(1, |rate| rate.max(1) as u32) } else { 1 }
}

/// Makes the waits of this thread, and of its future threads and processes, follow the clock that it was
/// [admitted](super::Clock::admit_runner) to. Those calls fail once the clock's process has died, so start any thread that must
/// clean up after that first.
///
/// # Errors
/// Fails if the kernel rejects the filter.
pub fn follow() -> Result<(), SupervisorError> {
    let installed = seccomp::install(&rules::filter(true)?, 0);
    installed.map(drop).map_err(|errno| SupervisorError::Seccomp(errno.into()))
}

/// Keeps this thread's clock at the speed of real time for a while. Does nothing in real time.
pub fn hold_real_time(span: Duration) {
    let _ = request(Request::Hold, i64::try_from(span.as_nanos()).unwrap_or(i64::MAX));
}
