//! A node's guard: a small process that sits between the controller and the node.
//!
//! A signal reaches at most a process group, and a parent-death signal reaches only a direct child. A process
//! that a node starts in a new session escapes both. Each node is therefore the child of a guard, which
//! adopts the node's orphaned descendants (`PR_SET_CHILD_SUBREAPER`). When the node exits or the controller
//! dies, the guard kills its children, adopting their orphans in turn, until none remain. The guard then
//! exits, and the controller adopts the node and reports its exit status.
//!
//! In a [PID namespace](crate::placement::pid_namespace), orphans are adopted by PID 1 instead. The guard
//! sees no children in `/proc`, and they are killed when it exits.

#![expect(unsafe_code, reason = "a fork, and what a forked process may do: see the SAFETY comments")]

use std::fs::File;
use std::io::{self, PipeWriter, Read, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::process::CommandExt;
use std::process::Command;

use nix::errno::Errno;
use nix::fcntl::{OFlag, open};
use nix::libc;
use nix::sched::{CloneFlags, setns};
use nix::sys::prctl;
use nix::sys::signal::{SigSet, Signal, kill};
use nix::sys::stat::Mode;
use nix::sys::wait::{Id, WaitPidFlag, WaitStatus, waitid, waitpid};
use nix::unistd::{self, ForkResult, Pid};
use ordalia_supervisor::clock::UNTRACED_OPEN;

use crate::placement::pid_namespace::PidNamespace;

/// Without `close_range` (before Linux 5.9), descriptors below this limit are closed one by one.
const MAX_FILES: i32 = 1 << 16;

/// The PIDs that a guard reports to the controller. The controller must eventually reap these processes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SpawnedPids {
    pub node: Pid,
    /// The init process of the node's PID namespace, if it has one.
    pub init: Option<Pid>,
}

impl SpawnedPids {
    /// Reads the PIDs from the guard's pipe.
    pub fn read(mut pipe: impl Read) -> io::Result<Self> {
        let mut ids = [[0; size_of::<i32>()]; 2];
        pipe.read_exact(ids.as_flattened_mut())?;
        let [node, init] = ids.map(i32::from_ne_bytes);
        Ok(Self { node: Pid::from_raw(node), init: (init != 0).then(|| Pid::from_raw(init)) })
    }

    fn write(self, mut pipe: impl Write) -> io::Result<()> {
        let ids = [self.node.as_raw(), self.init.map_or(0, Pid::as_raw)];
        pipe.write_all(ids.map(i32::to_ne_bytes).as_flattened())
    }

    /// Reaps the init process, blocking until the namespace is empty. Reap the node first, or this blocks forever.
    pub fn reap_init(self) {
        while self.init.is_some_and(|init| waitpid(init, None) == Err(Errno::EINTR)) {}
    }
}

/// Configures `command` to fork a guard before executing the program. The child returned by [`Command::spawn`] is the
/// guard, which writes [`SpawnedPids`] to `pid_pipe`.
pub(crate) fn install(command: &mut Command, pid_pipe: PipeWriter, with_namespace: bool) {
    let controller = unistd::getpid();
    let set_up = move || -> io::Result<()> {
        begin_session(controller, Signal::SIGTERM)?;
        prctl::set_child_subreaper(true)?;
        let namespace = with_namespace.then(PidNamespace::create).transpose()?;
        // The parent PID that the node expects to see. In a PID namespace, `getppid` returns 0, because the guard is
        // outside the namespace.
        let guard = if with_namespace { Pid::from_raw(0) } else { unistd::getpid() };
        // SAFETY: this process is single-threaded. Both sides make only async-signal-safe calls afterwards.
        match unsafe { unistd::fork() }? {
            ForkResult::Parent { child } => {
                SpawnedPids { node: child, init: namespace.as_ref().map(|namespace| namespace.init) }
                    .write(&pid_pipe)?;
                // SAFETY: this forked child goes straight to `watch`, which uses no inherited descriptor, never closes
                // `namespace.lifeline`, and calls `_exit` without running destructors.
                unsafe {
                    match &namespace {
                        Some(namespace) => _ = close_files_except(&namespace.lifeline),
                        None => close_files(0),
                    }
                }
                watch(child, controller)
            }
            ForkResult::Child => begin_session(guard, Signal::SIGKILL),
        }
    };
    // SAFETY: the closure runs between fork and exec, and makes only async-signal-safe system calls. It does not
    // allocate or lock; in particular, converting an errno to an `io::Error` does not allocate.
    unsafe {
        command.pre_exec(set_up);
    }
}

