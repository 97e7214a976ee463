//! A per-node PID namespace, which ensures that the node's processes die even if its guard is killed; see
//! `pid_namespaces(7)`.
//!
//! Only the kernel can clean up after SIGKILL, and it kills every process in a namespace when the namespace's init
//! process (PID 1) exits. Our init process just waits for its socket to the guard to close. The node itself cannot be
//! PID 1, because it would then ignore signals and have to reap orphans. Instead, it remains a child of the guard,
//! which stays outside the namespace.
//!
//! Everything in this module runs between fork and exec, so it must not allocate or lock.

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

/// The PID namespace in which this process's future children are created.
pub(crate) struct PidNamespace {
    /// The init process's PID, as seen from outside the namespace.
    pub init: Pid,
    /// Closing this socket makes init exit, which destroys the namespace.
    pub lifeline: UnixStream,
}

impl PidNamespace {
    /// Creates the namespace with its own `/proc`. The calling process must be single-threaded.
    pub fn create() -> io::Result<Self> {
        unshare_privileged(CloneFlags::CLONE_NEWPID | CloneFlags::CLONE_NEWNS)?;
        // Host mounts still propagate in, but the new /proc does not propagate out.
        mount(c"none", c"/", libc::MS_REC | libc::MS_SLAVE)?;
        let (mut lifeline, inner) = UnixStream::pair()?;
        let guard = unistd::getpid();
        // SAFETY: this process is single-threaded. Both sides make only async-signal-safe calls afterwards.
        let init = match unsafe { unistd::fork() }? {
            ForkResult::Parent { child } => child,
            ForkResult::Child => run_init(inner, guard),
        };
        drop(inner);
        match lifeline.read_exact(&mut [0]) {
            Ok(()) => Ok(Self { init, lifeline }),
            Err(_) => waitpid(init, None).and(Err(Errno::EPERM)).map_err(io::Error::from),
        }
    }
}

/// Calls `unshare`. If a non-root user lacks permission, retries in a new user namespace with the same user and group
/// IDs. There is no such fallback for root, which would lose access to other users' files and IDs.
fn unshare_privileged(flags: CloneFlags) -> io::Result<()> {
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

/// Runs as PID 1. Writes one byte to signal that the namespace is ready, and exits when the guard does.
fn run_init(mut guard_socket: UnixStream, guard: Pid) -> ! {
    let _ = prctl::set_name(c"ordalia-init");
    let _ = SigSet::all().thread_block();
    // SAFETY: this installs no handler. It lets the kernel reap the orphans that this process adopts.
    let _ = unsafe { signal(Signal::SIGCHLD, SigHandler::SigIgn) };
    if prepare(guard).and_then(|()| guard_socket.write_all(&[0])).is_ok() {
        // SAFETY: this forked child only reads from the result, and then calls `_exit` without running destructors.
        let lifeline = unsafe { close_files_except(&guard_socket) };
        let _ = unistd::read(lifeline, &mut [0]);
    }
    // SAFETY: `_exit` terminates immediately, without running the exit handlers inherited from the controller.
    unsafe { libc::_exit(0) }
}

/// Mounts `/proc` and chooses the node's PID. Programs derive seeds, IDs and file names from their PID, so nodes must
/// not all be PID 2. Each node therefore reuses its guard's outer PID, which is unique.
fn prepare(guard: Pid) -> io::Result<()> {
    mount(c"proc", c"/proc", libc::MS_NOSUID | libc::MS_NODEV | libc::MS_NOEXEC)?;
    // Make the guard's PID the next one to be allocated. This sysctl affects only our own PID namespace.
    write_setting(c"/proc/sys/kernel/ns_last_pid", format_args!("{}", guard.as_raw() - 1))
}

fn mount(kind: &CStr, at: &CStr, flags: libc::c_ulong) -> io::Result<()> {
    // SAFETY: the strings are NUL-terminated, and `mount` accepts a null `data` argument.
    let result = unsafe { libc::mount(kind.as_ptr(), at.as_ptr(), kind.as_ptr(), flags, std::ptr::null()) };
    Ok(Errno::result(result).map(drop)?)
}

/// Writes a value to a file in `/proc`. The value is buffered first, because the kernel expects a single write.
fn write_setting(file: &CStr, value: std::fmt::Arguments<'_>) -> io::Result<()> {
    let mut text = Cursor::new([0; 32]);
    text.write_fmt(value)?;
    let file = open(file, OFlag::O_WRONLY | OFlag::O_CLOEXEC, Mode::empty())?;
    unistd::write(file, &text.get_ref()[..text.position() as usize])?;
    Ok(())
}
