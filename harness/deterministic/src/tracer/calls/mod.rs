//! System call handlers. No call may sleep in the kernel or expose anything that differs between runs.
//!
//! A handler that blocks is invoked again at its deadline and whenever something may have changed. It
//! therefore re-evaluates its condition each time and keeps its state in the [`Call`].
//!
//! A call that is not in the table aborts the run, because a fabricated result could make a correct program
//! misbehave.

mod addresses;
mod aio;
mod clocks;
mod control;
mod futex;
mod locks;
mod machine;
mod notifications;
mod open;
mod poll;
mod proc_files;
mod processes;
mod read;
mod signals;
mod sockets;
mod stat;
mod sysmon;
mod timers;
mod transfer;
mod wall_clocks;
mod write;

use nix::errno::Errno;
use nix::libc::{self, AT_FDCWD};
use ordalia_supervisor::clock::REQUEST;

use super::call::{Action, Call, CallError, HandlerResult, non_null, require};
use super::names::call_name;
use super::sys::{SIGNAL_SET_BYTES, SharedPage};
use super::{Tracer, filter};
use crate::time::{MICROSECOND, MILLISECOND, NEVER};
use crate::{Failure, Host};

/// The result of one topic's handlers: `None` if the call belongs to another topic.
type TopicResult = Result<Option<Action>, CallError>;

impl Tracer {
    /// Decides a call. The handlers name its arguments `a` to `f`, in the order of its manual page.
    pub(super) fn handle(&mut self, call: &mut Call) -> HandlerResult {
        if call.is_watched
            && let Some(action) = self.ask_listener(call)?
        {
            return Ok(action);
        }

        let topics = [
            Self::handle_waits,
            Self::handle_transfers,
            Self::handle_time,
            Self::handle_files,
            Self::handle_processes,
            Self::describe_machine,
        ];
        for handle_topic in topics {
            if let Some(action) = handle_topic(self, call)? {
                return Ok(action);
            }
        }
        self.handle_other(call)
    }

    /// Sleeps, clocks and timers.
    fn handle_time(&mut self, call: &mut Call) -> TopicResult {
        let [a, b, c, d, ..] = call.arguments;
        let result = match call.number {
            libc::SYS_nanosleep => self.sleep(call, libc::CLOCK_MONOTONIC, false, a, b),
            libc::SYS_clock_nanosleep => {
                self.sleep(call, a as i32, b as i32 & libc::TIMER_ABSTIME != 0, c, d)
            }
            libc::SYS_sched_yield => self.yield_processor(call),
            libc::SYS_clock_gettime | libc::SYS_gettimeofday | libc::SYS_time => self.read_clock(call),
            libc::SYS_getpriority if a as i32 == REQUEST => self.answer_clock_request(call.tid, b, c),
            libc::SYS_alarm => self.alarm(call),
            libc::SYS_setitimer => self.interval_timer(call, b, c),
            libc::SYS_getitimer => self.interval_timer(call, 0, non_null(b)?),
            libc::SYS_timer_create => self.create_timer(call),
            libc::SYS_timer_settime
            | libc::SYS_timer_gettime
            | libc::SYS_timer_getoverrun
            | libc::SYS_timer_delete => self.use_timer(call),
            libc::SYS_timerfd_create => self.create_timer_descriptor(call),
            libc::SYS_timerfd_settime | libc::SYS_timerfd_gettime => self.use_timer_descriptor(call),
            _ => return Ok(None),
        };
        result.map(Some)
    }

    /// Waits for futexes and descriptors.
    fn handle_waits(&mut self, call: &mut Call) -> TopicResult {
        let [_, _, c, d, e, f] = call.arguments;
        let memory = call.memory;
        let result = match call.number {
            libc::SYS_futex => self.futex(call),
            libc::SYS_epoll_wait => self.epoll_wait(call, milliseconds(d), 0),
            libc::SYS_epoll_pwait => self.epoll_wait(call, milliseconds(d), mask(e, f)?),
            libc::SYS_epoll_pwait2 => self.epoll_wait(call, memory.read_time(d, 1)?, mask(e, f)?),
            libc::SYS_poll => self.poll_files(call, milliseconds(c), 0),
            libc::SYS_ppoll => self.poll_files(call, memory.read_time(c, 1)?, mask(d, e)?),
            libc::SYS_select => self.select(call, MICROSECOND, 0),
            // The last argument points to the address and the size of the mask.
            libc::SYS_pselect6 => {
                let [address, size] = if f == 0 { [0, 0] } else { memory.read_words(f)? };
                self.select(call, 1, mask(address, size)?)
            }
            _ => return Ok(None),
        };
        result.map(Some)
    }

