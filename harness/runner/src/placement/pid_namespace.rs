//! A PID namespace for one node, so that its processes end even if its guard is killed; see `pid_namespaces(7)`.
//!
//! Only the kernel can clean up after SIGKILL, and it kills all processes of a namespace when process 1 of it ends. That
//! process does nothing but wait until a socket to the guard is closed. The node is not process 1, which would ignore
//! signals and have to reap orphans: it remains the child of the guard, which stays outside.
//!
//! All functions run between fork and exec, so they neither allocate nor lock.

#![expect(unsafe_code, reason = "a fork, and what a forked process may do: see the SAFETY comments")]

use std::ffi::CStr;
use std::io::{self, Cursor, Read, Write};
use std::os::unix::net::UnixStream;

use nix::errno::Errno;
use nix::fcntl::{OFlag, open};
use nix::libc;
use nix::sched::{CloneFlags, unshare};
use nix::sys::prctl;
use nix::sys::signal::{SigHandler, SigSet, Signal, signal};
use nix::sys::stat::Mode;
use nix::sys::wait::waitpid;
use nix::unistd::{self, ForkResult, Pid};

use crate::placement::guard::close_files_except;

/// A namespace that the children of this process are born into.
pub(crate) struct PidNamespace {
    /// The id of its process 1, as seen from outside.
    pub init: Pid,
    /// The namespace ends when this is closed.
    pub lifeline: UnixStream,
}

impl PidNamespace {
    /// Creates the namespace with its own `/proc`. The calling process must have a single thread.
    pub fn create() -> io::Result<Self> {
        unshare_with_rights(CloneFlags::CLONE_NEWPID | CloneFlags::CLONE_NEWNS)?;
        // Mounts of the machine still arrive here, but the new /proc does not leave.
        mount(c"none", c"/", libc::MS_REC | libc::MS_SLAVE)?;
        let (mut lifeline, inner) = UnixStream::pair()?;
        let guard = unistd::getpid();
        // SAFETY: this process is single-threaded. Both sides make only async-signal-safe calls afterwards.
        let init = match unsafe { unistd::fork() }? {
            ForkResult::Parent { child } => child,
            ForkResult::Child => be_init(inner, guard),
        };
        drop(inner);
        match lifeline.read_exact(&mut [0]) {
            Ok(()) => Ok(Self { init, lifeline }),
            Err(_) => waitpid(init, None).and(Err(Errno::EPERM)).map_err(io::Error::from),
        }
    }
}

/// An ordinary user gets the right to create namespaces in a user namespace, and keeps the same ids there. Root would
/// lose its rights to the files and ids of other users, so it does without.
fn unshare_with_rights(flags: CloneFlags) -> io::Result<()> {
    let user = unistd::geteuid();
    let group = unistd::getegid();
    match unshare(flags) {
        Err(Errno::EPERM) if !user.is_root() => {
            unshare(flags | CloneFlags::CLONE_NEWUSER)?;
            write_setting(c"/proc/self/setgroups", format_args!("deny"))?;
            write_setting(c"/proc/self/uid_map", format_args!("{user} {user} 1"))?;
            write_setting(c"/proc/self/gid_map", format_args!("{group} {group} 1"))
        }
        done => Ok(done?),
    }
}

/// Process 1. It reports with one byte that the namespace is ready, and ends when the guard has ended.
fn be_init(mut guard_socket: UnixStream, guard: Pid) -> ! {
    let _ = prctl::set_name(c"ordalia-init");
    let _ = SigSet::all().thread_block();
    // SAFETY: this installs no handler. It lets the kernel reap the orphans that this process adopts.
    let _ = unsafe { signal(Signal::SIGCHLD, SigHandler::SigIgn) };
    if prepare(guard).and_then(|()| guard_socket.write_all(&[0])).is_ok() {
        let _ = unistd::read(close_files_except(&guard_socket), &mut [0]);
    }
    // SAFETY: this ends the process at once, without the handlers of the controller.
    unsafe { libc::_exit(0) }
}

/// Programs derive random seeds, ids and names of files from their process id, so nodes must not all be process 2. Inside
/// of its namespace a node gets the id that its guard has outside, which no other node has.
fn prepare(guard: Pid) -> io::Result<()> {
    mount(c"proc", c"/proc", libc::MS_NOSUID | libc::MS_NODEV | libc::MS_NOEXEC)?;
    // This counter belongs to the namespace of the writer.
    write_setting(c"/proc/sys/kernel/ns_last_pid", format_args!("{}", guard.as_raw() - 1))
}

fn mount(kind: &CStr, at: &CStr, flags: libc::c_ulong) -> io::Result<()> {
    // SAFETY: the strings end with a zero byte, and the options may be null.
    let result = unsafe { libc::mount(kind.as_ptr(), at.as_ptr(), kind.as_ptr(), flags, std::ptr::null()) };
    Ok(Errno::result(result).map(drop)?)
}

/// The kernel expects the whole value in a single write.
fn write_setting(file: &CStr, value: std::fmt::Arguments<'_>) -> io::Result<()> {
    let mut text = Cursor::new([0; 32]);
    text.write_fmt(value)?;
    let file = open(file, OFlag::O_WRONLY | OFlag::O_CLOEXEC, Mode::empty())?;
    unistd::write(file, &text.get_ref()[..text.position() as usize])?;
    Ok(())
}
