//! The signals that have another effect on a process because it is on a clock.

use std::io;

use nix::libc;

use super::layout::{STUB, STUB_BYTES, number};
use crate::caller::Caller;
use crate::tracee::{Registers, Tracee};

/// The signal with which glibc cancels a thread.
const CANCEL: i32 = 32;
/// The signals whose default action is to do nothing.
const HARMLESS: [i32; 3] = [libc::SIGCHLD, libc::SIGURG, libc::SIGWINCH];
/// The result of a call that the kernel restarts, unless it runs a signal handler.
const ERESTARTNOHAND: i64 = -514;

/// Whether a signal cancels a thread inside the stub, beyond which its stack cannot be unwound to run destructors.
pub(super) fn cancels_in_stub(tracee: Tracee, signal: i32) -> bool {
    signal == CANCEL && tracee.registers().is_ok_and(|registers| is_in_stub(&registers))
}

/// Continues a call that an ignored signal has interrupted. The kernel discards such a signal, except for a traced process.
///
/// Only for a compressed clock, where each call with a timeout is in the stub. Any other would start its timeout again.
pub(super) fn continue_if_ignored(tracee: Tracee, signal: i32) -> io::Result<()> {
    let mut registers = tracee.registers()?;
    if registers.number < 0 || registers.rax != -i64::from(libc::EINTR) {
        return Ok(());
    }
    let [ignored, caught, own, shared] =
        Caller(tracee.0).signal_sets(["SigIgn:", "SigCgt:", "SigPnd:", "ShdPnd:"])?;
    let bit = 1 << (signal - 1);
    let is_ignored = ignored & bit != 0 || (caught & bit == 0 && HARMLESS.contains(&signal));
    if !is_ignored || (own | shared) & caught != 0 {
        return Ok(());
    }
    // The stub starts a new slice after one has timed out.
    registers.rax = match registers.number {
        _ if !is_in_stub(&registers) => ERESTARTNOHAND,
        number::EPOLL_PWAIT2 | number::IO_GETEVENTS => 0,
        number::RT_SIGTIMEDWAIT | number::SEMTIMEDOP => -i64::from(libc::EAGAIN),
        _ => ERESTARTNOHAND,
    };
    tracee.set_registers(&registers)
}

fn is_in_stub(registers: &Registers) -> bool {
    (STUB..STUB + STUB_BYTES as u64).contains(&registers.rip)
}
