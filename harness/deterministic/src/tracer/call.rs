//! A system call at which a thread is stopped, and what a handler can do with it.

use std::collections::BTreeMap;

use nix::errno::Errno;
use nix::libc::{self, user_regs_struct};
use nix::sys::ptrace;
use nix::unistd::Pid;
use ordalia_supervisor::Memory;

use super::state::{Key, OpenFile};
use super::{sys, watchdog};
use crate::{Failure, Host};

/// The length of the instruction `syscall`.
pub(super) const SYSCALL_BYTES: u64 = 2;

/// The status of a thread that has stopped at the entry or the exit of a call.
const SYSCALL_STOP: i32 = (libc::SIGTRAP | 0x80) << 8 | 0x7f;

#[derive(Debug)]
pub(super) struct Call {
    pub tid: i32,
    pub pid: i32,
    pub host: Host,
    pub memory: Memory,
    pub number: i64,
    /// The arguments, in the order of the manual page.
    pub arguments: [u64; 6],
    registers: user_regs_struct,
    /// Whether one of the guest's seccomp filters must be notified before the call executes.
    pub is_watched: bool,
    /// When the wait ends. The handler sets this when it first sees the call.
    pub deadline_ns: Option<u64>,
    /// An earlier time at which to rerun the handler, because nothing else would wake the thread.
    pub retry_ns: Option<u64>,
    /// The file for which the call waits. As in Linux, the call keeps it even if another thread closes the descriptor.
    pub file: Option<OpenFile>,
    /// The stand-ins among the descriptors that the call polls, by their numbers.
    pub polled: BTreeMap<i32, Option<Key>>,
    /// Whether the first step of a call with several steps is done.
    pub has_begun: bool,
    /// The bytes that were transferred so far.
    pub progress: usize,
    /// Whether the thread is stopped after a call injected by the engine, rather than before its own call.
    pub has_returned: bool,
    /// A checksum of the bytes that the call has written or sent.
    pub checksum: u32,
}

/// What a handler has decided.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    /// The kernel makes the call, which will not block.
    Kernel,
    /// The call returns this value. An error is the negative of its number.
    Return(i64),
    /// The same, but other threads run first.
    Yield(i64),
    /// The thread stays stopped. The handler is asked again at the deadline, or when something wakes the thread.
    Block,
    /// A signal interrupts the call, which is made again if the handler has `SA_RESTART`.
    Interrupt,
    /// The thread makes the same call again.
    Repeat,
    /// The thread has ended.
    Gone,
}

/// Why a handler has not decided.
#[derive(Debug)]
pub(super) enum CallError {
    /// The call fails with this error.
    Guest(Errno),
    Engine(Failure),
}

pub(super) type HandlerResult = Result<Action, CallError>;

/// Fails with `EINVAL` unless the arguments of a call are valid.
pub(super) fn require(is_valid: bool) -> Result<(), Errno> {
    if is_valid { Ok(()) } else { Err(Errno::EINVAL) }
}

/// Fails with `EINVAL` if an argument has other flags than these.
pub(super) fn check_flags(argument: u64, known: i32) -> Result<(), Errno> {
    require(argument as i32 & !known == 0)
}

/// Checks an address that is not optional.
pub(super) fn non_null(address: u64) -> Result<u64, Errno> {
    if address == 0 { Err(Errno::EFAULT) } else { Ok(address) }
}

impl From<Errno> for CallError {
    fn from(errno: Errno) -> Self {
        Self::Guest(errno)
    }
}

impl From<Failure> for CallError {
    fn from(failure: Failure) -> Self {
        Self::Engine(failure)
    }
}

impl Call {
    pub fn new(tid: i32, pid: i32, host: Host, registers: user_regs_struct) -> Self {
        Self {
            tid,
            pid,
            host,
            memory: Memory(tid),
            number: registers.orig_rax as i64,
            arguments: [
                registers.rdi,
                registers.rsi,
                registers.rdx,
                registers.r10,
                registers.r8,
                registers.r9,
            ],
            registers,
            is_watched: false,
            deadline_ns: None,
            retry_ns: None,
            file: None,
            polled: BTreeMap::new(),
            has_begun: false,
            progress: 0,
            has_returned: false,
            checksum: 0,
        }
    }