    /// Reads, writes and sockets.
    fn handle_transfers(&mut self, call: &mut Call) -> TopicResult {
        let [_, _, _, d, ..] = call.arguments;
        let result = match call.number {
            libc::SYS_read
            | libc::SYS_readv
            | libc::SYS_pread64
            | libc::SYS_preadv
            | libc::SYS_preadv2
            | libc::SYS_recvfrom
            | libc::SYS_recvmsg
            | libc::SYS_recvmmsg => self.transfer(call, Self::read),
            libc::SYS_write
            | libc::SYS_writev
            | libc::SYS_pwrite64
            | libc::SYS_pwritev
            | libc::SYS_pwritev2
            | libc::SYS_sendto
            | libc::SYS_sendmsg
            | libc::SYS_sendmmsg => self.transfer(call, Self::write),
            libc::SYS_io_submit => self.submit_requests(call),
            libc::SYS_io_getevents => self.wait_for_completions(call),
            libc::SYS_sendfile => self.send_file(call),
            // Go falls back to reads and writes only after this error.
            libc::SYS_splice => Err(Errno::EINVAL.into()),
            libc::SYS_fsync | libc::SYS_fdatasync | libc::SYS_sync | libc::SYS_syncfs => self.sync(call),

            libc::SYS_socket => self.socket(call),
            libc::SYS_connect => self.connect(call),
            libc::SYS_accept => self.accept(call, 0),
            libc::SYS_accept4 => self.accept(call, d),
            libc::SYS_bind
            | libc::SYS_listen
            | libc::SYS_shutdown
            | libc::SYS_getsockname
            | libc::SYS_getpeername
            | libc::SYS_setsockopt
            | libc::SYS_getsockopt
            | libc::SYS_ioctl => self.configure_socket(call),
            _ => return Ok(None),
        };
        result.map(Some)
    }

    /// Calls that open, change, describe or lock files.
    fn handle_files(&mut self, call: &mut Call) -> TopicResult {
        let [a, b, c, d, ..] = call.arguments;
        let memory = call.memory;
        let result = match call.number {
            libc::SYS_open => self.open(call, AT_FDCWD, a, b),
            libc::SYS_openat => self.open(call, a as i32, b, c),
            libc::SYS_openat2 => self.open(call, a as i32, b, memory.read_words::<1>(c)?[0]),
            libc::SYS_creat => {
                self.open(call, AT_FDCWD, a, (libc::O_WRONLY | libc::O_CREAT | libc::O_TRUNC) as u64)
            }
            libc::SYS_mkdir
            | libc::SYS_rmdir
            | libc::SYS_unlink
            | libc::SYS_utime
            | libc::SYS_utimes
            | libc::SYS_truncate => self.change_files(call, &[(AT_FDCWD, a)]),
            libc::SYS_mkdirat | libc::SYS_unlinkat | libc::SYS_utimensat | libc::SYS_futimesat => {
                self.change_files(call, &[(a as i32, b)])
            }
            libc::SYS_ftruncate => self.change_files(call, &[(a as i32, 0)]),
            libc::SYS_rename | libc::SYS_link => self.change_files(call, &[(AT_FDCWD, a), (AT_FDCWD, b)]),
            libc::SYS_renameat | libc::SYS_renameat2 | libc::SYS_linkat => {
                self.change_files(call, &[(a as i32, b), (c as i32, d)])
            }
            libc::SYS_stat | libc::SYS_lstat => self.stat(call, AT_FDCWD, a, b),
            libc::SYS_fstat => self.stat(call, a as i32, 0, b),
            libc::SYS_newfstatat => self.stat(call, a as i32, b, c),
            libc::SYS_statfs | libc::SYS_fstatfs => machine::file_system(call),
            libc::SYS_mmap if c as i32 & libc::PROT_EXEC != 0 => self.map_code(call),
            libc::SYS_flock => self.lock(call),
            libc::SYS_fcntl if filter::WAITING_LOCKS.contains(&(b as i32)) => self.lock(call),
            _ => return Ok(None),
        };
        result.map(Some)
    }