/// Configures `command` to run in the given network namespace.
pub(crate) fn enter(command: &mut Command, namespace: File) {
    // SAFETY: the closure runs between fork and exec, and makes one async-signal-safe system call.
    unsafe {
        command.pre_exec(move || Ok(setns(&namespace, CloneFlags::CLONE_NEWNET)?));
    }
}

/// Starts a new session, so that terminal signals reach only the controller, and requests a signal when the parent
/// dies.
fn begin_session(parent: Pid, death_signal: Signal) -> io::Result<()> {
    unistd::setsid()?;
    prctl::set_pdeathsig(death_signal)?;
    // If the parent has already died, the signal will never be sent, so fail instead.
    if unistd::getppid() == parent { Ok(()) } else { Err(Errno::ESRCH.into()) }
}

/// The guard's main loop. It must not allocate or lock, because it runs in a forked child that never calls exec. (This
/// crate has no binary that the guard could execute.)
fn watch(node: Pid, controller: Pid) -> ! {
    let _ = prctl::set_name(c"ordalia-guard");
    // Block both signals before the first check, so that neither can be missed.
    let mut signals = SigSet::from(Signal::SIGTERM);
    signals.add(Signal::SIGCHLD);
    let _ = signals.thread_block();
    while unistd::getppid() == controller && !has_exited(node) {
        let _ = signals.wait();
        any_orphan(node, |orphan| waitpid(orphan, Some(WaitPidFlag::WNOHANG)).is_ok());
    }
    let _ = kill(node, Signal::SIGKILL);
    // Leave the node as a zombie, so that its PID cannot be reused before the controller reaps it.
    while waitid(Id::Pid(node), WaitPidFlag::WEXITED | WaitPidFlag::WNOWAIT) == Err(Errno::EINTR) {}
    while any_orphan(node, kill_and_reap) {}
    // SAFETY: `_exit` terminates immediately, without running the exit handlers inherited from the controller.
    unsafe { libc::_exit(0) }
}

/// Moves `kept` to stdin, closes every other descriptor, and returns stdin.
///
/// # Safety
/// The requirements of [`close_files`] apply to all descriptors, including `kept`. The caller must also never close
/// stdin, because the result borrows it for the rest of the process's life.
pub(crate) unsafe fn close_files_except(kept: impl AsFd) -> BorrowedFd<'static> {
    let _ = unistd::dup2_stdin(kept);
    // SAFETY: the caller no longer uses the closed descriptors, and keeps stdin open.
    unsafe {
        close_files(1);
        BorrowedFd::borrow_raw(0)
    }
}

/// Closes all descriptors from `first` upwards, so that the controller's pipes, locks and sockets do not outlive it.
///
/// # Safety
/// Nothing may use or drop a value that owns one of these descriptors afterwards. In practice, the caller must be a
/// forked child that leaves through `_exit`.
unsafe fn close_files(first: i32) {
    // SAFETY: the caller guarantees that these descriptors are never used again.
    unsafe {
        if libc::syscall(libc::SYS_close_range, first, libc::c_uint::MAX, 0) != 0 {
            for file in first..MAX_FILES {
                libc::close(file);
            }
        }
    }
}

fn has_exited(node: Pid) -> bool {
    let flags = WaitPidFlag::WEXITED | WaitPidFlag::WNOWAIT | WaitPidFlag::WNOHANG;
    !matches!(waitid(Id::Pid(node), flags), Ok(WaitStatus::StillAlive))
}

/// Kills and reaps a child. Returns false if it cannot be killed because it belongs to another user.
fn kill_and_reap(child: Pid) -> bool {
    let killed = kill(child, Signal::SIGKILL).is_ok();
    if killed {
        let _ = waitpid(child, None);
    }
    killed
}

/// Calls `test` on every child except the node, without short-circuiting. Returns whether any call returned true.
fn any_orphan(node: Pid, mut test: impl FnMut(Pid) -> bool) -> bool {
    let mut buffer = [0; 4096];
    // This must work after the controller has died, and with it the tracer of a compressed clock.
    let file = open(c"/proc/thread-self/children", OFlag::from_bits_retain(UNTRACED_OPEN), Mode::empty());
    let length = file.and_then(|file| unistd::read(file, &mut buffer)).unwrap_or(0);
    let text = str::from_utf8(&buffer[..length]).unwrap_or_default();
    // Every PID is followed by a space, so ignore a trailing fragment that was truncated by the buffer.
    let numbers = text.rsplit_once(' ').map_or("", |(numbers, _)| numbers).split(' ');
    let children = numbers.filter_map(|number| number.parse().ok()).map(Pid::from_raw);
    children.filter(|child| *child != node).fold(false, |any, child| test(child) | any)
}