    /// Lets the thread make a call that does not block, and returns its result. The thread stays stopped, and gets its registers
    /// back with the [`Action`].
    pub fn perform(&mut self, number: i64, arguments: [u64; 6]) -> Result<i64, Failure> {
        if std::mem::replace(&mut self.has_returned, true) {
            let instruction = self.registers.rip - SYSCALL_BYTES;
            return inject(
                self.tid,
                user_regs_struct { rip: instruction, ..self.registers },
                number,
                arguments,
            );
        }
        set_registers(self.tid, with_call(self.registers, number, arguments))?;
        advance(self.tid)?;
        Ok(registers(self.tid)?.rax as i64)
    }

    /// Like [`perform`](Self::perform), but an error of that call becomes the error of this one.
    pub fn perform_ok(&mut self, number: i64, arguments: [u64; 6]) -> Result<i64, CallError> {
        match self.perform(number, arguments)? {
            result @ -4095..0 => Err(Errno::from_raw(-result as i32).into()),
            result => Ok(result),
        }
    }

    pub fn set_result(&self, result: i64) -> Result<(), Failure> {
        // The kernel skips a call whose number is -1.
        let orig_rax = if self.has_returned { self.registers.orig_rax } else { u64::MAX };
        set_registers(self.tid, user_regs_struct { rax: result as u64, orig_rax, ..self.registers })
    }

    /// Ends the call as the kernel does for a signal. The kernel then decides between `EINTR` and a restart.
    pub fn set_interrupted(&mut self) -> Result<(), Failure> {
        const ERESTARTSYS: i64 = 512;
        if !self.has_returned {
            // The kernel restarts only a call that it has not skipped.
            self.perform(libc::SYS_getpid, [0; 6])?;
        }
        self.set_result(-ERESTARTSYS)
    }

    /// Rewinds a thread that [has returned](Self::has_returned) to its `syscall` instruction.
    pub fn rewind(&self) -> Result<(), Failure> {
        let rip = self.registers.rip - SYSCALL_BYTES;
        set_registers(self.tid, user_regs_struct { rip, rax: self.registers.orig_rax, ..self.registers })
    }
}

/// Lets a thread that is stopped after a call make another call. `at` must point to an instruction `syscall`.
pub(super) fn inject(
    tid: i32,
    at: user_regs_struct,
    number: i64,
    arguments: [u64; 6],
) -> Result<i64, Failure> {
    // A signal that is pending must wait, because the thread passes through user mode.
    let mask = sys::replace_signal_mask(tid, u64::MAX).map_err(Failure::internal("block signals"))?;
    set_registers(tid, user_regs_struct { rax: number as u64, ..with_call(at, number, arguments) })?;
    advance(tid)?;
    advance(tid)?;
    sys::replace_signal_mask(tid, mask).map_err(Failure::internal("unblock signals"))?;
    Ok(registers(tid)?.rax as i64)
}

/// Resumes a thread until the next system call entry or exit.
pub(super) fn advance(tid: i32) -> Result<(), Failure> {
    loop {
        ptrace::syscall(Pid::from_raw(tid), None).map_err(Failure::internal("resume a thread"))?;
        match watchdog::wait_briefly(tid)? {
            SYSCALL_STOP => return Ok(()),
            // The filter stops a call once more, between its entry and its exit.
            status if status >> 16 == libc::PTRACE_EVENT_SECCOMP => {}
            status => {
                return Err(Failure::Internal(format!(
                    "thread {tid} has unexpected status {status:#x} during a call"
                )));
            }
        }
    }
}

pub(super) fn registers(tid: i32) -> Result<user_regs_struct, Failure> {
    ptrace::getregs(Pid::from_raw(tid)).map_err(Failure::internal("read the registers of a thread"))
}

pub(super) fn set_registers(tid: i32, registers: user_regs_struct) -> Result<(), Failure> {
    ptrace::setregs(Pid::from_raw(tid), registers).map_err(Failure::internal("set the registers of a thread"))
}

fn with_call(registers: user_regs_struct, number: i64, arguments: [u64; 6]) -> user_regs_struct {
    let [rdi, rsi, rdx, r10, r8, r9] = arguments;
    user_regs_struct { orig_rax: number as u64, rdi, rsi, rdx, r10, r8, r9, ..registers }
}
