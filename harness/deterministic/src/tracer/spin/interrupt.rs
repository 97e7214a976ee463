//! Stops a running thread in a way that its program cannot detect.

use nix::libc::{self, user_regs_struct};
use nix::sys::ptrace;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::with_signal_mask;
use crate::Failure;
use crate::tracer::signals::{Masks, bit};
use crate::tracer::{call, sys, watchdog};

const INTERRUPTED: i32 = libc::W_STOPCODE(libc::SIGSTOP);

/// Stops a thread. Returns its status if it has had an event of its own first.
pub(super) fn interrupt(pid: i32, tid: i32) -> Result<Option<i32>, Failure> {
    // Sending SIGSTOP discards a pending SIGCONT.
    let has_continue = Masks::read(tid).pending() & bit(libc::SIGCONT) != 0;
    if let Ok((1.., status)) = sys::wait(Some(tid), libc::WNOHANG) {
        return Ok(Some(status));
    }
    sys::interrupt(tid).map_err(Failure::internal("interrupt a thread"))?;
    let event = match watchdog::wait_briefly(tid)? {
        INTERRUPTED => None,
        status if !libc::WIFSTOPPED(status) => return Ok(Some(status)),
        status => resolve_race(tid, status)?,
    };
    if has_continue {
        kill(Pid::from_raw(pid), Signal::SIGCONT).map_err(Failure::internal("restore a signal"))?;
    }
    Ok(event)
}

/// Removes the SIGSTOP of a thread that has stopped for another reason first.
fn resolve_race(tid: i32, status: i32) -> Result<Option<i32>, Failure> {
    if status >> 16 == libc::PTRACE_EVENT_SECCOMP {
        // Skip the system call, and move the thread back so that it makes the call again.
        let registers = call::registers(tid)?;
        let rip = registers.rip - call::SYSCALL_BYTES;
        call::set_registers(
            tid,
            user_regs_struct { rip, rax: registers.orig_rax, orig_rax: u64::MAX, ..registers },
        )?;
        return take_interruption(tid).map(|()| None);
    }

    // The other signal takes the place of the SIGSTOP.
    let thread = Pid::from_raw(tid);
    let signal = ptrace::getsiginfo(thread).map_err(Failure::internal("read a signal"))?;
    take_interruption(tid)?;
    ptrace::setsiginfo(thread, &signal).map_err(Failure::internal("restore a signal"))?;
    Ok(Some(status))
}

/// Resumes a thread with a pending SIGSTOP, so that it stops again before its next instruction.
fn take_interruption(tid: i32) -> Result<(), Failure> {
    let resume = || {
        sys::resume(tid, 0).map_err(Failure::internal("resume a thread"))?;
        watchdog::wait_briefly(tid)
    };
    match with_signal_mask(tid, |_| u64::MAX, resume)? {
        INTERRUPTED => Ok(()),
        status => Err(Failure::Internal(format!(
            "thread {tid} has unexpected status {status:#x} after an interrupt"
        ))),
    }
}
