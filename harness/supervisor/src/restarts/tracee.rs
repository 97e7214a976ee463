//! The kernel interface for tracing; see `ptrace(2)`.

#![expect(unsafe_code, reason = "nix supports neither real-time signals nor PTRACE_LISTEN")]

use std::io;

use nix::errno::Errno;
use nix::libc::{self, c_long};

/// The kernel's internal result for a call that is restarted only if the handler has `SA_RESTART`.
const ERESTARTSYS: i64 = -512;
/// The kernel's internal result for a call that is always restarted.
const ERESTARTNOINTR: i64 = -513;

/// The offsets of `rax`, `orig_rax` and the argument registers in x86-64's `user_regs_struct`, in bytes.
const RESULT: i64 = 80;
const NUMBER: i64 = 120;
const ARGUMENTS: [i64; 6] = [112, 104, 96, 56, 72, 64];

/// A traced thread's ID. Only the thread that seized it can make requests.
#[derive(Clone, Copy, Debug)]
pub(super) struct Tracee(pub i32);

/// What happened to a tracee.
pub(super) enum Event {
    /// It is about to receive this signal.
    Signal(i32),
    /// Its process was stopped, for example by `SIGSTOP`.
    GroupStop,
    Exec,
    /// It was created or continued, or has created another tracee.
    OtherStop,
    Exit,
}

impl Tracee {
    /// Waits for an event of any of this thread's tracees. Returns `None` if it has none.
    pub fn wait() -> Option<(Self, Event)> {
        let mut status = 0;
        let id = loop {
            // SAFETY: the kernel only writes the status.
            let waited = unsafe { libc::waitpid(-1, &raw mut status, libc::__WALL | libc::__WNOTHREAD) };
            match Errno::result(waited) {
                Err(Errno::EINTR) => {}
                result => break result.ok()?,
            }
        };
        let event = match status >> 16 {
            _ if !libc::WIFSTOPPED(status) => Event::Exit,
            0 => Event::Signal(libc::WSTOPSIG(status)),
            libc::PTRACE_EVENT_STOP if libc::WSTOPSIG(status) != libc::SIGTRAP => Event::GroupStop,
            libc::PTRACE_EVENT_EXEC => Event::Exec,
            _ => Event::OtherStop,
        };
        Some((Self(id), event))
    }

    /// Starts tracing the thread and those that it creates, without interrupting it.
    pub fn seize(self) -> io::Result<()> {
        let options = libc::PTRACE_O_TRACECLONE | libc::PTRACE_O_TRACEFORK | libc::PTRACE_O_TRACEEXEC;
        self.request(libc::PTRACE_SEIZE, 0, options.into())
    }

    /// Lets the thread run, and delivers a signal unless it is 0.
    pub fn resume(self, signal: i32) -> io::Result<()> {
        self.request(libc::PTRACE_CONT, 0, signal.into())
    }

    /// Leaves the thread stopped until its process receives `SIGCONT`.
    pub fn listen(self) -> io::Result<()> {
        self.request(libc::PTRACE_LISTEN, 0, 0)
    }

    pub fn detach(self) -> io::Result<()> {
        self.request(libc::PTRACE_DETACH, 0, 0)
    }

    /// Returns the number and arguments of the call that would fail if the signal's handler lacks `SA_RESTART`.
    pub fn interrupted_call(self) -> io::Result<Option<(i64, [u64; 6])>> {
        let number = self.register(NUMBER)?;
        if number < 0 || self.register(RESULT)? != ERESTARTSYS {
            return Ok(None);
        }
        let mut arguments = [0; 6];
        for (argument, offset) in arguments.iter_mut().zip(ARGUMENTS) {
            *argument = self.register(offset)?.cast_unsigned();
        }
        Ok(Some((number, arguments)))
    }

    /// Makes the kernel restart the [interrupted call](Self::interrupted_call) after the handler.
    pub fn restart_call(self) -> io::Result<()> {
        self.request(libc::PTRACE_POKEUSER, RESULT, ERESTARTNOINTR)
    }

    fn register(self, offset: i64) -> io::Result<i64> {
        let mut value = 0_i64;
        let request = c_long::from(libc::PTRACE_PEEKUSER);
        // SAFETY: the kernel writes one word to `value`.
        Errno::result(unsafe {
            libc::syscall(libc::SYS_ptrace, request, c_long::from(self.0), offset, &raw mut value)
        })?;
        Ok(value)
    }

    fn request(self, request: impl Into<c_long>, address: i64, data: i64) -> io::Result<()> {
        // SAFETY: none of the requests in this module that come here accesses this process's memory.
        Errno::result(unsafe {
            libc::syscall(libc::SYS_ptrace, request.into(), c_long::from(self.0), address, data)
        })?;
        Ok(())
    }
}
