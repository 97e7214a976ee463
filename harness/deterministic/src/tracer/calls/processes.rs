//! The calls that start threads, end them, and wait for children.

use nix::errno::Errno;
use nix::libc;

use super::machine::USAGE_WORDS;
use crate::tracer::Tracer;
use crate::tracer::call::{Action, Call, HandlerResult};
use crate::tracer::signals::bit;

/// In a new namespace, thread IDs would not match the engine's, and an untraced child would run uncontrolled.
const FORBIDDEN_FLAGS: i32 =
    libc::CLONE_NEWUSER | libc::CLONE_NEWPID | libc::CLONE_NEWNS | libc::CLONE_NEWNET | libc::CLONE_UNTRACED;

/// The offsets in a `siginfo_t` of the child's id, and of its two CPU times.
const CHILD_OFFSET: u64 = 16;
const TIMES_OFFSET: u64 = 32;

pub(super) fn clone(flags: u64) -> HandlerResult {
    if flags as i32 & FORBIDDEN_FLAGS != 0 { Err(Errno::EPERM.into()) } else { Ok(Action::Kernel) }
}

impl Tracer {
    /// The kernel does not report the main thread's exit until the other threads have exited, so it waits for
    /// them.
    pub(super) fn exit_thread(&self, call: &Call) -> Action {
        let has_others = self.processes.get(&call.pid).is_some_and(|process| process.threads > 1);
        if call.tid == call.pid && has_others { Action::Block } else { Action::Kernel }
    }

    /// Asks the kernel without waiting. If no child has ended, the call is repeated after the next death.
    pub(super) fn wait_for_child(&mut self, call: &mut Call) -> HandlerResult {
        if call.has_returned {
            // The end of a child is the result of the call, and so does not interrupt it.
            let is_interrupted = self.masks(call.tid).interrupting(None) & !bit(libc::SIGCHLD) != 0;
            return Ok(if is_interrupted { Action::Interrupt } else { Action::Repeat });
        }

        let is_by_id = call.number == libc::SYS_waitid;
        let options = if is_by_id { 3 } else { 2 };
        let mut arguments = call.arguments;
        let waits = arguments[options] as i32 & libc::WNOHANG == 0;
        arguments[options] |= libc::WNOHANG as u64;
        let usage_address = std::mem::take(&mut arguments[options + 1]);
        if is_by_id && arguments[2] == 0 {
            arguments[2] = self.scratch(call);
        }

        let result = call.perform_ok(call.number, arguments)?;
        let has_child =
            if is_by_id { call.memory.read_u32(arguments[2] + CHILD_OFFSET)? != 0 } else { result != 0 };
        if has_child || !waits {
            call.memory.write_optional(usage_address, &[0; USAGE_WORDS])?;
            if is_by_id {
                call.memory.write_words(arguments[2] + TIMES_OFFSET, &[0, 0])?;
            }
            return Ok(Action::Return(result));
        }
        Ok(if self.is_interrupted(call.tid) { Action::Interrupt } else { Action::Block })
    }
}