    /// The lives of threads and processes, and signals.
    fn handle_processes(&mut self, call: &mut Call) -> TopicResult {
        let [a, b, c, d, ..] = call.arguments;
        let result = match call.number {
            libc::SYS_clone => processes::clone(a),
            libc::SYS_fork
            | libc::SYS_vfork
            | libc::SYS_execve
            | libc::SYS_execveat
            | libc::SYS_exit_group => Ok(Action::Kernel),
            libc::SYS_exit => Ok(self.exit_thread(call)),
            libc::SYS_wait4 | libc::SYS_waitid => self.wait_for_child(call),
            libc::SYS_seccomp => self.install_filter(call),

            // Only `kill` can address a group.
            libc::SYS_rt_sigqueueinfo if a as i32 <= 0 => Ok(Action::Kernel),
            libc::SYS_kill | libc::SYS_rt_sigqueueinfo => self.kill(call, a as i32, None, b as i32),
            libc::SYS_tgkill | libc::SYS_rt_tgsigqueueinfo => {
                self.kill(call, a as i32, Some(b as i32), c as i32)
            }
            libc::SYS_tkill => {
                require(a as i32 > 0)?;
                let pid = self.threads.get(&(a as i32)).ok_or(Errno::ESRCH)?.pid;
                self.kill(call, pid, Some(a as i32), b as i32)
            }
            libc::SYS_pause => self.suspend(call, 0),
            libc::SYS_rt_sigsuspend => self.suspend(call, mask(non_null(a)?, b)?),
            libc::SYS_rt_sigtimedwait => self.wait_for_signal(call),
            libc::SYS_signalfd => self.signal_descriptor(call, 0),
            libc::SYS_signalfd4 => self.signal_descriptor(call, d),
            // The kernel asks for this after it has interrupted a call for a signal that is ignored. It only gets calls that
            // do not wait, so their restarts do not wait either.
            libc::SYS_restart_syscall => Ok(Action::Kernel),
            _ => return Ok(None),
        };
        result.map(Some)
    }

    fn handle_other(&mut self, call: &Call) -> HandlerResult {
        // A call that usually passes comes here after a guest's own filter has watched it.
        if filter::PASSING.contains(&call.number) || call.number == libc::SYS_fcntl {
            Ok(Action::Kernel)
        } else if filter::ABSENT.contains(&call.number) {
            Err(self.refuse(call, call_name(call.number), Errno::ENOSYS))
        } else if filter::FORBIDDEN.contains(&call.number) {
            Err(self.refuse(call, call_name(call.number), Errno::EPERM))
        } else {
            Err(self.unsupported(call, call_name(call.number)))
        }
    }

    /// Fails a call that might succeed natively. It is remembered, because it may explain the failure of a node.
    fn refuse(&mut self, call: &Call, name: String, errno: Errno) -> CallError {
        if call.host != Host::FIRST {
            self.refused_calls.insert(name);
        }
        errno.into()
    }

    fn unsupported(&self, call: &Call, what: impl Into<String>) -> CallError {
        Failure::Unsupported { guest: self.guest(call.tid), call: what.into() }.into()
    }

    /// Whether a timeout has ended. It begins when the handler first asks this.
    fn has_timed_out(&self, call: &mut Call, timeout_ns: u64) -> bool {
        *call.deadline_ns.get_or_insert_with(|| self.after(timeout_ns)) <= self.now_ns
    }

    /// The address in the caller at which the arguments of a call of the engine can be put.
    fn scratch(&self, call: &Call) -> u64 {
        SharedPage::scratch(self.processes.get(&call.pid).map_or(0, |process| process.page))
    }
}

/// The address of a set of signals, after a check of its size. It may be null.
fn mask(address: u64, size: u64) -> Result<u64, Errno> {
    require(address == 0 || size == SIGNAL_SET_BYTES).map(|()| address)
}

/// A timeout in nanoseconds from one in milliseconds, which is negative for none.
fn milliseconds(argument: u64) -> u64 {
    u64::try_from(argument as i32).map_or(NEVER, |count| count * MILLISECOND)
}
