//! File locks. The kernel manages them, and a call that would block is retried in non-blocking mode.

use nix::errno::Errno;
use nix::libc;

use crate::time::MILLISECOND;
use crate::tracer::Tracer;
use crate::tracer::call::{Action, Call, HandlerResult};

/// The time between two attempts. A lock is also released by calls that do not stop, such as `close`.
const RETRY_NS: u64 = 5 * MILLISECOND;

impl Tracer {
    /// `flock`, and `fcntl` with a command that waits.
    pub(super) fn lock(&mut self, call: &mut Call) -> HandlerResult {
        if call.has_returned {
            return Ok(if self.is_interrupted(call.tid) { Action::Interrupt } else { Action::Repeat });
        }
        let mut arguments = call.arguments;
        arguments[1] = match (call.number, arguments[1] as i32) {
            (libc::SYS_flock, operation) if operation & libc::LOCK_NB != 0 => return Ok(Action::Kernel),
            (libc::SYS_flock, operation) => operation | libc::LOCK_NB,
            (_, libc::F_SETLKW) => libc::F_SETLK,
            _ => libc::F_OFD_SETLK,
        } as u64;
        let result = call.perform(call.number, arguments)?;
        if result != -(Errno::EAGAIN as i64) {
            return Ok(Action::Return(result));
        }
        if self.is_interrupted(call.tid) {
            return Ok(Action::Interrupt);
        }
        call.deadline_ns = Some(self.after(RETRY_NS));
        Ok(Action::Block)
    }
}
